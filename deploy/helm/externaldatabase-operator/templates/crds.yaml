{{- if .Values.crds.install }}
{{- $metadata := printf "metadata:\n  labels:%s" (include "edb.labels" . | nindent 4) }}
{{- if .Values.crds.keep }}
{{- $metadata = print $metadata "\n  annotations:\n    helm.sh/resource-policy: keep" }}
{{- end }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
---
{{ regexReplaceAllLiteral "(?m)^metadata:$" ($.Files.Get $path) $metadata }}
{{- end }}
{{- end }}
