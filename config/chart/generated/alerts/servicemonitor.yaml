# Generated. Do not edit.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
  annotations: {nodefence.io/needed-for: monitoring.coreos.com}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: nodefence
  endpoints:
  - port: metrics
    scheme: https
    authorization:
      credentials: {name: nodefence-scraper, key: token}
    tlsConfig:
      insecureSkipVerify: true
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: nodefence-scraper
  namespace: nodefence
  annotations: {nodefence.io/needed-for: monitoring.coreos.com}
---
apiVersion: v1
kind: Secret
metadata:
  name: nodefence-scraper
  namespace: nodefence
  annotations:
    kubernetes.io/service-account.name: nodefence-scraper
    nodefence.io/needed-for: monitoring.coreos.com
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-scraper
  annotations: {nodefence.io/needed-for: monitoring.coreos.com}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-metrics-reader
subjects:
- kind: ServiceAccount
  name: nodefence-scraper
  namespace: nodefence
