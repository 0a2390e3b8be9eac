apiVersion: v1
kind: Service
metadata:
  name: nodefence
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "nodefence.labels" . | nindent 4 }}
  {{- with get .Values "serviceAnnotations" }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  clusterIP: None
  selector:
    {{- include "nodefence.selector" . | nindent 4 }}
  ports:
  - name: metrics
    port: 9469
    targetPort: metrics
