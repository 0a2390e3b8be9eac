---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
  name: fencingmachines.nodefence.io
spec:
  group: nodefence.io
  names:
    categories:
    - nodefence
    kind: FencingMachine
    listKind: FencingMachineList
    plural: fencingmachines
    shortNames:
    - fmachine
    singular: fencingmachine
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Fenceable")].status
      name: Fenceable
      type: string
    - jsonPath: .status.conditions[?(@.type=="Fenceable")].reason
      name: Reason
      type: string
    - jsonPath: .status.conditions[?(@.type=="Fenceable")].lastTransitionTime
      name: Since
      type: date
    - jsonPath: .status.group
      name: Group
      type: string
    - jsonPath: .status.mode
      name: Mode
      type: string
    - jsonPath: .status.conditions[?(@.type=="Fenceable")].message
      name: Why
      priority: 1
      type: string
    - jsonPath: .status.providers[0].address
      name: Address
      priority: 1
      type: string
    - jsonPath: .status.providers[0].restorePolicy
      name: Restore
      priority: 1
      type: string
    - jsonPath: .status.watchdog
      name: Watchdog
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          FencingMachine is what nodefence knows of the machine of one Node, whose name it
          has: by which identifiers it is known again, and whether it could be fenced if the
          node failed now. It is written by nodefence alone, and only when something changes.
          Deleting it is how a person says that the machine, or a part of it, was replaced:
          nodefence then learns anew.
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
          status:
            description: What is known of the machine.
            properties:
              conditions:
                description: 'Fenceable: the machine could be fenced if its node failed
                  now.'
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              group:
                description: Group of the configuration that the node belongs to.
                maxLength: 63
                type: string
              mode:
                description: What the group's mode permits.
                enum:
                - Observe
                - Confirm
                - Fence
                type: string
              nodeUID:
                description: UID of the Node. What was learned of another Node of
                  the same name does not count.
                maxLength: 64
                type: string
              providers:
                description: What is known by each provider.
                items:
                  description: MachineProvider is what is known of a machine by one
                    provider.
                  properties:
                    address:
                      description: Where the machine was asked last.
                      maxLength: 2048
                      type: string
                    chassisOnSince:
                      description: |-
                        Since when the machine's chassis has been known to say On whatever the machine does: it did so while the
                        machine was certainly off. Its On is no doubt about an Off any more.
                      format: date-time
                      type: string
                    instanceID:
                      maxLength: 128
                      type: string
                    learnedAt:
                      description: Since when all of these have been known.
                      format: date-time
                      type: string
                    powerOff:
                      description: |-
                        Whether the account may power the machine off; absent when it need not, or the
                        provider does not say.
                      enum:
                      - Permitted
                      - Denied
                      type: string
                    provedAt:
                      description: |-
                        When the machine was last proved to be the Node's, as of the newest change of
                        this object: it is not written anew while all stays as it is.
                      format: date-time
                      type: string
                    provider:
                      description: Name of the provider in the configuration.
                      maxLength: 63
                      type: string
                    restarts:
                      description: What the provider has told of the machine's restarts.
                      properties:
                        bootID:
                          description: The Node's boot in which it was asked last.
                          maxLength: 128
                          type: string
                        lastReset:
                          description: The last reset that it told of in that boot,
                            by its own clock.
                          format: date-time
                          type: string
                        longest:
                          description: The longest that a start was seen to take,
                            from the reset until the Node was back.
                          type: string
                        told:
                          description: It was seen to tell of a restart.
                          type: boolean
                        unsteady:
                          description: The time that it tells changes without a restart,
                            too, so that it proves nothing.
                          type: boolean
                      type: object
                    restorePolicy:
                      description: What the machine does when power returns; absent
                        when the provider does not say.
                      enum:
                      - AlwaysOff
                      - AlwaysOn
                      - LastState
                      type: string
                    serial:
                      maxLength: 128
                      type: string
                    strangers:
                      description: |-
                        Systems at the same address that are other machines, as far as they could be read: one that cannot be read later
                        is not taken for this machine.
                      items:
                        maxLength: 256
                        type: string
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: set
                    trustedUntil:
                      description: When the first certificate expires that the trust
                        in the provider rests on.
                      format: date-time
                      type: string
                    uuid:
                      description: What the machine told of itself while it was proved
                        to be the Node's.
                      maxLength: 128
                      type: string
                    wrongSince:
                      description: |-
                        Since when the provider has called the machine off although it ran; absent once it has called it on
                        again. Until then its word proves nothing.
                      format: date-time
                      type: string
                  required:
                  - address
                  - provider
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - provider
                x-kubernetes-list-type: map
              watchdog:
                description: 'Whether the machine''s watchdog covers it: with which
                  bound, or why not. Absent where the group has no such provider.'
                maxLength: 1024
                type: string
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
