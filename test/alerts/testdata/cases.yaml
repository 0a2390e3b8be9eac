# Unit tests of the alerts about cases, for: promtool test rules
# There are two replicas, and pod a is the leader.
rule_files: [../../../config/alerts/nodefence.rules]
evaluation_interval: 1m
tests:
- name: a provider was wrong
  interval: 1m
  input_series:
  - {series: 'nodefence_cases{state="Distrusted",pod="a"}', values: '0 0 1x3 0x3'}
  - {series: 'nodefence_cases{state="Distrusted",pod="b"}', values: '0x8'}
  alert_rule_test:
  - {eval_time: 1m, alertname: NodefenceContradiction, exp_alerts: []}
  - eval_time: 2m
    alertname: NodefenceContradiction
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "Possible split brain: a machine reported as off was still running"
        description: "Workloads of 1 node(s) may have run twice. If they could still be running twice, power the machine off. Then check their data. Run: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecontradiction
  - {eval_time: 7m, alertname: NodefenceContradiction, exp_alerts: []}

- name: the forced detach approaches, and the machine is proved off in time
  interval: 1m
  input_series:
  - {series: 'nodefence_next_detach_timestamp_seconds{pod="a"}', values: '_ _ 660x5 stale'}
  alert_rule_test:
  - {eval_time: 6m, alertname: NodefenceDetachNear, exp_alerts: []}
  - eval_time: 7m
    alertname: NodefenceDetachNear
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "Volume is about to be detached from a node that may still be running"
        description: "Kubernetes force-detaches it in 4m 0s (overdue if negative). Two machines could write to it. Power the machine off. To find it, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencedetachnear
  - {eval_time: 8m, alertname: NodefenceDetachNear, exp_alerts: []}

- name: a newly started controller reports a detached volume, and other reasons do not count
  interval: 1m
  input_series:
  - {series: 'nodefence_alerts_total{reason="DetachedUnproved",severity="Critical",pod="a"}', values: '_x4 1x70'}
  - {series: 'nodefence_alerts_total{reason="Storm",severity="Critical",pod="a"}', values: '_ 1+1x70'}
  alert_rule_test:
  - {eval_time: 3m, alertname: NodefenceDetachedUnproved, exp_alerts: []}
  - eval_time: 4m
    alertname: NodefenceDetachedUnproved
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "Volume was detached from a node that may still have been running"
        description: "Kubernetes force-detached it, so two machines may have written to it. Make sure that the node's machine is off, then check the data. To find it: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencedetachedunproved
  - eval_time: 60m
    alertname: NodefenceDetachedUnproved
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "Volume was detached from a node that may still have been running"
        description: "Kubernetes force-detached it, so two machines may have written to it. Make sure that the node's machine is off, then check the data. To find it: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencedetachedunproved
  - {eval_time: 70m, alertname: NodefenceDetachedUnproved, exp_alerts: []}

- name: a volume was detached for the second time
  interval: 1m
  input_series:
  - {series: 'nodefence_alerts_total{reason="DetachedUnproved",severity="Critical",pod="a"}', values: '1x70 2x70'}
  alert_rule_test:
  - {eval_time: 70m, alertname: NodefenceDetachedUnproved, exp_alerts: []}
  - eval_time: 72m
    alertname: NodefenceDetachedUnproved
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "Volume was detached from a node that may still have been running"
        description: "Kubernetes force-detached it, so two machines may have written to it. Make sure that the node's machine is off, then check the data. To find it: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencedetachedunproved
  - {eval_time: 135m, alertname: NodefenceDetachedUnproved, exp_alerts: []}

- name: each held case alerts once, at its own severity
  interval: 1m
  input_series:
  - {series: 'nodefence_held_cases{reason="WordDoubted",severity="Critical",pod="a"}', values: '0 1x40'}
  - {series: 'nodefence_held_cases{reason="Contradiction",severity="Critical",pod="a"}', values: '0 1x40'}
  - {series: 'nodefence_held_cases{reason="Unreachable",severity="Warning",pod="a"}', values: '0 2x40'}
  - {series: 'nodefence_held_cases{reason="Paused",severity="Warning",pod="a"}', values: '0 1x40'}
  - {series: 'nodefence_held_cases{reason="ObserveOnly",severity="Info",pod="a"}', values: '0 3x40'}
  - {series: 'nodefence_held_cases{reason="Storm",severity="Info",pod="a"}', values: '0 9x40'}
  alert_rule_test:
  - {eval_time: 0m, alertname: NodefenceCaseHeld, exp_alerts: []}
  - eval_time: 1m
    alertname: NodefenceCaseHeld
    exp_alerts:
    - exp_labels: {severity: critical, reason: WordDoubted}
      exp_annotations:
        summary: "Possible split brain: WordDoubted"
        description: "1 machine(s) may still be running workloads that failed over. Unless you know that they have been off since, power them off now. Run: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseheld
  - eval_time: 2m
    alertname: NodefenceCaseHeld
    exp_alerts:
    - exp_labels: {severity: critical, reason: WordDoubted}
      exp_annotations:
        summary: "Possible split brain: WordDoubted"
        description: "1 machine(s) may still be running workloads that failed over. Unless you know that they have been off since, power them off now. Run: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseheld
    - exp_labels: {severity: warning, reason: Unreachable}
      exp_annotations:
        summary: "An unresponsive node needs your action: Unreachable"
        description: "nodefence is blocked on 2 node(s). Workloads that are still on them cannot fail over. For the node names, the cause and the fix, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseheld
  - eval_time: 6m
    alertname: NodefenceCaseHeld
    exp_alerts:
    - exp_labels: {severity: critical, reason: WordDoubted}
      exp_annotations:
        summary: "Possible split brain: WordDoubted"
        description: "1 machine(s) may still be running workloads that failed over. Unless you know that they have been off since, power them off now. Run: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseheld
    - exp_labels: {severity: warning, reason: Unreachable}
      exp_annotations:
        summary: "An unresponsive node needs your action: Unreachable"
        description: "nodefence is blocked on 2 node(s). Workloads that are still on them cannot fail over. For the node names, the cause and the fix, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseheld
    - exp_labels: {severity: info, reason: ObserveOnly}
      exp_annotations:
        summary: "An unresponsive node is not being fenced: ObserveOnly"
        description: "nodefence is deliberately not acting on 3 node(s), so workloads on them do not fail over. This is usually expected. For details, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseheld

