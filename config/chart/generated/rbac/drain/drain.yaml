# Generated. Do not edit.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-drain
  annotations: {nodefence.io/needed-for: illness.drain}
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [cordon]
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
