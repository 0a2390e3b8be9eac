package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

// ironicNodes returns the nodes of an Ironic export or enrolment file, a Bifrost inventory or a TripleO instackenv.json.
func ironicNodes(documents []document.Node) (nodes []document.Node) {
	isNode := func(n document.Node) bool {
		return n.Get("driver_info").Kind == document.Map || n.Get("Driver Info").Kind == document.Map || n.Get("pm_addr").Text != ""
	}
	for _, d := range documents {
		switch {
		case isNode(d):
			nodes = append(nodes, d)
		case slices.ContainsFunc(d.Get("nodes").Items, isNode):
			nodes = append(nodes, d.Get("nodes").Items...)
		case slices.ContainsFunc(d.Items, isNode):
			nodes = append(nodes, d.Items...)
		case len(documents) > 1:
			nodes = append(nodes, d)
		}
	}
	if !slices.ContainsFunc(nodes, isNode) {
		return nil
	}
	return nodes
}

// ironicPrefixes are the prefixes of driver_info keys that describe a BMC, in the order of preference.
var ironicPrefixes = []string{"redfish", "drac", "ilo", "irmc", "ibmc", "ipmi"}

// readIronic ignores a node's uuid, which is Ironic's own identifier rather than the system UUID.
func (r *fileReader) readIronic(nodes []document.Node) {
	r.hasSchema = true
	r.format = "Ironic or Bifrost nodes"
	for _, n := range nodes {
		e := entry{place: r.place(int(n.Line))}
		r.copyField(&e, roleNode, n, "name")
		r.copyField(&e, roleNode, n, "Name") // openstack baremetal node list --long
		e.set(r.schemaKey(roleNode, ""), n.Key)
		if n.Get("pm_addr").Text != "" {
			r.format = "TripleO instackenv.json"
			r.readPowerManagement(&e, n)
		} else {
			r.readDriverInfo(&e, n)
		}
		r.add(e)
	}
}

func (r *fileReader) readDriverInfo(e *entry, n document.Node) {
	info := "driver_info"
	switch {
	case n.Get("Driver Info").Kind == document.Map:
		info = "Driver Info"
	case n.Get("driver_info.power").Kind == document.Map: // older versions of Bifrost
		info = "driver_info.power"
	}
	prefixes := ironicPrefixes
	if strings.Contains(cmp.Or(n.Get("power_interface").Text, n.Get("driver").Text, n.Get("Driver").Text), "ipmi") {
		prefixes = append([]string{"ipmi"}, prefixes...)
	}
	for _, prefix := range prefixes {
		path := info + "." + prefix
		if n.Get(path+"_address").Text == "" {
			continue
		}
		r.copyField(e, roleAddress, n, path+"_address")
		r.copyField(e, rolePort, n, path+"_port")
		r.copyField(e, roleSystem, n, path+"_system_id")
		r.copyField(e, roleUser, n, path+"_username")
		e.set(r.schemaKey(roleProtocol, path+"_address"), prefix)
		if bridging := n.Get(path + "_bridging").Text; bridging == "single" || bridging == "dual" {
			e.skipReason = "needs IPMI bridging, which init does not support"
		}
		return
	}
}

// readPowerManagement reads TripleO's keys. pm_type is a hardware type such as ipmi, or a classic driver such as pxe_ipmitool.
func (r *fileReader) readPowerManagement(e *entry, n document.Node) {
	r.copyField(e, roleAddress, n, "pm_addr")
	r.copyField(e, rolePort, n, "pm_port")
	r.copyField(e, roleSystem, n, "pm_system_id")
	r.copyField(e, roleUser, n, "pm_user")
	driver := strings.ToLower(cmp.Or(n.Get("pm_type").Text, "ipmi"))
	at := slices.IndexFunc(ironicPrefixes, func(prefix string) bool { return strings.Contains(driver, prefix) })
	if at < 0 {
		e.skipReason = "has a pm_type that is not a BMC protocol"
		return
	}
	e.set(r.schemaKey(roleProtocol, "pm_type"), ironicPrefixes[at])
}
