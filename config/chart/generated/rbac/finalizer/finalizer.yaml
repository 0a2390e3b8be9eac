# Generated. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-finalizer
  annotations: {nodefence.io/needed-for: taint.finalizer}
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [finalize]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-finalizer
  annotations: {nodefence.io/needed-for: taint.finalizer}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-finalizer
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
