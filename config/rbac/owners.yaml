# Lets nodefence write Events in workload namespaces, so that owners see how a node failure affects them, and read
# why a workload is not running again. If you omit this file, owners get no Events and reports have fewer details,
# but fencing works.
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
# To quote the kubelet's error if a replacement pod does not start (only with owners.yaml).
- apiGroups: [""]
  resources: [events]
  verbs: [list]
# To see whether a workload still wants its lost pods (only with owners.yaml).
- apiGroups: [apps]
  resources: [statefulsets, replicasets]
  verbs: [get]
# To see whether a Job still wants its lost pods (only with owners.yaml).
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get]
# To follow KubeVirt virtual machines (only with owners.yaml).
- apiGroups: [kubevirt.io]
  resources: [virtualmachines, virtualmachineinstances]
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
