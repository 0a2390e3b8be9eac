# Made from nodefence.rules; write it anew with: go test ./test/alerts -run PrometheusRule -update
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
  annotations: {nodefence.io/needed-for: monitoring.coreos.com}
spec:
  groups:
  - name: nodefence.cases
    rules:
    # A provider or a person was wrong about a machine (S11).
    - alert: NodefenceContradiction
      expr: max(nodefence_cases{state="Distrusted"}) > 0
      labels: {severity: critical}
      annotations:
        summary: "A machine that was called off was running"
        description: "{{ $value }} node(s): workloads may have run twice. Check their data. kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecontradiction
    # Kubernetes waits 6 minutes from the moment that nothing needs a volume (S16).
    - alert: NodefenceDetachNear
      expr: min(nodefence_next_detach_timestamp_seconds) - time() < 300
      labels: {severity: critical}
      annotations:
        summary: "Kubernetes will detach a volume without proof"
        description: "In {{ $value | humanizeDuration }}, whatever its machine does. Power the machine off by hand now. kubectl get fencingcases -o wide"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencedetachnear
    # The second half is for a controller that finds it in its first minute: a counter
    # that begins with 1 has no increase.
    - alert: NodefenceDetachedUnproved
      expr: |
        sum(increase(nodefence_alerts_total{reason="DetachedUnproved"}[1h])) > 0
        or
        sum(nodefence_alerts_total{reason="DetachedUnproved"} unless nodefence_alerts_total{reason="DetachedUnproved"} offset 1h) > 0
      labels: {severity: critical}
      annotations:
        summary: "Kubernetes has detached a volume without proof"
        description: "If the machine ran, two may have written to the volume. Make sure that it is off, then check the data. kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencedetachedunproved
    - alert: NodefenceCaseHeld
      expr: max by (reason) (nodefence_held_cases{severity="Critical", reason!="Contradiction"}) > 0
      labels: {severity: critical}
      annotations:
        summary: "Look at a machine now: {{ $labels.reason }}"
        description: "{{ $value }} case(s): workloads may run twice. kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecaseheld
    # What people have asked for, and the queue, are NodefenceCaseWaits.
    - alert: NodefenceCaseHeld
      expr: max by (reason) (nodefence_held_cases{severity="Warning", reason!~"Budget|Cordoned|ClaimedByAnother|Paused"}) > 0
      for: 1m
      labels: {severity: warning}
      annotations:
        summary: "A silent node needs a person: {{ $labels.reason }}"
        description: "{{ $value }} case(s) cannot go on, and the workloads stay where they are. kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecaseheld
    # Nothing is wrong with these, or one alert speaks for many silent nodes (Storm). In mode
    # Observe they say what would have been done.
    - alert: NodefenceCaseHeld
      expr: max by (reason) (nodefence_held_cases{severity="Info", reason!="Storm"}) > 0
      for: 5m
      labels: {severity: info}
      annotations:
        summary: "A silent node is left as it is: {{ $labels.reason }}"
        description: "{{ $value }} case(s). kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecaseheld
    - alert: NodefenceCaseWaits
      expr: time() - min by (reason) (nodefence_oldest_hold_timestamp_seconds{reason=~"Budget|Cordoned|ClaimedByAnother|Paused"}) > 1800
      labels: {severity: warning}
      annotations:
        summary: "A silent node is left alone for long: {{ $labels.reason }}"
        description: "For {{ $value | humanizeDuration }} so far. Is that still meant? kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecasewaits
    - alert: NodefenceNodeFenced
      expr: sum(nodefence_cases{state=~"Tainted|Recovering|Untainting"}) > 0
      labels: {severity: warning}
      annotations:
        summary: "{{ $value }} node(s) fenced"
        description: "Their machines were proved off, and their workloads move. Repair the machines by day. kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencenodefenced
    - alert: NodefenceCaseUnusable
      expr: max(nodefence_unusable_cases) > 0
      labels: {severity: warning}
      annotations:
        summary: "A FencingCase cannot be read"
        description: "Nothing is done about {{ $value }} node(s) until their cases are deleted. kubectl events -n default --types=Warning"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecaseunusable
  - name: nodefence.controller
    rules:
    - alert: NodefenceAbsent
      expr: absent(nodefence_build_info)
      for: 5m
      labels: {severity: critical}
      annotations:
        summary: "No nodefence runs"
        description: "Dead nodes are not fenced; or Prometheus cannot read the metrics. kubectl -n nodefence get pods"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefenceabsent
    # A new leader takes half a minute.
    - alert: NodefenceNoLeader
      expr: max(nodefence_leading) == 0
      for: 2m
      labels: {severity: critical}
      annotations:
        summary: "No nodefence leads"
        description: "Dead nodes are not fenced. kubectl -n nodefence logs -l app.kubernetes.io/name=nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencenoleader
    - alert: NodefenceStorm
      expr: max(nodefence_storm) == 1
      labels: {severity: critical}
      annotations:
        summary: "Many nodes are silent at once"
        description: "No machine is powered off. Look at the network and the control plane first. kubectl events -n default --for namespace/nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencestorm
    # Each is tried again: a failure or two are no news.
    - alert: NodefenceNotificationsFailing
      expr: sum by (channel) (increase(nodefence_notifications_failed_total[15m])) >= 3
      labels: {severity: warning}
      annotations:
        summary: "Messages do not reach {{ $labels.channel }}"
        description: "People may not learn what nodefence does. kubectl -n nodefence logs -l app.kubernetes.io/name=nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencenotificationsfailing
    - alert: NodefenceConfigurationRefused
      expr: min(nodefence_configuration_last_reload_successful) == 0
      labels: {severity: warning}
      annotations:
        summary: "A changed configuration was refused"
        description: "The former one is in force, and a pod that restarts will not start. kubectl events -n default --for namespace/nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefenceconfigurationrefused
    - alert: NodefenceTurnsFailing
      expr: sum(increase(nodefence_turn_errors_total[10m])) > 20
      labels: {severity: warning}
      annotations:
        summary: "nodefence's calls to the API server fail"
        description: "{{ $value | humanize }} times in 10 minutes: cases may stand still. kubectl -n nodefence logs -l app.kubernetes.io/name=nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefenceturnsfailing
  - name: nodefence.machines
    rules:
    # A machine is asked again after a minute before it counts for long.
    - alert: NodefenceNotFenceable
      expr: sum by (reason) (nodefence_unfenceable_machines) > 0
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: "{{ $value }} machine(s) could not be fenced: {{ $labels.reason }}"
        description: "If their nodes fail now, their workloads stay stuck. kubectl get fencingmachines"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencenotfenceable
    - alert: NodefenceCertificateExpires
      expr: sum(nodefence_machine_warnings{reason="CertificateExpires"}) > 0
      for: 1h
      labels: {severity: warning}
      annotations:
        summary: "Certificates of {{ $value }} machine(s) expire soon"
        description: "From then on the machines cannot be fenced. kubectl get fencingmachines -o wide"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefencecertificateexpires
    # None of its machines has told its power state in the time of two surveys. Of single
    # machines NodefenceNotFenceable tells.
    - alert: NodefenceProviderFailing
      expr: |
        sum by (provider) (increase(nodefence_readings_total{outcome!~"On|Off|PoweringOn|PoweringOff|Suspended|Armed|Ended|Uncovered"}[35m])) > 0
        unless
        sum by (provider) (increase(nodefence_readings_total{outcome=~"On|Off|PoweringOn|PoweringOff|Suspended|Armed|Ended|Uncovered"}[35m])) > 0
      for: 5m
      labels: {severity: warning}
      annotations:
        summary: "Provider {{ $labels.provider }} answers for no machine"
        description: "None of its machines could be fenced. nodefence check --config FILE"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/operations.md#nodefenceproviderfailing