- name: a BMC that recovers quickly causes no alert
  interval: 1m
  input_series:
  - {series: 'nodefence_held_cases{reason="Unreachable",severity="Warning",pod="a"}', values: '0 1 stale'}
  alert_rule_test:
  - {eval_time: 1m, alertname: NodefenceCaseHeld, exp_alerts: []}
  - {eval_time: 3m, alertname: NodefenceCaseHeld, exp_alerts: []}

- name: a paused node is unresponsive for a long time
  interval: 1m
  input_series:
  - {series: 'nodefence_oldest_hold_timestamp_seconds{reason="Paused",severity="Warning",pod="a"}', values: '60x40'}
  - {series: 'nodefence_oldest_hold_timestamp_seconds{reason="Unreachable",severity="Warning",pod="a"}', values: '0x40'}
  alert_rule_test:
  - {eval_time: 31m, alertname: NodefenceCaseWaits, exp_alerts: []}
  - eval_time: 32m
    alertname: NodefenceCaseWaits
    exp_alerts:
    - exp_labels: {severity: warning, reason: Paused}
      exp_annotations:
        summary: "Fencing has been blocked for over 30 minutes: Paused"
        description: "An unresponsive node's workloads have waited 31m 0s to fail over. Check whether the block is still intended. For details, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecasewaits

- name: a node is fenced and comes back
  interval: 1m
  input_series:
  - {series: 'nodefence_cases{state="Suspected",pod="a"}', values: '0 1 0x9'}
  - {series: 'nodefence_cases{state="Tainted",pod="a"}', values: '0 0 1x3 0x5'}
  - {series: 'nodefence_cases{state="Recovering",pod="a"}', values: '0x5 1 0 0'}
  - {series: 'nodefence_cases{state="Tainted",pod="b"}', values: '0x9'}
  alert_rule_test:
  - {eval_time: 1m, alertname: NodefenceNodeFenced, exp_alerts: []}
  - eval_time: 2m
    alertname: NodefenceNodeFenced
    exp_alerts:
    - exp_labels: {severity: info}
      exp_annotations:
        summary: "1 node(s) fenced and marked out of service"
        description: "Their workloads fail over. Each machine is proved off, confirmed off, or only cut off from its storage. Repair them during working hours. Run: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencenodefenced
  - eval_time: 6m
    alertname: NodefenceNodeFenced
    exp_alerts:
    - exp_labels: {severity: info}
      exp_annotations:
        summary: "1 node(s) fenced and marked out of service"
        description: "Their workloads fail over. Each machine is proved off, confirmed off, or only cut off from its storage. Repair them during working hours. Run: kubectl get fencingcases"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencenodefenced
  - {eval_time: 7m, alertname: NodefenceNodeFenced, exp_alerts: []}

- name: a user edits a case, and then deletes it
  interval: 1m
  input_series:
  - {series: 'nodefence_unusable_cases{pod="a"}', values: '0 1 1 0'}
  - {series: 'nodefence_unusable_cases{pod="b"}', values: '0x4'}
  alert_rule_test:
  - {eval_time: 0m, alertname: NodefenceCaseUnusable, exp_alerts: []}
  - eval_time: 1m
    alertname: NodefenceCaseUnusable
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "A FencingCase is invalid and blocks fencing of its node"
        description: "nodefence will not fence 1 node(s) until you delete their invalid FencingCases. To find the cases, run: kubectl events -n default --types=Warning"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecaseunusable
  - {eval_time: 3m, alertname: NodefenceCaseUnusable, exp_alerts: []}

- name: workloads stay blocked after a failover, and then start
  interval: 1m
  input_series:
  - {series: 'nodefence_stuck_workloads{pod="a"}', values: '0 0 2x3 0x3'}
  - {series: 'nodefence_stuck_workloads{pod="b"}', values: '0x8'}
  alert_rule_test:
  - {eval_time: 1m, alertname: NodefenceWorkloadsStuck, exp_alerts: []}
  - eval_time: 2m
    alertname: NodefenceWorkloadsStuck
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "Workloads or volumes have not recovered from a node failure"
        description: "2 are still blocked after 5 minutes, and stay down or degraded until you act. For the errors, run: kubectl get events -n default --field-selector reason=WorkloadsStuck"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefenceworkloadsstuck
  - {eval_time: 7m, alertname: NodefenceWorkloadsStuck, exp_alerts: []}
