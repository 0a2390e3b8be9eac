# Optional: permission to delete the Node of a machine that will not return (nodefence retire,
# untaint.deleteNodeAfter).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-retire
  annotations: {nodefence.io/needed-for: untaint.deleteNodeAfter}
rules:
# To delete the Node of a machine that will not return (only with retire.yaml).
- apiGroups: [""]
  resources: [nodes]
  verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-retire
  annotations: {nodefence.io/needed-for: untaint.deleteNodeAfter}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-retire
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
