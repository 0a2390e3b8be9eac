# Generated. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-medik8s
  namespace: medik8s-leases
  annotations: {nodefence.io/needed-for: namespace medik8s-leases}
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence-medik8s
  namespace: medik8s-leases
  annotations: {nodefence.io/needed-for: namespace medik8s-leases}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: nodefence-medik8s
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
