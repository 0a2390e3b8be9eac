package inventory

import (
	"regexp"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// agentProtocols maps the ClusterLabs fence agents whose address init can use to a protocol. An empty protocol means a BMC
// that the agent reaches in a way that nodefence does not support, so init tries Redfish.
var agentProtocols = map[string]string{
	"ipmilan": "ipmi", "ipmilanplus": "ipmi", "idrac": "ipmi", "ilo3": "ipmi", "ilo4": "ipmi", "ilo5": "ipmi", "imm": "ipmi",
	"redfish": "redfish", "ilo": "", "ilo2": "", "ilo_ssh": "", "ilo3_ssh": "", "ilo4_ssh": "", "ilo5_ssh": "", "drac5": "",
	"vmware_rest": "vsphere", "vmware_soap": "vsphere", "pve": "proxmox", "nutanix_ahv": "nutanix", "virsh": "libvirt",
}

var (
	agentOptions = []struct {
		role  role
		names []string
	}{
		{roleAddress, []string{"--ip", "--ipaddr", "-a"}},
		{rolePort, []string{"--ipport", "-u"}},
		{roleSystem, []string{"--systems-uri"}},
		{roleUser, []string{"--username", "-l"}},
	}
	nodeNameTemplate = regexp.MustCompile(`\{\{\s*\.NodeName\s*\}\}`)
)

// readFenceAgents reads the spec of a Medik8s FenceAgentsRemediation. As in Medik8s, a node parameter overrides a shared
// one, and a shared one may contain {{.NodeName}}.
func (r *fileReader) readFenceAgents(object, spec document.Node) {
	var nodes []document.Node
	parameters := map[string]map[string]string{} // by node, then option
	register := func(option string, n document.Node) {
		if parameters[n.Key] == nil {
			parameters[n.Key] = map[string]string{}
			nodes = append(nodes, n)
		}
		parameters[n.Key][option] = n.Text
	}
	for _, option := range spec.Get("nodeparameters").Items {
		for _, n := range option.Items {
			register(option.Key, n)
		}
	}
	for _, n := range spec.Get("nodeSecretNames").Items {
		register("", n)
	}
	if len(nodes) == 0 { // one address, such as a vCenter's, serves all nodes
		nodes = append(nodes, document.Node{Line: object.Line})
	}
	shared := map[string]string{}
	for _, option := range spec.Get("sharedparameters").Items {
		shared[option.Key] = option.Text
	}
	protocol, supported := agentProtocols[strings.TrimPrefix(spec.Get("agent").Text, "fence_")]
	for _, n := range nodes {
		e := entry{place: r.place(int(n.Line))}
		if !supported {
			e.skipReason = "uses a fence agent for which init has no driver; cloud nodes need no inventory, and others can use the fenceagent driver"
		}
		e.set(r.schemaKey(roleNode, "nodeparameters"), n.Key)
		e.set(r.schemaKey(roleProtocol, "agent"), protocol)
		hasAddress := false
		for _, option := range agentOptions {
			path, value := agentOption(option.names, parameters[n.Key], shared)
			if value == "" {
				continue
			}
			if n.Key != "" {
				value = nodeNameTemplate.ReplaceAllLiteralString(value, n.Key)
			}
			e.set(r.schemaKey(option.role, path), value)
			hasAddress = hasAddress || option.role == roleAddress
		}
		if !hasAddress {
			e.noAddressReason = "has no --ip parameter; init does not read parameters from Secrets"
		}
		r.add(e)
	}
}

func agentOption(names []string, own, shared map[string]string) (path, value string) {
	for _, name := range names {
		if own[name] != "" {
			return "nodeparameters." + name, own[name]
		}
	}
	for _, name := range names {
		if shared[name] != "" {
			return "sharedparameters." + name, shared[name]
		}
	}
	return "", ""
}
