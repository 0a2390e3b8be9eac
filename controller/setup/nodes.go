package setup

import (
	"strings"

	"github.com/nodefence/nodefence/config"
)

// Node is what the cluster tells of one Node.
type Node struct {
	config.NodeView
	// Serial is the serial number of its machine, where an object of the cluster has it.
	Serial string
	// Namespace is that of the objects by which Cluster API manages its machine.
	Namespace string
}

// managed is a kind of machines that a provider ID names.
type providerKind struct {
	scheme, driver string
	// template is the address of the machines.
	template string
	// secret is the name of the Secret that the driver needs; without one it finds its credentials by itself.
	secret string
	// options are those of the provider.
	options string
	// unknown: an address in template or options is an example, which a person has to replace.
	unknown bool
}

// kubeconfigSecret is the name of the one Secret that holds no account.
const kubeconfigSecret = "infra-cluster"

const byProviderID = "{{ .ProviderID }}"

// kinds are those of the providers' pages. A BMC that was read comes first for all of them.
var kinds = []providerKind{
	{scheme: "aws://", driver: "aws", template: byProviderID},
	{scheme: "azure://", driver: "azure", template: byProviderID},
	{scheme: "gce://", driver: "gcp", template: byProviderID},
	{scheme: "hcloud://", driver: "hetzner", template: byProviderID, secret: "hetzner"},
	{scheme: "openstack://", driver: "openstack", template: byProviderID, secret: "openstack", options: "{authURL: https://keystone.example.com:5000/v3}", unknown: true},
	{scheme: "vsphere://", driver: "vsphere", template: "vcenter.example.com", secret: "vcenter", unknown: true},
	{scheme: "proxmox://", driver: "proxmox", template: "pve-1.example.com", secret: "proxmox", unknown: true},
	{scheme: "nutanix://", driver: "nutanix", template: "prism.example.com", secret: "prism", unknown: true},
	{scheme: "kubevirt://", driver: "kubevirt", template: "NAMESPACE/{{ .Name }}", secret: kubeconfigSecret},
	{scheme: "metal3://", driver: "metal3", template: byProviderID},
	{scheme: "baremetalhost://", driver: "metal3", template: byProviderID, options: "{operatorLease: openshift-machine-api/baremetal-operator}"},
	{scheme: "tinkerbell://", driver: "tinkerbell", template: byProviderID},
}

// kindOf gives the kind of a Node's machine by its provider ID.
func kindOf(n Node) (providerKind, bool) {
	for _, k := range kinds {
		if strings.HasPrefix(n.ProviderID, k.scheme) {
			return k, true
		}
	}
	return providerKind{}, false
}

// machineless tells why a Node has no machine that could be fenced.
func machineless(n Node) string {
	switch {
	case n.Labels["type"] == "virtual-kubelet":
		return "it is a virtual node, without a machine of its own"
	case n.Labels["eks.amazonaws.com/compute-type"] == "fargate":
		return "it runs on Fargate, without an instance of its own"
	}
	return ""
}

// sameName tells whether two names are one host's: in any case, and where only one has a domain.
func sameName(a, b string) bool {
	a = strings.ToLower(strings.TrimSuffix(a, "."))
	b = strings.ToLower(strings.TrimSuffix(b, "."))
	shortA, _, longA := strings.Cut(a, ".")
	shortB, _, longB := strings.Cut(b, ".")
	return a != "" && (a == b || shortA == shortB && longA != longB)
}
