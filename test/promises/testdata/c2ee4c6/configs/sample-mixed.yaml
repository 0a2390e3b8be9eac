# Several kinds of machines, treated differently, with the budget for power-offs that
# holds for all of them together. A node must be in one group only: nothing is done for one
# that two groups select, and `nodefence check` names both.
apiVersion: nodefence.io/v1alpha1
kind: Configuration

providers:
- name: new-bmcs
  driver: redfish
  credentials:
    secret: {namespace: nodefence, name: new-bmcs}
- name: old-bmcs
  driver: ipmi
  credentials:
    secret: {namespace: nodefence, name: old-bmcs}

groups:
# Databases: get them going again soon, by force if need be.
- name: storage
  selector:
    matchLabels: {pool: storage}
  provider: new-bmcs
  mode: Fence
  machine:
    template: '{{ index .Labels "example.com/rack" }}-{{ .Name }}.bmc.example.com'
    allowedHosts: ["*.bmc.example.com"]
  powerOff:
    after: 90s # of not Ready, at the least, before a hung machine is powered off
    startWithin: 3m # none of these takes longer from a reset until its kubelet speaks
  alerts:
    holdAfter: 10s
    every: 2m

# Stateless workers: a person decides about hung machines. Proved off is enough to
# let the pods go.
- name: workers
  selector:
    matchExpressions:
    - {key: pool, operator: In, values: [web, batch]}
  provider: new-bmcs
  mode: Confirm
  machine:
    annotation: nodefence.io/bmc-address
    # A kubelet may write its own Node's annotations. This list keeps it from
    # having the password sent elsewhere.
    allowedHosts: [10.0.0.0/16]

# Old hardware whose BMCs nobody trusts yet: only report.
- name: attic
  selector:
    matchLabels: {pool: attic}
  provider: old-bmcs
  mode: Observe
  machine:
    nodes:
      attic-1: {address: 10.9.0.1}
      attic-2: {address: 10.9.0.2}
  proof:
    readings: 5
    hold: 2m
    freshness: 30s # these BMCs are slow
    timeout: 20s
    interval: 15s

# For power-offs alone. Machines that are proved off are released without it.
budget:
  # One after the other: a mistake must stay small.
  maxConcurrent: 1
  # With more nodes than this silent, the network or the control plane is the
  # likelier cause, and no machine is powered off.
  maxUnhealthy: 20%
  # Nor for a while after that: the network may go again.
  cooldown: 10m
  # The same within each rack, which has one switch and one feed.
  perDomain:
    label: example.com/rack
    maxUnhealthy: 50%

# Who is told, beside log, Events and metrics: docs/notifications.md
notifications:
- name: alertmanager
  kind: Alertmanager
  url: http://alertmanager.monitoring.svc:9093
- name: oncall
  kind: Shoutrrr
  severity: Critical
  groups: [workers]
  credentials:
    secret: {namespace: nodefence, name: pager} # its key url: pagerduty://…
