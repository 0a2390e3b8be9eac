# Generated. Do not edit.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-nodes
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [nodes, nodes/*]
      operations: ["*"]
  matchConditions:
  - name: is-nodefence
    expression: request.userInfo.username == 'system:serviceaccount:nodefence:nodefence'
  variables:
  - name: deletes
    expression: request.operation == 'DELETE'
  - name: ready
    expression: has(oldObject.status.conditions) && oldObject.status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')
  - name: status
    expression: has(request.subResource) && request.subResource == 'status'
  - name: taintsBefore
    expression: "has(oldObject.spec.taints) ? oldObject.spec.taints : []"
  - name: taintsNow
    expression: "has(object.spec.taints) ? object.spec.taints : []"
  - name: tainted
    expression: variables.taintsBefore.exists(t, t.key == 'node.kubernetes.io/out-of-service')
  - name: annotationsBefore
    expression: "has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
  - name: annotationsNow
    expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
  - name: ours
    expression: "'nodefence.io/out-of-service-case' in variables.annotationsBefore"
  - name: cordonedBefore
    expression: has(oldObject.spec.unschedulable) && oldObject.spec.unschedulable
  - name: cordonedNow
    expression: has(object.spec.unschedulable) && object.spec.unschedulable
  - name: cordonMarkedBefore
    expression: "'nodefence.io/cordoned' in variables.annotationsBefore && variables.annotationsBefore['nodefence.io/cordoned'] != 'overruled'"
  - name: cordonMarkedNow
    expression: "'nodefence.io/cordoned' in variables.annotationsNow && variables.annotationsNow['nodefence.io/cordoned'] != 'overruled'"
  - name: finalizersBefore
    expression: "has(oldObject.metadata.finalizers) ? oldObject.metadata.finalizers : []"
  - name: finalizersNow
    expression: "has(object.metadata.finalizers) ? object.metadata.finalizers : []"
  validations:
  - expression: variables.deletes || request.operation == 'UPDATE' && (!has(request.subResource) || request.subResource == '' || variables.status)
    message: nodefence may only update or delete Nodes
  - expression: "!variables.deletes || variables.tainted && variables.ours && !variables.ready"
    message: nodefence may delete a Node only if it is not Ready and has nodefence's out-of-service taint
  - expression: variables.deletes || variables.tainted || !variables.ready || !variables.taintsNow.exists(t, t.key == 'node.kubernetes.io/out-of-service')
    message: nodefence may taint only a node that is not Ready
  - expression: variables.deletes || !variables.tainted || variables.ours || variables.taintsNow == variables.taintsBefore
    message: nodefence may remove only its own out-of-service taint
  - expression: >-
      variables.deletes ||
      variables.taintsNow.filter(t, t.key != 'node.kubernetes.io/out-of-service') == variables.taintsBefore.filter(t, t.key != 'node.kubernetes.io/out-of-service') ||
      has(request.dryRun) && request.dryRun &&
      variables.taintsNow.filter(t, t.key != 'nodefence.io/dry-run' || t.effect != 'PreferNoSchedule') == variables.taintsBefore
    message: nodefence may change only the taint node.kubernetes.io/out-of-service
  - expression: >-
      variables.deletes ||
      variables.annotationsNow.all(k, k.startsWith('nodefence.io/out-of-service-') || k == 'nodefence.io/cordoned' || k in variables.annotationsBefore && variables.annotationsBefore[k] == variables.annotationsNow[k]) &&
      variables.annotationsBefore.all(k, k.startsWith('nodefence.io/out-of-service-') || k == 'nodefence.io/cordoned' || k in variables.annotationsNow)
    message: nodefence may change only the annotations that mark its taint and its cordon
  - expression: >-
      variables.deletes || !('nodefence.io/out-of-service-case' in variables.annotationsNow) ||
      variables.ours && variables.annotationsBefore['nodefence.io/out-of-service-case'] == variables.annotationsNow['nodefence.io/out-of-service-case'] ||
      !variables.tainted && variables.taintsNow.exists(t, t.key == 'node.kubernetes.io/out-of-service')
    message: nodefence may mark a taint as its own only when it applies the taint
  - expression: >-
      variables.deletes || !variables.cordonMarkedNow || variables.cordonMarkedBefore ||
      !variables.cordonedBefore && variables.cordonedNow
    message: nodefence may mark a cordon as its own only when it cordons the node
  - expression: >-
      variables.deletes ||
      (has(object.metadata.labels) ? object.metadata.labels : {}) == (has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}) &&
      variables.finalizersNow.filter(f, f != 'nodefence.io/failover') == variables.finalizersBefore.filter(f, f != 'nodefence.io/failover') &&
      (has(object.metadata.ownerReferences) ? object.metadata.ownerReferences : []) == (has(oldObject.metadata.ownerReferences) ? oldObject.metadata.ownerReferences : [])
    message: nodefence may not change the labels, finalizers or owners of a Node, except for its own finalizer
  - expression: >-
      variables.deletes || 'nodefence.io/failover' in variables.finalizersBefore || !('nodefence.io/failover' in variables.finalizersNow) ||
      authorizer.group('').resource('nodes').check('finalize').allowed()
    message: nodefence may add its finalizer only with config/rbac/finalizer
    reason: Forbidden
  - expression: >-
      variables.deletes ||
      (variables.cordonedNow == variables.cordonedBefore || (variables.cordonedNow ? variables.cordonMarkedNow : variables.cordonMarkedBefore)) &&
      (has(object.spec.podCIDR) ? [object.spec.podCIDR] : []) == (has(oldObject.spec.podCIDR) ? [oldObject.spec.podCIDR] : []) &&
      (has(object.spec.podCIDRs) ? [object.spec.podCIDRs] : []) == (has(oldObject.spec.podCIDRs) ? [oldObject.spec.podCIDRs] : []) &&
      (has(object.spec.providerID) ? [object.spec.providerID] : []) == (has(oldObject.spec.providerID) ? [oldObject.spec.providerID] : []) &&
      (has(object.spec.externalID) ? [object.spec.externalID] : []) == (has(oldObject.spec.externalID) ? [oldObject.spec.externalID] : []) &&
      (has(object.spec.configSource) ? [object.spec.configSource] : []) == (has(oldObject.spec.configSource) ? [oldObject.spec.configSource] : []) &&
      (has(object.spec.podPreemptionPolicy) ? [object.spec.podPreemptionPolicy] : []) == (has(oldObject.spec.podPreemptionPolicy) ? [oldObject.spec.podPreemptionPolicy] : [])
    message: nodefence may change only the taints and its own cordon in a Node's spec
  - expression: >-
      variables.deletes || variables.cordonedBefore || !variables.cordonedNow ||
      authorizer.group('').resource('nodes').check('cordon').allowed()
    message: nodefence may cordon a node only with config/rbac/drain
    reason: Forbidden
  - expression: >-
      !variables.status ||
      object.status.conditions.all(c, c.type != 'Ready' || c.status == 'Unknown') &&
      object.status.conditions.filter(c, c.type != 'Ready') == oldObject.status.conditions.filter(c, c.type != 'Ready') &&
      (has(object.status.capacity) ? [object.status.capacity] : []) == (has(oldObject.status.capacity) ? [oldObject.status.capacity] : []) &&
      (has(object.status.allocatable) ? [object.status.allocatable] : []) == (has(oldObject.status.allocatable) ? [oldObject.status.allocatable] : []) &&
      (has(object.status.phase) ? [object.status.phase] : []) == (has(oldObject.status.phase) ? [oldObject.status.phase] : []) &&
      (has(object.status.addresses) ? [object.status.addresses] : []) == (has(oldObject.status.addresses) ? [oldObject.status.addresses] : []) &&
      (has(object.status.daemonEndpoints) ? [object.status.daemonEndpoints] : []) == (has(oldObject.status.daemonEndpoints) ? [oldObject.status.daemonEndpoints] : []) &&
      (has(object.status.nodeInfo) ? [object.status.nodeInfo] : []) == (has(oldObject.status.nodeInfo) ? [oldObject.status.nodeInfo] : []) &&
      (has(object.status.images) ? [object.status.images] : []) == (has(oldObject.status.images) ? [oldObject.status.images] : []) &&
      (has(object.status.volumesInUse) ? [object.status.volumesInUse] : []) == (has(oldObject.status.volumesInUse) ? [oldObject.status.volumesInUse] : []) &&
      (has(object.status.volumesAttached) ? [object.status.volumesAttached] : []) == (has(oldObject.status.volumesAttached) ? [oldObject.status.volumesAttached] : []) &&
      (has(object.status.config) ? [object.status.config] : []) == (has(oldObject.status.config) ? [oldObject.status.config] : []) &&
      (has(object.status.runtimeHandlers) ? [object.status.runtimeHandlers] : []) == (has(oldObject.status.runtimeHandlers) ? [oldObject.status.runtimeHandlers] : []) &&
      (has(object.status.features) ? [object.status.features] : []) == (has(oldObject.status.features) ? [oldObject.status.features] : []) &&
      (has(object.status.declaredFeatures) ? [object.status.declaredFeatures] : []) == (has(oldObject.status.declaredFeatures) ? [oldObject.status.declaredFeatures] : [])
    message: nodefence may change only the Ready condition in a Node's status, and only to Unknown
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-nodes
spec:
  policyName: nodefence-nodes
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-pods
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [pods]
      operations: [DELETE]
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [pods/status]
      operations: [UPDATE]
  matchConditions:
  - name: is-nodefence
    expression: request.userInfo.username == 'system:serviceaccount:nodefence:nodefence'
  variables:
  - name: owners
    expression: >-
      oldObject.metadata.?ownerReferences.orValue([]).filter(o, o.kind in ['StatefulSet', 'DaemonSet'] ||
      o.apiVersion.indexOf('/') <= 0 || o.kind == 'Job' && o.apiVersion.startsWith('batch/')).map(o, o.kind)
  - name: stateful
    expression: "'StatefulSet' in variables.owners || oldObject.spec.?volumes.orValue([]).exists(v, has(v.persistentVolumeClaim) || has(v.ephemeral))"
  - name: movable
    expression: "!variables.owners.exists(k, k in ['Job', 'Pod', 'DaemonSet', 'Node']) && !(oldObject.status.phase in ['Succeeded', 'Failed'])"
  - name: tolerant
    expression: >-
      oldObject.spec.?tolerations.orValue([]).exists(t, t.?key.orValue('') in ['', 'node.kubernetes.io/out-of-service'] &&
      t.?effect.orValue('') in ['', 'NoExecute'] && (t.?operator.orValue('') == 'Exists' || t.?value.orValue('') == 'nodeshutdown'))
  - name: notReady
    expression: oldObject.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'False')
  validations:
  - expression: >-
      request.operation != 'DELETE' || has(oldObject.metadata.deletionTimestamp) ||
      variables.stateful && variables.movable && !variables.tolerant && variables.notReady
    message: nodefence may delete only pods that are already terminating, or stateful and not ready
  - expression: >-
      request.operation == 'DELETE' ||
      object.status.?conditions.orValue([]).filter(c, c.type == 'Ready').map(c, c.status) == ['False'] &&
      object.status.conditions.filter(c, c.type != 'Ready') == oldObject.status.?conditions.orValue([]).filter(c, c.type != 'Ready') &&
      [dyn(object.status), dyn(oldObject.status)].all(s, s.all(k, k == 'conditions' || dyn(object.status)[?k] == dyn(oldObject.status)[?k])) &&
      [dyn(object.metadata), dyn(oldObject.metadata)].all(m, m.all(k, k == 'managedFields' || dyn(object.metadata)[?k] == dyn(oldObject.metadata)[?k]))
    message: nodefence may change only the Ready condition of a pod, and only to False
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-pods
spec:
  policyName: nodefence-pods
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-kubelets
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: [v1]
      resources: [nodes, nodes/status]
      operations: [CREATE, UPDATE]
  matchConditions:
  - name: is-a-kubelet
    expression: "'system:nodes' in request.userInfo.groups"
  variables:
  - name: annotationsBefore
    expression: "oldObject != null && has(oldObject.metadata.annotations) ? oldObject.metadata.annotations : {}"
  - name: annotationsNow
    expression: "has(object.metadata.annotations) ? object.metadata.annotations : {}"
  - name: labelsBefore
    expression: "oldObject != null && has(oldObject.metadata.labels) ? oldObject.metadata.labels : {}"
  - name: labelsNow
    expression: "has(object.metadata.labels) ? object.metadata.labels : {}"
  validations:
  - expression: >-
      variables.annotationsNow.all(k, !k.startsWith('nodefence.io/') || k in variables.annotationsBefore && variables.annotationsBefore[k] == variables.annotationsNow[k]) &&
      variables.annotationsBefore.all(k, !k.startsWith('nodefence.io/') || k in variables.annotationsNow)
    message: a kubelet may not change nodefence.io annotations on its Node
    reason: Forbidden
  - expression: >-
      variables.labelsNow.all(k, !k.startsWith('nodefence.io/') || k in variables.labelsBefore && variables.labelsBefore[k] == variables.labelsNow[k]) &&
      variables.labelsBefore.all(k, !k.startsWith('nodefence.io/') || k in variables.labelsNow)
    message: a kubelet may not change nodefence.io labels on its Node
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-kubelets
spec:
  policyName: nodefence-kubelets
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: nodefence-records
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [nodefence.io]
      apiVersions: ["*"]
      resources: [fencingcases, fencingmachines]
      operations: [CREATE, UPDATE]
    - apiGroups: [nodefence.io]
      apiVersions: ["*"]
      resources: [fencingcases/status, fencingmachines/status, fencingrequests, fencingrequests/status]
      operations: [UPDATE]
  variables:
  - name: onlyDetaches
    expression: >-
      request.operation == 'UPDATE' && request.?subResource.orValue('') == '' &&
      object.?spec == oldObject.?spec && object.?status == oldObject.?status &&
      object.metadata.?labels == oldObject.metadata.?labels && object.metadata.?annotations == oldObject.metadata.?annotations &&
      object.metadata.?finalizers.orValue([]).all(f, f in oldObject.metadata.?finalizers.orValue([])) &&
      object.metadata.?ownerReferences.orValue([]).all(o, o in oldObject.metadata.?ownerReferences.orValue([]))
  validations:
  - expression: authorizer.group('nodefence.io').resource(request.resource.resource).check('record').allowed() || variables.onlyDetaches
    messageExpression: "request.userInfo.username + ' needs the verb record on ' + request.resource.resource + '.nodefence.io: only nodefence may write these records'"
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: nodefence-records
spec:
  policyName: nodefence-records
  validationActions: [Deny]
