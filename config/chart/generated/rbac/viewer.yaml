# Generated. Do not edit.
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
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [nodefence, nodefence-storm]
  verbs: [list]
---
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
