# Unit tests of the alerts about nodefence itself, for: promtool test rules
# There are two replicas, and pod a is the leader.
rule_files: [../../../config/alerts/nodefence.rules]
evaluation_interval: 1m
tests:
- name: one replica stops, then the other
  interval: 1m
  input_series:
  - {series: 'nodefence_build_info{version="v1",commit="c",go_version="go",pod="a"}', values: '1x3 stale'}
  - {series: 'nodefence_build_info{version="v1",commit="c",go_version="go",pod="b"}', values: '1x10 stale'}
  alert_rule_test:
  - {eval_time: 6m, alertname: NodefenceAbsent, exp_alerts: []}
  - {eval_time: 15m, alertname: NodefenceAbsent, exp_alerts: []}
  - eval_time: 16m
    alertname: NodefenceAbsent
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "nodefence is down, or Prometheus cannot scrape it"
        description: "No metrics for 5 minutes. If nodefence is down, failed nodes are not fenced and their workloads stay stuck. Check its pods: kubectl -n nodefence get pods"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefenceabsent

- name: the standby takes over in time, and later fails to
  interval: 1m
  input_series:
  - {series: 'nodefence_leading{pod="a"}', values: '1 1 0x20'}
  - {series: 'nodefence_leading{pod="b"}', values: '0x3 1x3 0x20'}
  alert_rule_test:
  - {eval_time: 3m, alertname: NodefenceNoLeader, exp_alerts: []}
  - {eval_time: 6m, alertname: NodefenceNoLeader, exp_alerts: []}
  - {eval_time: 8m, alertname: NodefenceNoLeader, exp_alerts: []}
  - eval_time: 10m
    alertname: NodefenceNoLeader
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "nodefence has had no leader for 2 minutes"
        description: "Failed nodes are not fenced, so their workloads stay stuck. Check its API server access: kubectl -n nodefence logs --ignore-errors --tail=100 -l app.kubernetes.io/name=nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencenoleader

- name: the leader loses a permission, and gets it back
  interval: 1m
  input_series:
  - {series: 'nodefence_impaired{pod="a"}', values: '0 1 1 0 0 0'}
  - {series: 'nodefence_impaired{pod="b"}', values: '0x5'}
  alert_rule_test:
  - {eval_time: 0m, alertname: NodefenceImpaired, exp_alerts: []}
  - eval_time: 1m
    alertname: NodefenceImpaired
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "nodefence is running, but cannot do its work"
        description: "The leader cannot watch the cluster or store a case, so failed nodes may not be fenced. For the cause, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefenceimpaired
  - {eval_time: 5m, alertname: NodefenceImpaired, exp_alerts: []}

- name: a policy denies taints for an hour, and the leader changes meanwhile
  interval: 1m
  input_series:
  - {series: 'nodefence_taint_denied{pod="a"}', values: '0 1x8 0x55'}
  - {series: 'nodefence_leading{pod="a"}', values: '1x9 0x55'}
  - {series: 'nodefence_taint_denied{pod="b"}', values: '0x11 1x48 0x4'}
  - {series: 'nodefence_leading{pod="b"}', values: '0x10 1x54'}
  alert_rule_test:
  - {eval_time: 0m, alertname: NodefenceTaintDenied, exp_alerts: []}
  - eval_time: 1m
    alertname: NodefenceTaintDenied
    exp_alerts: &denied
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "The cluster denies nodefence's taints"
        description: "Failed nodes probably cannot fail over. Exempt nodefence's ServiceAccount from the admission policy. For the denial, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencetaintdenied
  - {eval_time: 11m, alertname: NodefenceTaintDenied, exp_alerts: *denied}
  - {eval_time: 60m, alertname: NodefenceTaintDenied, exp_alerts: *denied}
  - {eval_time: 61m, alertname: NodefenceTaintDenied, exp_alerts: []}

- name: a switch fails
  interval: 1m
  input_series:
  - {series: 'nodefence_storm{pod="a"}', values: '0 1 1 0'}
  - {series: 'nodefence_storm{pod="b"}', values: '0x4'}
  alert_rule_test:
  - {eval_time: 0m, alertname: NodefenceStorm, exp_alerts: []}
  - eval_time: 1m
    alertname: NodefenceStorm
    exp_alerts:
    - exp_labels: {severity: critical}
      exp_annotations:
        summary: "Many nodes are unresponsive at the same time"
        description: "Their workloads may be down. nodefence has suspended power-offs. Check the network, power and control plane first. Run: kubectl events -n default --for namespace/nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencestorm
  - {eval_time: 3m, alertname: NodefenceStorm, exp_alerts: []}

- name: one channel fails for a while, and the other fails once
  interval: 1m
  input_series:
  - {series: 'nodefence_notifications_failed_total{channel="pager",pod="a"}', values: '0x10 1+1x10 11x40'}
  - {series: 'nodefence_notifications_failed_total{channel="mail",pod="a"}', values: '0x10 1x60'}
  alert_rule_test:
  - {eval_time: 12m, alertname: NodefenceNotificationsFailing, exp_alerts: []}
  - eval_time: 15m
    alertname: NodefenceNotificationsFailing
    exp_alerts:
    - exp_labels: {severity: warning, channel: pager}
      exp_annotations:
        summary: "nodefence notifications to channel pager are failing"
        description: "Fencing continues, but you may miss its alerts. Check the channel's URL, credentials and network access. For the error and any open cases, run: nodefence status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencenotificationsfailing
  - {eval_time: 40m, alertname: NodefenceNotificationsFailing, exp_alerts: []}

- name: a change is refused, and corrected
  interval: 1m
  input_series:
  - {series: 'nodefence_configuration_last_reload_successful{pod="a"}', values: '1 0 0 1'}
  - {series: 'nodefence_configuration_last_reload_successful{pod="b"}', values: '1 1 0 1'}
  alert_rule_test:
  - {eval_time: 0m, alertname: NodefenceConfigurationRefused, exp_alerts: []}
  - eval_time: 1m
    alertname: NodefenceConfigurationRefused
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "nodefence rejected an invalid configuration change"
        description: "The old configuration is still in use, but a restarted pod will fail to start. Fix its ConfigMap. For the error, run: kubectl events -n default --for namespace/nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefenceconfigurationrefused
  - {eval_time: 3m, alertname: NodefenceConfigurationRefused, exp_alerts: []}

- name: a few calls fail, then all
  interval: 1m
  input_series:
  - {series: 'nodefence_turn_errors_total{pod="a"}', values: '0+1x20 20+6x20'}
  alert_rule_test:
  - {eval_time: 20m, alertname: NodefenceTurnsFailing, exp_alerts: []}
  - eval_time: 40m
    alertname: NodefenceTurnsFailing
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "nodefence's requests to the API server are failing"
        description: "60 errors in 10 minutes can stall fencing. Check the API server, then: kubectl -n nodefence logs --ignore-errors --tail=100 -l app.kubernetes.io/name=nodefence"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefenceturnsfailing
