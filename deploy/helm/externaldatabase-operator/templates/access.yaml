{{- if .Values.access.create }}
# Users who can view or edit a namespace get the same access to its ExternalDatabases, but cannot write status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-view
  labels:
    {{- include "edb.labelsWith" (list . (dict "rbac.authorization.k8s.io/aggregate-to-view" "true")) | nindent 4 }}
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabases]
    verbs: [get, list, watch]
  # Applies only through a ClusterRoleBinding. Tenants cannot read classes by default: adoption grants list other tenants' database IDs.
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: externaldatabase-edit
  labels:
    {{- $aggregation := dict "rbac.authorization.k8s.io/aggregate-to-edit" "true" "rbac.authorization.k8s.io/aggregate-to-admin" "true" }}
    {{- include "edb.labelsWith" (list . $aggregation) | nindent 4 }}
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
{{- with .Values.access.classReaders }}
{{- $name := printf "%s-class-reader" (include "edb.clusterName" $) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "edb.labels" $ | nindent 4 }}
rules:
  - apiGroups: [crd.my.domain]
    resources: [externaldatabaseclasses]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "edb.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}
subjects:
  {{- range . }}
  - apiGroup: rbac.authorization.k8s.io
    kind: Group
    name: {{ quote . }}
  {{- end }}
{{- end }}
