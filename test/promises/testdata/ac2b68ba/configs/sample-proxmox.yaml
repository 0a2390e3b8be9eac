# Virtual machines in a Proxmox VE cluster.
apiVersion: nodefence.io/v1alpha1
kind: Configuration

providers:
# nodefence can query any Proxmox host. Configure two, so that it can still read the machines when one of these
# hosts fails.
- name: pve-1
  driver: proxmox
  # A Secret with an API token. username is the token's name, such as nodefence@pve!fence, and password is its
  # secret.
  credentials:
    secret: {namespace: nodefence, name: proxmox}
  # By default, nodefence uses the system root CAs. The cluster's own CA is in /etc/pve/pve-root-ca.pem:
  # tls:
  #   caFile: /etc/nodefence/bmc-ca.pem
- name: pve-2
  driver: proxmox
  credentials:
    secret: {namespace: nodefence, name: proxmox}

groups:
- name: vms
  selector: {} # all nodes, including the control plane
  provider: pve-1
  # Observe only reports. Switch to Confirm once you trust its decisions.
  mode: Observe
  machine:
    # system is the VM ID. A name or UUID works too, but that search can fail while any host is offline. If the nodes'
    # spec.providerID is proxmox://REGION/VMID, replace this list with a template and system: "{{ .ProviderID }}".
    nodes:
      node-1: {address: pve-1.example.com, system: "101"}
      node-2: {address: pve-1.example.com, system: "102"}
      node-3: {address: pve-1.example.com, system: "103"}
  also:
  - provider: pve-2
    machine:
      nodes:
        node-1: {address: pve-2.example.com, system: "101"}
        node-2: {address: pve-2.example.com, system: "102"}
        node-3: {address: pve-2.example.com, system: "103"}
