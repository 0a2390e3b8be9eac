# Read-only access for nodefence status, explain, history, report and replay. Bind it to your own group. It is not
# aggregated into Kubernetes' widely granted view role, because cases reveal machines, their addresses, and pods
# in all namespaces. To aggregate it anyway, add the label rbac.authorization.k8s.io/aggregate-to-view=true.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-viewer
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
- apiGroups: [nodefence.io]
  resources: [fencingcases, fencingmachines, fencingrequests]
  verbs: [get, list, watch]
# To see whether a controller is running, and whether notifications are being delivered.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [nodefence, nodefence-storm]
  verbs: [list]
---
# For a scheduled nodefence check FILE --cluster --wait. Bind it to that job's account. It reveals the configuration, but no Secret.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-checker
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [list]
- apiGroups: [nodefence.io]
  resources: [fencingmachines, fencingrequests]
  verbs: [list]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [nodefence]
  verbs: [get]
- apiGroups: [apps]
  resources: [deployments]
  resourceNames: [nodefence]
  verbs: [list]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [nodefence]
  verbs: [get]
