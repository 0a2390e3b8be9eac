# The permissions that nodefence needs, each with its purpose. docs/security.md shows them as a table. The
# admission policies in limits.yaml restrict them further.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: nodefence
  namespace: nodefence
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence
rules:
# To detect unresponsive nodes, and to apply and remove the out-of-service taint.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch, patch]
# To detect Medik8s, which also remediates nodes.
- apiGroups: [""]
  resources: [namespaces]
  resourceNames: [medik8s-leases]
  verbs: [get]
# To read the watchdog agents' Leases and, immediately before acting, the Lease with which Medik8s claims a node.
# This is cluster-wide because a Role cannot be created in a namespace that does not exist yet.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get]
# To see which pods must leave a tainted node.
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch]
# To report which pods use a volume.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [get]
# To see which volumes are still attached to a node.
- apiGroups: [storage.k8s.io]
  resources: [volumeattachments]
  verbs: [list, watch]
# To report which disruption budgets a failure exhausts.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
# To record each case and each machine's identity.
- apiGroups: [nodefence.io]
  resources: [fencingcases, fencingmachines]
  verbs: [get, list, watch, create, record]
# To delete the oldest records.
- apiGroups: [nodefence.io]
  resources: [fencingcases, fencingrequests]
  verbs: [delete]
# To update those records with its observations.
- apiGroups: [nodefence.io]
  resources: [fencingcases/status, fencingmachines/status]
  verbs: [update]
# To watch requests from operators.
- apiGroups: [nodefence.io]
  resources: [fencingrequests]
  verbs: [get, list, watch, record]
# To answer those requests.
- apiGroups: [nodefence.io]
  resources: [fencingrequests/status]
  verbs: [update]
# To authenticate clients that request its metrics.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
# To authorize those clients.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence
  namespace: nodefence
rules:
# To elect a leader and to record a storm.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch, create]
# To renew the leader Lease, to update the storm record, and for the standbys' check of the leader's machine.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [nodefence, nodefence-storm, nodefence-standby]
  verbs: [update]
# To log in to the machines' BMCs. List each Secret that the configuration references.
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [bmc]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence
  namespace: nodefence
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: nodefence
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
---
# kube-node-lease contains the kubelets' Leases.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-kubelets
  namespace: kube-node-lease
rules:
# To watch kubelet heartbeats.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence-kubelets
  namespace: kube-node-lease
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: nodefence-kubelets
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
---
# Events about Nodes, cases and namespaces are stored in the default namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-events
  namespace: default
rules:
# To write Events.
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence-events
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: nodefence-events
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
