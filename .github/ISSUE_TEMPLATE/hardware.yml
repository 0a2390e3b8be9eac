name: Hardware report
description: Report a test on your servers, hypervisor or cloud, whether or not nodefence worked.
body:
- type: input
  id: model
  attributes:
    label: Server model or platform
  validations:
    required: true
- type: input
  id: firmware
  attributes:
    label: BMC firmware or platform version
  validations:
    required: true
- type: input
  id: version
  attributes:
    label: nodefence version and driver
    description: Paste the output of `nodefence version`, and name the driver, such as `redfish`.
  validations:
    required: true
- type: textarea
  id: result
  attributes:
    label: What did you run, and was the result correct?
    description: >-
      Paste the output of `nodefence check`, `rehearse` or `drill`, and say whether the machine was really on or off.
      For a failover, also name the fault, the storage system and the Kubernetes version.
      Remove any addresses and names that you do not want to publish.
  validations:
    required: true
- type: textarea
  id: capture
  attributes:
    label: Capture
    description: >-
      For a Redfish or IPMI BMC, review and attach the file from
      [`nodefence capture`](https://github.com/nodefence/nodefence/blob/main/CONTRIBUTING.md#report-a-bmc-that-is-read-incorrectly).
