# BMCs that neither redfish nor ipmi can use, by way of the vendors' drivers of
# bmclib. Use redfish or ipmi wherever they work: they see more (whether a machine
# sleeps, when it was last reset) and need fewer requests.
apiVersion: nodefence.io/v1alpha1
kind: Configuration

providers:
- name: blades
  driver: bmc
  # A YAML file with the keys username and password, mode 0600.
  credentials:
    file: /etc/nodefence/blades.yaml
  # Self-signed certificates are pinned, machine by machine, below.
  options:
    # bmclib's drivers to try, in this order. The next one is tried only when one
    # finds that the BMC is not of its kind.
    drivers: [gofish]

groups:
- name: blades
  selector:
    matchLabels: {hardware: blade}
  provider: blades
  mode: Observe
  machine:
    nodes:
      blade-1:
        address: 10.30.0.11
        serial: S7N4X1102
        fingerprint: 3b:0f:6a:91:5d:2c:e8:74:b6:19:aa:40:8f:d3:57:0c:e1:22:9e:65:f8:7b:4d:13:c0:96:38:ab:5e:71:d4:2a
      blade-2:
        address: 10.30.0.12
        serial: S7N4X1103
        fingerprint: 91:d4:07:5b:3e:a8:62:cf:10:bd:f9:84:2d:56:e7:31:0a:c8:7e:93:64:1f:b2:59:d0:47:ee:08:3c:a5:6b:f2
