# Generated. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-retire
  annotations: {nodefence.io/needed-for: untaint.deleteNodeAfter}
rules:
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
