{{- if dig "podDisruptionBudget" "enabled" true .Values.AsMap -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nodefence
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "nodefence.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "nodefence.selector" . | nindent 6 }}
{{- end }}
