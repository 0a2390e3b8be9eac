# Optional: the CRDs and permissions for detectors that request remediation by creating a resource, such as
# Medik8s NodeHealthCheck and Cluster API MachineHealthCheck (docs/detectors.md).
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
  # clusterctl move lists only CRDs with the first label. The second makes it move templates that no Cluster owns.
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
# To watch detectors' requests, and keep each one until the node's taint is removed (only with detectors.yaml).
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [get, list, watch, patch]
# To report the outcome to the detector (only with detectors.yaml).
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
# Medik8s NodeHealthCheck and Cluster API each aggregate the rules of every ClusterRole that has their label.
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
# For --cluster-api. Bind it to nodefence's ServiceAccount in the namespace of the Cluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: nodefence-cluster-api
  annotations: {nodefence.io/needed-for: detectors}
rules:
# To list Cluster API's remediation requests (only where you bind nodefence-cluster-api).
- apiGroups: [nodefence.io]
  resources: [fencingremediations]
  verbs: [list]
# To report the outcome to Cluster API (only where you bind nodefence-cluster-api).
- apiGroups: [nodefence.io]
  resources: [fencingremediations/status]
  verbs: [patch]
# To find the node of a Machine (only where you bind nodefence-cluster-api).
- apiGroups: [cluster.x-k8s.io]
  resources: [machines]
  verbs: [get]
