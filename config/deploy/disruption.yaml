# A drain evicts one replica at a time. An unhealthy replica never blocks it.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: nodefence
  namespace: nodefence
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: nodefence
