package inventory

import "github.com/nodefence/nodefence/config/inventory/internal/document"

// tinkerbellIndex links Hardware objects with the Machine objects that hold their BMC addresses, by NAMESPACE/NAME.
type tinkerbellIndex struct {
	machines   map[string]document.Node
	referenced map[string]bool
}

func newTinkerbellIndex(objects []document.Node) tinkerbellIndex {
	index := tinkerbellIndex{map[string]document.Node{}, map[string]bool{}}
	for _, o := range objects {
		switch kindOf(o) {
		case "Machine":
			index.machines[namespacedName(o, "metadata.name")] = o
		case "Hardware":
			index.referenced[namespacedName(o, "spec.bmcRef.name")] = true
		}
	}
	return index
}

func namespacedName(object document.Node, namePath string) string {
	return object.Get("metadata.namespace").Text + "/" + object.Get(namePath).Text
}

// readTinkerbell adds a Hardware object, or a Machine that no Hardware refers to.
func (r *fileReader) readTinkerbell(object document.Node, index tinkerbellIndex) {
	e := entry{place: r.place(int(object.Line))}
	machine := object
	if kindOf(object) == "Hardware" {
		machine = index.machines[namespacedName(object, "spec.bmcRef.name")]
		if machine.Kind == document.Null && object.Get("spec.bmcRef.name").Text != "" {
			e.skipReason = "refers to a Machine that is not in this file; export machines.bmc.tinkerbell.org together with the Hardware"
		}
	} else if index.referenced[namespacedName(object, "metadata.name")] {
		return
	}
	r.copyField(&e, roleNode, object, "metadata.name")
	r.copyField(&e, roleAddress, machine, "spec.connection.host")
	const options = "spec.connection.providerOptions"
	order := machine.Get(options + ".preferredOrder").Items
	hasRedfishPort := machine.Get(options+".redfish.port").Text != ""
	hasIPMIPort := machine.Get(options+".ipmitool.port").Text != ""
	port := "spec.connection.port"
	switch {
	case len(order) > 0 && order[0].Text == "ipmitool", hasIPMIPort && !hasRedfishPort:
		e.set(r.schemaKey(roleProtocol, options), "ipmi")
		if hasIPMIPort {
			port = options + ".ipmitool.port"
		}
	case hasRedfishPort:
		port = options + ".redfish.port"
	}
	if value := machine.Get(port).Text; value != ipmiPort && value != "0" { // defaults say nothing about the protocol
		r.copyField(&e, rolePort, machine, port)
	}
	r.add(e)
}
