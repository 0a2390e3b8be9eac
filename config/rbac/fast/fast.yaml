# Optional: permissions for groups that use faster failover (taint.fast).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-fast
  annotations: {nodefence.io/needed-for: taint.fast}
rules:
# To mark a node NotReady when its machine is proved off (only with fast.yaml).
- apiGroups: [""]
  resources: [nodes/status]
  verbs: [patch]
# To take that node's pods out of their Services (only with fast.yaml).
- apiGroups: [""]
  resources: [pods/status]
  verbs: [patch]
# To force-delete stateful and terminating pods on a node whose machine is proved off (only with fast.yaml).
- apiGroups: [""]
  resources: [pods]
  verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-fast
  annotations: {nodefence.io/needed-for: taint.fast}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-fast
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
