# The shortest configuration by hand; nodefence init writes a better one from a list of
# your machines. Mode Observe changes nothing: no taint, no power-off. It only decides, and
# tells what it would do.
#
#   1. Write the address of each node's BMC on its Node:
#        kubectl annotate node NODE nodefence.io/bmc-address=10.0.0.11
#   2. Give nodefence an account of the BMCs that may read (no more is needed here):
#        kubectl -n nodefence create secret generic bmc \
#          --from-literal=username=NAME --from-literal=password=PASSWORD
#   3. See what it would see:
#        nodefence check --config observe.yaml
apiVersion: nodefence.io/v1alpha1
kind: Configuration

providers:
- name: bmcs
  driver: redfish # or ipmi
  credentials:
    secret: {namespace: nodefence, name: bmc}
  # Most BMCs have a certificate that nobody signed. To look around this may do;
  # before you go on to Confirm or Fence, replace it by caFile or fingerprint.
  # tls: {insecureSkipVerify: true}

groups:
- name: all
  selector: {} # every node
  provider: bmcs
  mode: Observe
  machine:
    annotation: nodefence.io/bmc-address
    allowedHosts: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, "fc00::/7"]
