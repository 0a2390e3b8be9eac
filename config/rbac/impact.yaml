# For users of nodefence impact. Bind it to your own group together with nodefence-viewer, which shows what
# nodefence would do. This role reveals the pods of all namespaces.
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
