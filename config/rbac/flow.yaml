# Prioritizes nodefence's leader Lease renewals, and its final safety check of a node's Lease, over ordinary
# workloads' requests. Otherwise a busy API server could cost nodefence its leadership during an outage. Requires
# Kubernetes 1.29 or later.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: nodefence-leases
spec:
  priorityLevelConfiguration:
    name: leader-election
  # Takes precedence over the built-in schema for all service accounts, which has 9000.
  matchingPrecedence: 200
  distinguisherMethod:
    type: ByUser
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount:
        name: nodefence
        namespace: nodefence
    resourceRules:
    - apiGroups: [coordination.k8s.io]
      resources: [leases]
      verbs: [get, create, update]
      namespaces: ["*"]
---
# Gives nodefence's other requests the same priority as Kubernetes' own controllers. In an outage, the queues for
# ordinary workloads are long, and applying a taint takes three sequential requests.
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
metadata:
  name: nodefence
spec:
  priorityLevelConfiguration:
    name: workload-high
  matchingPrecedence: 910
  distinguisherMethod:
    type: ByUser
  rules:
  - subjects:
    - kind: ServiceAccount
      serviceAccount:
        name: nodefence
        namespace: nodefence
    resourceRules:
    - apiGroups: ["*"]
      resources: ["*"]
      verbs: ["*"]
      clusterScope: true
      namespaces: ["*"]
