package setup

import (
	"strings"

	"github.com/nodefence/nodefence/config"
)

// Node is a Node as the cluster describes it.
type Node struct {
	config.NodeView
	// Serial is the machine's serial number, if an object in the cluster has it.
	Serial string
	// Namespace holds the Cluster API objects that manage the machine.
	Namespace string
}

// providerKind describes how to reach machines whose provider ID has a given scheme.
type providerKind struct {
	scheme, driver string
	// template is the address of the machines.
	template string
	// secret names the driver's Secret. If it is empty, the driver finds its own credentials.
	secret  string
	options string
	// hasPlaceholder is set if template or options has an example address that the operator must replace.
	hasPlaceholder bool
}

// kubeconfigSecret names the only Secret that holds no account.
const kubeconfigSecret = "infra-cluster"

const byProviderID = "{{ .ProviderID }}"

// kinds follow the drivers' documentation. A BMC that was read takes precedence over all of them.
var kinds = []providerKind{
	{scheme: "aws://", driver: "aws", template: byProviderID},
	{scheme: "azure://", driver: "azure", template: byProviderID},
	{scheme: "gce://", driver: "gcp", template: byProviderID},
	{scheme: "hcloud://", driver: "hetzner", template: byProviderID, secret: "hetzner"},
	{scheme: "openstack://", driver: "openstack", template: byProviderID, secret: "openstack", options: "{authURL: https://keystone.example.com:5000/v3}", hasPlaceholder: true},
	{scheme: "vsphere://", driver: "vsphere", template: "vcenter.example.com", secret: "vcenter", hasPlaceholder: true},
	{scheme: "proxmox://", driver: "proxmox", template: "pve-1.example.com", secret: "proxmox", hasPlaceholder: true},
	{scheme: "nutanix://", driver: "nutanix", template: "prism.example.com", secret: "prism", hasPlaceholder: true},
	{scheme: "kubevirt://", driver: "kubevirt", template: "NAMESPACE/{{ .Name }}", secret: kubeconfigSecret},
	{scheme: "harvester://", driver: "kubevirt", template: "default/{{ .Name }}", secret: kubeconfigSecret, hasPlaceholder: true},
	{scheme: "metal3://", driver: "metal3", template: byProviderID},
	{scheme: "baremetalhost://", driver: "metal3", template: byProviderID, options: "{operatorLease: openshift-machine-api/baremetal-operator}"},
	{scheme: "tinkerbell://", driver: "tinkerbell", template: byProviderID},
}

func kindOf(n Node) (providerKind, bool) {
	for _, k := range kinds {
		if strings.HasPrefix(n.ProviderID, k.scheme) {
			return k, true
		}
	}
	return providerKind{}, false
}

// machinelessKind is a label that marks Nodes without a machine to fence.
type machinelessKind struct{ label, value, why string }

var machinelessKinds = []machinelessKind{
	{"type", "virtual-kubelet", "it is a virtual node, without a machine of its own"},
	{"eks.amazonaws.com/compute-type", "fargate", "it runs on Fargate, without an instance of its own"},
}

func (k machinelessKind) matches(n Node) bool { return n.Labels[k.label] == k.value }

// whyMachineless returns why a Node has no machine to fence, or "".
func whyMachineless(n Node) string {
	for _, kind := range machinelessKinds {
		if kind.matches(n) {
			return kind.why
		}
	}
	return ""
}

// sameName reports whether two names denote one host, ignoring case and a domain that only one of
// them has.
func sameName(a, b string) bool {
	a = strings.ToLower(strings.TrimSuffix(a, "."))
	b = strings.ToLower(strings.TrimSuffix(b, "."))
	shortA, _, longA := strings.Cut(a, ".")
	shortB, _, longB := strings.Cut(b, ".")
	return a != "" && (a == b || shortA == shortB && longA != longB)
}
