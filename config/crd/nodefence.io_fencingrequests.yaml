---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
  name: fencingrequests.nodefence.io
spec:
  group: nodefence.io
  names:
    categories:
    - nodefence
    kind: FencingRequest
    listKind: FencingRequestList
    plural: fencingrequests
    shortNames:
    - frequest
    singular: fencingrequest
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.action
      name: Action
      type: string
    - jsonPath: .spec.nodeName
      name: Node
      type: string
    - jsonPath: .spec.group
      name: Group
      type: string
    - jsonPath: .spec.requestedBy
      name: By
      type: string
    - jsonPath: .spec.until
      name: Until
      type: string
    - jsonPath: .status.answer
      name: Answer
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.reason
      name: Reason
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          FencingRequest is an operator's request to nodefence, for example to confirm that a machine is off, to power a
          machine off, or to pause fencing. Its spec is immutable, so the API server's audit log shows who requested what.
          nodefence responds in the status. The nodefence command creates these requests for you.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: The request. Immutable.
            properties:
              action:
                description: |-
                  Requested action. ConfirmOff confirms manually that the machine is off. PowerOff powers the machine off now. Release
                  removes nodefence's taint from the node. Trust trusts a provider again after a false reading. Retire declares that
                  the machine will not come back, so that nodefence deletes the Node once that is safe. Pause suspends fencing until
                  the given time, for the node, for the group, or for all nodes if neither is set.
                enum:
                - ConfirmOff
                - PowerOff
                - Release
                - Trust
                - Retire
                - Pause
                type: string
              force:
                description: |-
                  For ConfirmOff and PowerOff: act even in Observe mode or on a cordoned node that the group leaves alone, and ignore
                  the power-off budget, storms, etcd quorum, other fencers' claims and a provider that reports the machine as on or
                  restarting. It never overrides evidence from the API server that the node is alive. For Release: remove the taint
                  even if the node is not Ready.
                type: boolean
              group:
                description: Name of the configuration group to pause. Only for the
                  Pause action.
                maxLength: 63
                minLength: 1
                type: string
              leaseRenewedAt:
                description: |-
                  Latest renewal time of the node's Lease that the requester saw. A later renewal means that the machine has run since
                  then, so nodefence refuses the request.
                format: date-time
                type: string
              liveBootID:
                description: |-
                  The Node's current boot ID. It lets nodefence power off that boot even if the kubelet sends heartbeats or the node is
                  Ready, and overrides nothing else. Only for the PowerOff action.
                maxLength: 128
                type: string
              nodeName:
                description: Name of the Node.
                maxLength: 253
                minLength: 1
                type: string
              nodeUID:
                description: UID of the Node that the requester saw. It prevents the
                  request from applying to a new Node with the same name.
                maxLength: 253
                type: string
              powerOn:
                description: Start the machine again once it is proved off and its
                  workloads have left. Only for the PowerOff action.
                type: boolean
              provider:
                description: Provider to trust again. Only for the Trust action. Defaults
                  to all providers of the node.
                maxLength: 63
                type: string
              reason:
                description: Why you are making the request, as free text.
                maxLength: 500
                minLength: 1
                type: string
              requestedBy:
                description: |-
                  User name of the requester, as the API server knows it. The admission policy in config/rbac/requests.yaml rejects
                  any other name.
                maxLength: 253
                minLength: 1
                type: string
              until:
                description: When the pause ends. Only for the Pause action.
                format: date-time
                type: string
            required:
            - action
            - reason
            - requestedBy
            type: object
            x-kubernetes-validations:
            - message: a FencingRequest is immutable; create a new one
              rule: self == oldSelf
            - message: nodeName is required
              rule: self.action == 'Pause' || has(self.nodeName)
            - message: until is required for a pause, so that a forgotten pause expires
              rule: self.action != 'Pause' || has(self.until)
            - message: nodeName and group are mutually exclusive
              rule: '!has(self.nodeName) || !has(self.group)'
          status:
            description: The response from nodefence.
            properties:
              answer:
                description: Granted or Refused. Empty until nodefence responds.
                enum:
                - Granted
                - Refused
                type: string
              answeredAt:
                description: When nodefence responded.
                format: date-time
                type: string
              message:
                description: What happens next, or why the request was refused.
                maxLength: 2000
                type: string
              powerOn:
                description: True if nodefence meant to start the machine again when
                  it responded.
                type: boolean
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .spec.action
    served: true
    storage: true
    subresources:
      status: {}
