# Generated. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-impact
  annotations: {nodefence.io/needed-for: impact.every}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-impact
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
