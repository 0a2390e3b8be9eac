# Unit tests of the alerts about the machines of healthy nodes, for: promtool test rules
# There are two replicas, and pod a is the leader.
rule_files: [../../../config/alerts/nodefence.rules]
evaluation_interval: 1m
tests:
- name: the BMC network fails in two zones, and one BMC is briefly unreachable
  interval: 1m
  input_series:
  - {series: 'nodefence_unfenceable_machines{group="workers",domain="zone-1",reason="Unreachable",pod="a"}', values: '_x5 2x30'}
  - {series: 'nodefence_unfenceable_machines{group="workers",domain="zone-2",reason="Unreachable",pod="a"}', values: '_x5 3x30'}
  - {series: 'nodefence_unfenceable_machines{group="workers",domain="zone-2",reason="ProviderBusy",pod="a"}', values: '_x5 1x10 stale'}
  - {series: 'nodefence_fenceable_machines{group="workers",domain="zone-1",pod="a"}', values: '9x40'}
  alert_rule_test:
  - {eval_time: 19m, alertname: NodefenceNotFenceable, exp_alerts: []}
  - eval_time: 21m
    alertname: NodefenceNotFenceable
    exp_alerts:
    - exp_labels: {severity: warning, reason: Unreachable}
      exp_annotations:
        summary: "5 healthy node(s) cannot be fenced: Unreachable"
        description: "Nothing is down yet. If these nodes fail, their workloads will not fail over automatically. Fix the cause shown by: kubectl get fencingmachines -o wide"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencenotfenceable

- name: certificates expire soon
  interval: 1m
  input_series:
  - {series: 'nodefence_machine_warnings{group="workers",domain="",reason="CertificateExpires",pod="a"}', values: '0x5 4x100'}
  alert_rule_test:
  - {eval_time: 60m, alertname: NodefenceCertificateExpires, exp_alerts: []}
  - eval_time: 66m
    alertname: NodefenceCertificateExpires
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "BMC or provider certificates of 4 node(s) expire soon"
        description: "Once they expire, nodefence cannot fence these nodes if they fail. Renew the certificates. For the dates, run: kubectl get fencingmachines -o wide"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencecertificateexpires

- name: a fallback watchdog does not cover a machine, and the leader changes
  interval: 5m
  input_series:
  - {series: 'nodefence_machine_warnings{group="workers",domain="",reason="NotCovered",pod="a"}', values: '1x100 stale'}
  - {series: 'nodefence_machine_warnings{group="workers",domain="",reason="NotCovered",pod="b"}', values: '_x102 1x200'}
  alert_rule_test:
  - {eval_time: 23h, alertname: NodefenceWatchdogNotCovering, exp_alerts: []}
  - eval_time: 24h5m
    alertname: NodefenceWatchdogNotCovering
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: "Some machines have had no fallback watchdog for a day"
        description: "nodefence can fence these nodes only while their BMCs respond. For the cause, run: nodefence watchdog status"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefencewatchdognotcovering

- name: one provider's account is locked, and the other provider has one unreachable machine
  interval: 1m
  input_series:
  - {series: 'nodefence_readings_total{provider="bmcs",outcome="On",pod="a"}', values: '0+1x30 30x90'}
  - {series: 'nodefence_readings_total{provider="bmcs",outcome="Unauthorized",pod="a"}', values: '0x30 0+1x90'}
  - {series: 'nodefence_readings_total{provider="cloud",outcome="On",pod="a"}', values: '0+1x120'}
  - {series: 'nodefence_readings_total{provider="cloud",outcome="NotFound",pod="a"}', values: '0+9x120'}
  alert_rule_test:
  - {eval_time: 60m, alertname: NodefenceProviderFailing, exp_alerts: []}
  - eval_time: 75m
    alertname: NodefenceProviderFailing
    exp_alerts:
    - exp_labels: {severity: warning, provider: bmcs}
      exp_annotations:
        summary: "nodefence gets no power state from provider bmcs"
        description: "All readings failed for 35 minutes, so this provider cannot fence its nodes. Check its credentials and network access. Run: kubectl get fencingmachines -o wide"
        runbook_url: https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#nodefenceproviderfailing

- name: a provider that is not queried is not reported as failing
  interval: 1m
  input_series:
  - {series: 'nodefence_readings_total{provider="bmcs",outcome="Unauthorized",pod="a"}', values: '7x120'}
  alert_rule_test:
  - {eval_time: 75m, alertname: NodefenceProviderFailing, exp_alerts: []}

- name: a provider that fails from the start is reported after 35 minutes
  interval: 1m
  input_series:
  - {series: 'nodefence_readings_total{provider="bmcs",outcome="Unauthorized",pod="a"}', values: '1+1x60'}
  alert_rule_test:
  - {eval_time: 34m, alertname: NodefenceProviderFailing, exp_alerts: []}
  promql_expr_test:
  - expr: count(ALERTS{alertname="NodefenceProviderFailing", alertstate="firing"})
    eval_time: 36m
    exp_samples: [{labels: '{}', value: 1}]
