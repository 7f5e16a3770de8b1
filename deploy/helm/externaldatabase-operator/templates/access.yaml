{{- if .Values.access.create }}
# Users who can view or edit a namespace get the same access to its ExternalDatabases, but cannot write status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-view
  labels:
    {{- include "edb.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [get, list, watch]
  # Applies only through a ClusterRoleBinding. Tenants must not read classes: adoption grants list other tenants' database IDs.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-edit
  labels:
    {{- include "edb.labels" . | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [create, update, patch, delete, deletecollection]
{{- if .Values.httpAuth.enabled }}
---
# Bind this role to the ServiceAccount of Prometheus.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-metrics-reader
  labels:
    {{- include "edb.labels" . | nindent 4 }}
rules:
  - nonResourceURLs: [/metrics]
    verbs: [get]
{{- end }}
{{- end }}
