# Optional: permissions for groups that drain degraded nodes (illness.drain).
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-drain
  annotations: {nodefence.io/needed-for: illness.drain}
rules:
# To pass the admission policy when cordoning a degraded node (only with drain.yaml).
- apiGroups: [""]
  resources: [nodes]
  verbs: [cordon]
# To drain a degraded node (only with drain.yaml).
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: nodefence-drain
  annotations: {nodefence.io/needed-for: illness.drain}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: nodefence-drain
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
---
# An eviction without a grace period is a force deletion: the pod would start elsewhere while it is still running.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-evictions
  annotations: {nodefence.io/needed-for: illness.drain}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [pods/eviction]
      operations: [CREATE]
  matchConditions:
  - name: is-nodefence
    expression: request.userInfo.username == 'system:serviceaccount:nodefence:nodefence'
  validations:
  - expression: "!has(object.deleteOptions) || !has(object.deleteOptions.gracePeriodSeconds)"
    message: nodefence may evict a pod only with the pod's own grace period
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-evictions
  annotations: {nodefence.io/needed-for: illness.drain}
spec:
  policyName: nodefence-evictions
  validationActions: [Deny]
