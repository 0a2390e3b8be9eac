# Lets nodefence write Events in workload namespaces, so that owners see how a node failure affects them. If you
# omit this file, owners get no Events, but everything else works.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-owners
rules:
# To notify workload owners with Events (only with owners.yaml).
- apiGroups: [""]
  resources: [events]
  verbs: [create]
# To look up a pod's Deployment, so that kubectl describe shows the Event there (only with owners.yaml).
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-owners
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-owners
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
