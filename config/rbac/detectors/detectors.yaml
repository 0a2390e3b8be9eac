# Optional, for detectors that ask by a resource of the remediator's own, as Medik8s' NodeHealthCheck and Cluster API's
# MachineHealthCheck do (docs/detectors.md): the resource, its template, and who may do what with them.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: fencingremediations.nodefence.io
  annotations:
    helm.sh/resource-policy: keep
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
        description: FencingRemediation is what a detector asks of nodefence, for as long as it exists. The node is named by
          the annotation remediation.medik8s.io/node-name, by the Machine of Cluster API that owns the resource, or else
          by the resource itself.
        type: object
        properties:
          apiVersion: {type: string}
          kind: {type: string}
          metadata: {type: object}
          spec:
            description: There is nothing to set. How a node is handled is said by its group in nodefence's configuration.
            type: object
            nullable: true
          status:
            description: What becomes of it.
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
  annotations:
    helm.sh/resource-policy: keep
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
        description: FencingRemediationTemplate is what a detector makes a FencingRemediation from.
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
                    description: There is nothing to set.
                    type: object
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: nodefence-detectors
  namespace: nodefence
  annotations: {nodefence.io/needed-for: detectors}
rules:
# To hear what detectors ask, and to keep it until the node is free of the taint (only with detectors.yaml).
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [get, list, watch, patch]
# To tell them what becomes of it (only with detectors.yaml).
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
# Medik8s' NodeHealthCheck and Cluster API each take up the rules of every ClusterRole with their label.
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
# For --cluster-api: bind it to nodefence's account in the namespace of the Cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-cluster-api
  annotations: {nodefence.io/needed-for: detectors}
rules:
# To hear Cluster API (only where you bind nodefence-cluster-api).
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [list]
# To answer it (only there).
- apiGroups: [nodefence.io]
  resources: [fencingremediations/status]
  verbs: [patch]
# To see which node it means (only there).
- apiGroups: [cluster.x-k8s.io]
  resources: [machines]
  verbs: [get]
