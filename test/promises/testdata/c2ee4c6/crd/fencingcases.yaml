---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
    helm.sh/resource-policy: keep
  name: fencingcases.nodefence.io
spec:
  group: nodefence.io
  names:
    categories:
    - nodefence
    kind: FencingCase
    listKind: FencingCaseList
    plural: fencingcases
    shortNames:
    - fcase
    singular: fencingcase
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.nodeName
      name: Node
      type: string
    - jsonPath: .status.state
      name: State
      type: string
    - jsonPath: .status.verdict.kind
      name: Verdict
      type: string
    - jsonPath: .status.verdict.reason
      name: Reason
      type: string
    - jsonPath: .status.hold.reason
      name: Held
      type: string
    - jsonPath: .status.openedAt
      name: Since
      type: date
    - jsonPath: .status.detach.at
      name: Detach
      priority: 1
      type: string
    - jsonPath: .status.verdict.message
      name: Why
      priority: 1
      type: string
    - jsonPath: .status.closedAt
      name: Closed
      priority: 1
      type: date
    - jsonPath: .status.namespaces
      name: Namespaces
      priority: 1
      type: string
    - jsonPath: .status.group
      name: Group
      priority: 1
      type: string
    - jsonPath: .status.openedAt
      name: Opened-At
      priority: 1
      type: string
    - jsonPath: .status.powerOff.attempts
      name: Power-Offs
      priority: 1
      type: string
    - jsonPath: .status.taint.appliedAt
      name: Tainted-At
      priority: 1
      type: string
    - jsonPath: .status.taint.evacuatedAt
      name: Evacuated-At
      priority: 1
      type: string
    - jsonPath: .status.closedAt
      name: Closed-At
      priority: 1
      type: string
    - jsonPath: .status.timeline[-1:]['exactReason','reason']
      name: Last
      priority: 1
      type: string
    - jsonPath: .metadata.resourceVersion
      name: Version
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          FencingCase is one incident of one node: why nodefence suspects its machine,
          what the machine said, what was concluded and done, and why nothing was done.
          It is written by nodefence alone. Deleting the case of a distrusted provider is
          how a person says that the provider may be believed again.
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
            description: Which incident this is. It does not change.
            properties:
              bootID:
                description: Boot ID that the node had when it fell silent.
                type: string
              nodeName:
                description: Name of the Node.
                maxLength: 253
                minLength: 1
                type: string
              nodeUID:
                description: UID of the Node, so that another Node of the same name
                  is another matter.
                minLength: 1
                type: string
            required:
            - nodeName
            - nodeUID
            type: object
            x-kubernetes-validations:
            - message: a case is about one incident of one node for good
              rule: self == oldSelf
          status:
            description: Where the case stands, and everything that led there.
            properties:
              closedAt:
                description: When the case ended.
                format: date-time
                type: string
              conditions:
                description: |-
                  Proved: the machine is proved off. Held: the case may not go on. Tainted:
                  the node carries the case's taint. Evacuated: nothing that had to leave is left.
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
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              deletionIntendedAt:
                description: When the deletion of the Node was first decided and stored.
                format: date-time
                type: string
              detach:
                description: When Kubernetes will detach volumes by itself, without
                  proof that the machine is off.
                properties:
                  alertedAt:
                    description: When people were told ahead of it.
                    format: date-time
                    type: string
                  at:
                    description: The earliest moment; absent while Kubernetes waits
                      for somebody.
                    format: date-time
                    type: string
                  message:
                    description: Why then, or what Kubernetes waits for.
                    type: string
                  unusedSince:
                    description: Since when there has been an attached volume that
                      no pod needs.
                    format: date-time
                    type: string
                  volume:
                    description: What is detached then.
                    type: string
                type: object
              disruption:
                description: What the loss of the node hits, as it was when the node
                  was not Ready.
                properties:
                  budgets:
                    description: PodDisruptionBudgets that cover them, those without
                      room first.
                    items:
                      description: DisruptionBudget is a PodDisruptionBudget that
                        covers pods of the node.
                      properties:
                        allowedBefore:
                          description: How many disruptions it allowed when the case
                            was opened.
                          format: int32
                          type: integer
                        allowedNow:
                          description: How many it was last seen to allow.
                          format: int32
                          type: integer
                        name:
                          description: Namespace and name.
                          type: string
                        pods:
                          description: How many of the node's pods it covers.
                          format: int32
                          type: integer
                      required:
                      - allowedBefore
                      - allowedNow
                      - name
                      - pods
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  budgetsTotal:
                    format: int32
                    type: integer
                  controllers:
                    description: What runs the pods that have to leave, StatefulSets
                      first.
                    items:
                      description: PodController runs pods of the node.
                      properties:
                        kind:
                          description: StatefulSet, Deployment, Job, …; Pod for one
                            that nothing runs anew.
                          type: string
                        name:
                          description: Namespace and name.
                          type: string
                        pods:
                          description: How many of the node's pods it runs.
                          format: int32
                          type: integer
                      required:
                      - kind
                      - name
                      - pods
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  controllersTotal:
                    format: int32
                    type: integer
                  drains:
                    description: Other nodes whose drain waits because pods of this
                      one use up a budget.
                    items:
                      description: WaitingDrain is a cordoned node that a PodDisruptionBudget
                        without room keeps from being emptied.
                      properties:
                        budget:
                          description: Namespace and name of the PodDisruptionBudget.
                          type: string
                        node:
                          type: string
                        pods:
                          description: How many pods of that node it covers.
                          format: int32
                          type: integer
                      required:
                      - budget
                      - node
                      - pods
                      type: object
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  pods:
                    description: Pods that have to leave.
                    properties:
                      names:
                        items:
                          type: string
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                      total:
                        format: int32
                        type: integer
                    required:
                    - total
                    type: object
                  problem:
                    description: What could not be read.
                    type: string
                  recordedAt:
                    description: When it was taken.
                    format: date-time
                    type: string
                  staying:
                    description: 'Pods that tolerate the taint: they stay, and so
                      do their volumes.'
                    properties:
                      names:
                        items:
                          type: string
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                      total:
                        format: int32
                        type: integer
                    required:
                    - total
                    type: object
                  volumes:
                    description: Attached volumes that have to leave.
                    properties:
                      names:
                        items:
                          type: string
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                      total:
                        format: int32
                        type: integer
                    required:
                    - total
                    type: object
                type: object
              early:
                description: 'Set while the node is still heard of: the power watch
                  has seen its machine go off.'
                type: boolean
              group:
                description: Group of the configuration whose policy is in force.
                type: string
              hold:
                description: Why the case may not go on; absent when it may.
                properties:
                  alertedAt:
                    description: When people were last told.
                    format: date-time
                    type: string
                  aloneSince:
                    description: Since when the others of that outage are back. After
                      a minute the case has an alert of its own.
                    format: date-time
                    type: string
                  exactReason:
                    description: 'The reason itself, where an earlier version does
                      not know it: reason is then the nearest that it knows.'
                    type: string
                  message:
                    type: string
                  reason:
                    description: Reason in one word; docs/reasons.md explains each.
                    type: string
                  remedy:
                    description: What a person can do.
                    type: string
                  shared:
                    description: Set when that was by the one alert of an outage,
                      and not by one of the case's own.
                    type: boolean
                  since:
                    format: date-time
                    type: string
                required:
                - reason
                type: object
              leaseRenewedAt:
                description: The Lease's renewal time when the case was opened.
                format: date-time
                type: string
              namespaces:
                description: The namespaces of the listed ones, with a comma between
                  two.
                maxLength: 4096
                type: string
              notReadySince:
                description: Since when the node has not been Ready without a break,
                  by the controller's clock.
                format: date-time
                type: string
              openedAt:
                description: When the first doubt arose.
                format: date-time
                type: string
              powerOff:
                description: What was done to the machine's power.
                properties:
                  attempts:
                    description: How many attempts by that provider.
                    format: int32
                    type: integer
                  endedAt:
                    description: When the newest attempt ended.
                    format: date-time
                    type: string
                  failure:
                    description: Why the newest attempt was not accepted; absent when
                      it was.
                    properties:
                      kind:
                        enum:
                        - Unreachable
                        - TimedOut
                        - Untrusted
                        - Unauthorized
                        - Forbidden
                        - Busy
                        - NotFound
                        - Ambiguous
                        - Malformed
                        - WrongMachine
                        - Misconfigured
                        - Failed
                        type: string
                      message:
                        type: string
                      retryAfter:
                        description: How long the provider asked to be left alone.
                        type: string
                    required:
                    - kind
                    type: object
                  intendedAt:
                    description: When the newest attempt was decided and stored, before
                      it was sent.
                    format: date-time
                    type: string
                  provider:
                    description: By which provider.
                    type: string
                required:
                - attempts
                type: object
              powerOn:
                description: What was done to start the machine again.
                properties:
                  attempts:
                    description: How many attempts by that provider.
                    format: int32
                    type: integer
                  endedAt:
                    description: When the newest attempt ended.
                    format: date-time
                    type: string
                  failure:
                    description: Why the newest attempt was not accepted; absent when
                      it was.
                    properties:
                      kind:
                        enum:
                        - Unreachable
                        - TimedOut
                        - Untrusted
                        - Unauthorized
                        - Forbidden
                        - Busy
                        - NotFound
                        - Ambiguous
                        - Malformed
                        - WrongMachine
                        - Misconfigured
                        - Failed
                        type: string
                      message:
                        type: string
                      retryAfter:
                        description: How long the provider asked to be left alone.
                        type: string
                    required:
                    - kind
                    type: object
                  intendedAt:
                    description: When the newest attempt was decided and stored, before
                      it was sent.
                    format: date-time
                    type: string
                  provider:
                    description: By which provider.
                    type: string
                required:
                - attempts
                type: object
              readySince:
                description: Since when the node has been Ready without a break, by
                  the controller's clock.
                format: date-time
                type: string
              requests:
                description: What persons were granted, oldest first.
                items:
                  description: GrantedRequest is a FencingRequest that the case has
                    taken up.
                  properties:
                    action:
                      enum:
                      - ConfirmOff
                      - PowerOff
                      - Release
                      - Trust
                      - Retire
                      type: string
                    force:
                      type: boolean
                    grantedAt:
                      description: When it was granted.
                      format: date-time
                      type: string
                    leaseRenewedAt:
                      description: The Lease's renewal time then. A later one makes
                        it void.
                      format: date-time
                      type: string
                    name:
                      type: string
                    nodeUID:
                      type: string
                    provider:
                      type: string
                    reason:
                      description: Why, in their words.
                      type: string
                    requestedAt:
                      description: When it was asked.
                      format: date-time
                      type: string
                    requestedBy:
                      description: Who asked.
                      type: string
                    uid:
                      description: UID and name of the FencingRequest.
                      type: string
                    void:
                      description: Set once the world is not any more as the person
                        saw it.
                      type: boolean
                  required:
                  - action
                  - name
                  - requestedBy
                  - uid
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              restartedAt:
                description: When the machine was last seen to have restarted since
                  the node fell silent.
                format: date-time
                type: string
              shutdownAnnouncedAt:
                description: When the kubelet was seen to announce a graceful shutdown.
                format: date-time
                type: string
              speaksSince:
                description: Since when the kubelet of the tainted node has spoken
                  from a new boot, without being Ready.
                format: date-time
                type: string
              state:
                description: Where the case stands.
                enum:
                - Suspected
                - PoweringOff
                - Tainting
                - Tainted
                - Recovering
                - Untainting
                - Distrusted
                - Closed
                type: string
              summarizedAt:
                description: When the case was cut to a summary, long after it was
                  closed.
                format: date-time
                type: string
              taint:
                description: What was done to the node's out-of-service taint.
                properties:
                  appliedAt:
                    description: When it was first seen on the Node.
                    format: date-time
                    type: string
                  bootID:
                    description: Boot ID of a node that fell silent again while its
                      taint was on.
                    type: string
                  effect:
                    description: The taint's effect; NoExecute when absent.
                    enum:
                    - NoExecute
                    - NoSchedule
                    type: string
                  evacuatedAt:
                    description: When everything that had to leave had left.
                    format: date-time
                    type: string
                  intendedAt:
                    description: When the taint was decided and stored, before it
                      was set.
                    format: date-time
                    type: string
                  lastReset:
                    description: The machine's last reset time in the proof.
                    format: date-time
                    type: string
                  offSince:
                    description: When the first reading of the proof was answered.
                    format: date-time
                    type: string
                  provider:
                    description: Whose readings proved Off.
                    type: string
                  removedAt:
                    description: When it was first seen to be gone.
                    format: date-time
                    type: string
                  stuckAt:
                    description: When people were first told that something does not
                      leave.
                    format: date-time
                    type: string
                  untaintIntendedAt:
                    description: When its removal was decided and stored.
                    format: date-time
                    type: string
                  withdrawnAt:
                    description: |-
                      When the intent was given up before the taint was seen on the Node. For a minute the
                      patch may arrive yet, and the case keeps its place in the budget.
                    format: date-time
                    type: string
                type: object
              timeline:
                description: 'What happened, oldest first: the first entry and the
                  newest ones.'
                items:
                  description: TimelineEntry is one line of what happened.
                  properties:
                    at:
                      format: date-time
                      type: string
                    exactReason:
                      description: As that of a hold.
                      type: string
                    message:
                      type: string
                    reason:
                      type: string
                    severity:
                      enum:
                      - Info
                      - Warning
                      - Critical
                      type: string
                  required:
                  - at
                  - reason
                  - severity
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-type: atomic
              verdict:
                description: What the evidence says of the machine.
                properties:
                  exactReason:
                    description: 'The reason itself, where an earlier version does
                      not know it: reason is then the nearest that it knows.'
                    type: string
                  kind:
                    enum:
                    - Unverifiable
                    - Running
                    - Rebooting
                    - "Off"
                    - Suspended
                    - Misidentified
                    - Contradicted
                    type: string
                  message:
                    description: Reason in a sentence, with the evidence.
                    type: string
                  provider:
                    description: On whose words it rests.
                    type: string
                  reason:
                    description: Reason in one word; docs/reasons.md explains each.
                    type: string
                  since:
                    description: Since when kind and reason have been so.
                    format: date-time
                    type: string
                required:
                - kind
                type: object
              waitingSince:
                description: Since when the case has waited for a verdict that lasts,
                  while it is not held.
                format: date-time
                type: string
              watchdogs:
                description: 'Of a summary, which has no readings: the providers that
                  were watchdogs.'
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              witnesses:
                description: What each provider has said of the machine.
                items:
                  description: Witness is what one provider has said of the machine.
                  properties:
                    awakeSince:
                      description: Since when the provider has been running without
                        a break, as far as the present leader knows.
                      format: date-time
                      type: string
                    awayAt:
                      description: When the provider last did not answer, or restarted;
                        absent once it has called the machine on since.
                      format: date-time
                      type: string
                    chassisOn:
                      description: 'That has lasted: the chassis says On for ever.'
                      type: boolean
                    chassisOnSince:
                      description: Since when the machine's chassis has said On to
                        the present leader although the machine is certainly off.
                      format: date-time
                      type: string
                    firstOffAt:
                      description: When the first reading after our newest power-off
                        said Off.
                      format: date-time
                      type: string
                    lateRenewal:
                      description: The first renewal of the node's Lease that was
                        seen while the provider called the machine off.
                      format: date-time
                      type: string
                    provider:
                      description: Name of the provider in the configuration.
                      maxLength: 63
                      type: string
                    readings:
                      description: The newest readings, the one that began the streak
                        among them.
                      items:
                        description: Reading is one observation of the machine by
                          one provider.
                        properties:
                          address:
                            type: string
                          answeredAt:
                            format: date-time
                            type: string
                          askedAt:
                            format: date-time
                            type: string
                          awake:
                            description: For how long the provider itself had been
                              running.
                            type: string
                          bootProgress:
                            type: string
                          chassisOn:
                            description: All that disagrees with an Off is a chassis
                              that says On.
                            type: boolean
                          conflict:
                            description: Which second witness disagrees.
                            type: string
                          driver:
                            type: string
                          failure:
                            description: Failure is why a provider could not do what
                              it was asked to.
                            properties:
                              kind:
                                enum:
                                - Unreachable
                                - TimedOut
                                - Untrusted
                                - Unauthorized
                                - Forbidden
                                - Busy
                                - NotFound
                                - Ambiguous
                                - Malformed
                                - WrongMachine
                                - Misconfigured
                                - Failed
                                type: string
                              message:
                                type: string
                              retryAfter:
                                description: How long the provider asked to be left
                                  alone.
                                type: string
                            required:
                            - kind
                            type: object
                          identity:
                            description: 'How that compares with the Node: Unproved,
                              Proved or Mismatch.'
                            enum:
                            - Unproved
                            - Proved
                            - Mismatch
                            type: string
                          identityReason:
                            type: string
                          instanceID:
                            type: string
                          lastReset:
                            format: date-time
                            type: string
                          power:
                            enum:
                            - Unknown
                            - "On"
                            - "Off"
                            - PoweringOn
                            - PoweringOff
                            - Suspended
                            type: string
                          provider:
                            type: string
                          raw:
                            description: The part of the answer that counted.
                            type: string
                          restorePolicy:
                            type: string
                          serial:
                            type: string
                          uuid:
                            description: What the machine says of itself.
                            type: string
                          watchdog:
                            description: What the driver watchdog has read; power
                              is Unknown then.
                            properties:
                              bootID:
                                description: The boot in which the agent last renewed
                                  its Lease.
                                type: string
                              bound:
                                description: For how long that boot can outlive the
                                  agent's last permit to feed.
                                type: string
                              endedBy:
                                description: When the boot had ended at the latest;
                                  absent while that is not proved.
                                format: date-time
                                type: string
                              renewedAt:
                                description: When it did, by the machine's clock.
                                format: date-time
                                type: string
                              silent:
                                description: For how long no renewal was seen.
                                type: string
                              uncovered:
                                description: Why the machine's watchdog proves nothing.
                                type: string
                            type: object
                        required:
                        - askedAt
                        - identity
                        - power
                        - provider
                        type: object
                      maxItems: 32
                      type: array
                      x-kubernetes-list-type: atomic
                    refusals:
                      description: How many readings in a row had their credentials
                        refused.
                      format: int32
                      type: integer
                    streak:
                      description: The unbroken run of Off readings.
                      properties:
                        count:
                          format: int32
                          minimum: 1
                          type: integer
                        countedFrom:
                          description: |-
                            When the first answer to the present leader was complete: the span is measured from there, by
                            one clock.
                          format: date-time
                          type: string
                        first:
                          description: When the first answer was complete.
                          format: date-time
                          type: string
                        last:
                          description: When the newest answer was asked for.
                          format: date-time
                          type: string
                        lastAnswered:
                          description: When the newest answer was complete.
                          format: date-time
                          type: string
                        lastReset:
                          description: The machine's last reset time when the run
                            began.
                          format: date-time
                          type: string
                        leaseRenewedAt:
                          description: The Lease's renewal time when the run began.
                          format: date-time
                          type: string
                        provider:
                          type: string
                      required:
                      - count
                      - first
                      - last
                      - lastAnswered
                      - provider
                      type: object
                    wrongSince:
                      description: |-
                        Since when the provider has called the machine off although it ran; absent once it has called it on
                        again. Until then its word proves nothing.
                      format: date-time
                      type: string
                  required:
                  - provider
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - provider
                x-kubernetes-list-type: map
              workloads:
                description: The workloads that ran on the node, and what became of
                  them, StatefulSets first.
                items:
                  description: WorkloadOutage is what the loss of the node means for
                    one workload, for those who own it. It names no machine.
                  properties:
                    claims:
                      description: How many volumes they claim.
                      format: int32
                      type: integer
                    downSince:
                      description: 'Since when they have not worked: the node fell
                        silent.'
                      format: date-time
                      type: string
                    kind:
                      description: StatefulSet, Deployment, Job, …; Pod for one that
                        nothing runs anew.
                      type: string
                    name:
                      maxLength: 253
                      type: string
                    namespace:
                      maxLength: 63
                      type: string
                    pods:
                      description: Its pods that ran on the node, by name.
                      properties:
                        names:
                          items:
                            type: string
                          maxItems: 32
                          type: array
                          x-kubernetes-list-type: atomic
                        total:
                          format: int32
                          type: integer
                      required:
                      - total
                      type: object
                    ranElsewhere:
                      description: How many more ran on other nodes then.
                      format: int32
                      type: integer
                    releasedAt:
                      description: When the API server had let go of them, so that
                        others could take their place.
                      format: date-time
                      type: string
                    runsOn:
                      description: The nodes on which it runs.
                      properties:
                        names:
                          items:
                            type: string
                          maxItems: 32
                          type: array
                          x-kubernetes-list-type: atomic
                        total:
                          format: int32
                          type: integer
                      required:
                      - total
                      type: object
                    runsSince:
                      description: When as many ran elsewhere, or on the node again.
                      format: date-time
                      type: string
                    stays:
                      description: 'Set when they tolerate the out-of-service taint:
                        they wait for their node.'
                      type: boolean
                    uid:
                      description: The workload's own, where its pods tell it.
                      type: string
                    waitsFor:
                      description: 'What those wait for that do not run yet, in a
                        few words: the scheduler''s, or ours.'
                      maxLength: 512
                      type: string
                  required:
                  - kind
                  - name
                  - namespace
                  - pods
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              workloadsTotal:
                description: 'How many there are: the list keeps the first ones.'
                format: int32
                type: integer
              zippedJournal:
                description: |-
                  What the decisions were made from that said something: policy, case and observation,
                  for nodefence replay. JSON, one decision a line, compressed by gzip. The name puts it
                  at the end of what kubectl describe prints.
                format: byte
                maxLength: 131072
                type: string
            type: object
        required:
        - spec
        type: object
    selectableFields:
    - jsonPath: .status.state
    served: true
    storage: true
    subresources:
      status: {}
