# For users of nodefence impact. Bind it to your own group together with nodefence-viewer, which shows what
# nodefence would do. This role reveals the pods and virtual machines of all namespaces.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-impact
rules:
# To see where pods run and where they could be rescheduled (for nodefence itself only with impact/impact.yaml).
- apiGroups: [""]
  resources: [nodes, pods, persistentvolumes, namespaces]
  verbs: [list]
# To find the disruption budgets that a failure would violate (for nodefence itself only with impact/impact.yaml).
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
# To apply the nodes' limits on attached volumes (for nodefence itself only with impact/impact.yaml).
- apiGroups: [storage.k8s.io]
  resources: [csinodes]
  verbs: [list]
# To see which KubeVirt virtual machines would restart (for nodefence itself only with impact/impact.yaml).
- apiGroups: [kubevirt.io]
  resources: [virtualmachines, virtualmachineinstances]
  verbs: [list]
