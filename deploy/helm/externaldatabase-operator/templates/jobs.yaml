{{- if .Values.jobs.enabled }}
{{- $namespace := include "edb.jobNamespace" . }}
{{- $component := dict "app.kubernetes.io/component" "jobs" }}
{{- $labels := include "edb.labelsWith" (list . $component) | nindent 4 }}
# The Jobs that transfer data run here. Whoever can create a Job can use every Secret and ServiceAccount
# of its namespace, so this one holds nothing else.
apiVersion: v1
kind: Namespace
metadata:
  name: {{ $namespace }}
  labels:
    {{- include "edb.labelsWith" (list . $component (dict "pod-security.kubernetes.io/enforce" "restricted")) | nindent 4 }}
  annotations:
    # A reinstallation would fail while the namespace is terminating.
    helm.sh/resource-policy: keep
---
# The identity of the Jobs' pods. It has no permissions.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: externaldatabase-transfer
  namespace: {{ $namespace }}
  labels: {{- $labels }}
automountServiceAccountToken: false
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: deny-ingress
  namespace: {{ $namespace }}
  labels: {{- $labels }}
spec:
  podSelector: {}
  policyTypes: [Ingress]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "edb.fullname" . }}-jobs
  namespace: {{ $namespace }}
  labels: {{- $labels }}
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, create, delete]
  # The garbage collector deletes each Secret with its Job.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  {{- with (include "edb.jobPod" . | fromJson).pullSecrets }}
  # A pod names only the pull Secrets that exist here.
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ toJson . }}
    verbs: [get]
  {{- end }}
  # The pod and the Events tell why a Job is pending or has failed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "edb.fullname" . }}-jobs
  namespace: {{ $namespace }}
  labels: {{- $labels }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "edb.fullname" . }}-jobs
{{ include "edb.subjects" . }}
{{- end }}
