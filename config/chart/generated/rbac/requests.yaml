# Generated. Do not edit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-requests
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [nodefence.io]
      apiVersions: ["*"]
      resources: [fencingrequests]
      operations: [CREATE, DELETE]
  variables:
  - name: deletes
    expression: "request.operation == 'DELETE'"
  - name: verb
    expression: "variables.deletes ? 'resume' : {'ConfirmOff': 'confirm-off', 'PowerOff': 'power-off', 'Release': 'release', 'Trust': 'trust', 'Retire': 'retire', 'Pause': 'pause'}[object.spec.action]"
  - name: over
    expression: "oldObject.spec.action != 'Pause' && has(oldObject.status) && has(oldObject.status.answer)"
  - name: requests
    expression: "authorizer.group('nodefence.io').resource('fencingrequests')"
  validations:
  - expression: "variables.deletes || object.spec.requestedBy == request.userInfo.username"
    messageExpression: "'spec.requestedBy must be ' + request.userInfo.username + ', the user who creates the request'"
  - expression: >-
      variables.deletes && (oldObject.spec.requestedBy == request.userInfo.username || variables.over && variables.requests.check('record').allowed()) ||
      variables.requests.check(variables.verb).allowed()
    messageExpression: "request.userInfo.username + ' needs the verb ' + variables.verb + ' on fencingrequests.nodefence.io'"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-requests
spec:
  policyName: nodefence-requests
  validationActions: [Deny]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-operator
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list]
- apiGroups: [nodefence.io]
  resources: [fencingcases, fencingmachines]
  verbs: [get, list, watch, delete]
- apiGroups: [nodefence.io]
  resources: [fencingrequests]
  verbs: [get, list, watch, create, delete, confirm-off, power-off, release, trust, retire, pause, resume]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-maintainer
rules:
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list]
- apiGroups: [nodefence.io]
  resources: [fencingcases]
  verbs: [get, list, watch]
- apiGroups: [nodefence.io]
  resources: [fencingrequests]
  verbs: [get, list, watch, create, delete, pause]
