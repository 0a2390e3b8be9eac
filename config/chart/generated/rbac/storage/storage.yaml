# Generated. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-storage
  annotations: {nodefence.io/needed-for: proof.storageFence}
rules:
- apiGroups: [csiaddons.openshift.io]
  resources: [networkfences]
  verbs: [list, create, patch, delete]
- apiGroups: [csiaddons.openshift.io]
  resources: [csiaddonsnodes, networkfenceclasses]
  verbs: [list]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-storage
  annotations: {nodefence.io/needed-for: proof.storageFence}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-storage
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
