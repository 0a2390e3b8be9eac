# Generated. Do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: fencingremediations.nodefence.io
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    nodefence.io/needed-for: detectors
spec:
  group: nodefence.io
  scope: Namespaced
  names:
    kind: FencingRemediation
    listKind: FencingRemediationList
    plural: fencingremediations
    singular: fencingremediation
    shortNames: [fremediation]
    categories: [nodefence]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Node, type: string, jsonPath: '.metadata.annotations.remediation\.medik8s\.io/node-name'}
    - {name: Succeeded, type: string, jsonPath: '.status.conditions[?(@.type=="Succeeded")].status'}
    - {name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Processing")].reason'}
    - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
    - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Processing")].message'}
    schema:
      openAPIV3Schema:
        description: FencingRemediation is a detector's request to remediate a node. The request is active while the
          resource exists. nodefence identifies the node by the annotation remediation.medik8s.io/node-name, by the
          Cluster API Machine that owns the resource, or otherwise by the resource's name.
        type: object
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            description: The spec has no fields. The node's group in the nodefence configuration determines how it is handled.
            type: object
            nullable: true
          status:
            description: The progress and outcome of the remediation.
            type: object
            properties:
              conditions:
                description: Processing, Succeeded and PermanentNodeDeletionExpected.
                type: array
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys: [type]
                items:
                  type: object
                  required: [type, status, lastTransitionTime, reason, message]
                  properties:
                    type: {type: string, maxLength: 316}
                    status: {type: string, enum: ["True", "False", Unknown]}
                    observedGeneration: {type: integer, format: int64, minimum: 0}
                    lastTransitionTime: {type: string, format: date-time}
                    reason: {type: string, minLength: 1, maxLength: 1024}
                    message: {type: string, maxLength: 32768}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: fencingremediationtemplates.nodefence.io
  labels:
    clusterctl.cluster.x-k8s.io: ""
    clusterctl.cluster.x-k8s.io/move: ""
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
    nodefence.io/needed-for: detectors
spec:
  group: nodefence.io
  scope: Namespaced
  names:
    kind: FencingRemediationTemplate
    listKind: FencingRemediationTemplateList
    plural: fencingremediationtemplates
    singular: fencingremediationtemplate
    categories: [nodefence]
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        description: FencingRemediationTemplate is the template from which a detector creates a FencingRemediation.
        type: object
        required: [spec]
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            type: object
            required: [template]
            properties:
              template:
                type: object
                required: [spec]
                properties:
                  spec:
                    description: The spec has no fields.
                    type: object
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-detectors
  namespace: nodefence
  annotations: {nodefence.io/needed-for: detectors}
rules:
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [get, list, watch, patch]
- apiGroups: [nodefence.io]
  resources: [fencingremediations/status]
  verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: nodefence-detectors
  namespace: nodefence
  annotations: {nodefence.io/needed-for: detectors}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: nodefence-detectors
subjects:
- kind: ServiceAccount
  name: nodefence
  namespace: nodefence
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-ext-remediation
  labels:
    rbac.ext-remediation/aggregate-to-ext-remediation: "true"
    cluster.x-k8s.io/aggregate-to-manager: "true"
  annotations: {nodefence.io/needed-for: detectors}
rules:
- apiGroups: [nodefence.io]
  resources: [fencingremediationtemplates]
  verbs: [get, list, watch]
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-cluster-api
  annotations: {nodefence.io/needed-for: detectors}
rules:
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [list]
- apiGroups: [nodefence.io]
  resources: [fencingremediations/status]
  verbs: [patch]
- apiGroups: [cluster.x-k8s.io]
  resources: [machines]
  verbs: [get]
