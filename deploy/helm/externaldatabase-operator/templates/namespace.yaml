{{- if .Values.renderNamespace }}
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .Release.Namespace }}
  labels:
    {{- $security := dict "pod-security.kubernetes.io/enforce" "restricted" "pod-security.kubernetes.io/warn" "restricted" }}
    {{- include "edb.labelsWith" (list . $security) | nindent 4 }}
{{- end }}
