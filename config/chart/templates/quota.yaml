{{- if and (dig "resourceQuota" "enabled" true .Values.AsMap) .Values.priorityClassName (ne .Release.Namespace "kube-system") -}}
apiVersion: v1
kind: ResourceQuota
metadata:
  name: nodefence
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "nodefence.labels" . | nindent 4 }}
spec:
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [{{ quote .Values.priorityClassName }}]
{{- end }}
