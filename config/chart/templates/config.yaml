{{- /* Fail while rendering, before Helm creates anything. */}}
{{- $size := len .Values.config }}
{{- range .Values.files }}
{{- $size = add $size (len .) }}
{{- end }}
{{- if and (hasPrefix "H4sI" .Values.config) (gt (int $size) 460000) }}
{{- fail (printf "the compressed config and files have %d bytes, but the limit with Helm is 460000, because Helm stores them twice in one Secret; install with nodefence manifests instead" $size) }}
{{- end }}
{{- if gt (int $size) 1048576 }}
{{- fail (printf "config and files have %d bytes, but a ConfigMap holds at most 1048576; run gzip -nc nodefence.yaml | base64 > nodefence.b64, and pass --set-file config=nodefence.b64" $size) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: nodefence
  namespace: {{ .Release.Namespace }}
data:
  config.yaml: {{ .Values.config | default (include "nodefence.here" (list $ (.Files.Get "observe.yaml"))) | toJson }}
  {{- with .Values.files }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
