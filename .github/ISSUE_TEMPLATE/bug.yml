name: Bug report
description: nodefence made a wrong decision, sent a wrong alert or did not work.
body:
- type: markdown
  attributes:
    value: Report a vulnerability privately instead. Choose **Security**, then **Report a vulnerability**.
- type: textarea
  id: problem
  attributes:
    label: What happened, and what did you expect?
    description: If a node failed, say whether its machine was really off, and how you know.
  validations:
    required: true
- type: input
  id: version
  attributes:
    label: nodefence version
    description: Paste the output of `nodefence version`.
  validations:
    required: true
- type: textarea
  id: environment
  attributes:
    label: Environment
    description: Name the Kubernetes version and distribution, the driver, the mode and the storage system.
- type: textarea
  id: evidence
  attributes:
    label: Evidence
    description: >-
      Before you delete the case or restart the pods, collect the output that the
      [runbook](https://github.com/nodefence/nodefence/blob/main/docs/runbook.md#report-a-bug) lists.
      It names nodes, pods, addresses and users, so review it before you attach it.
