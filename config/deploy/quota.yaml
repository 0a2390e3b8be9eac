# Outside kube-system, GKE admits a pod of a system priority class only if a quota covers that class. This one limits nothing.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
spec:
  hard:
    pods: 1G
  scopeSelector:
    matchExpressions:
    - scopeName: PriorityClass
      operator: In
      values: [system-cluster-critical]
