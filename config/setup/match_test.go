package setup

import (
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/fencing"
)

// TestHostsOfOneCluster checks that a virtual machine that two hosts report counts once, but that its clone makes the
// match ambiguous.
func TestHostsOfOneCluster(t *testing.T) {
	id := fencing.Identity{UUID: "5b0b39c7-aca1-4644-a10c-3e161030fe11"}
	nodes := []Node{{NodeView: config.NodeView{Name: "node-1", SystemUUID: id.UUID}}}
	const first = `VM 100 node-1 on pve-1 is "running"`
	for second, want := range map[string]int{first: 1, `VM 100 node-1 on spare-1 is "stopped"`: 0} {
		pairs := Match(nodes, []Machine{
			{Endpoint: &Endpoint{Fingerprint: "a"}, ReadBy: "proxmox", Identity: id, Raw: first},
			{Endpoint: &Endpoint{Fingerprint: "b"}, ReadBy: "proxmox", Identity: id, Raw: second},
		})
		if len(pairs) != want {
			t.Errorf("%s: got %d pairs, want %d", second, len(pairs), want)
		}
	}
}

func TestAddressesWithOneIdentity(t *testing.T) {
	const uuid = "5b0b39c7-aca1-4644-a10c-3e161030fe11"
	at := func(address, uuid, serial, listedAs string) Machine {
		return Machine{Endpoint: &Endpoint{Address: address, Rows: []inventory.Machine{{Node: listedAs}}}, Identity: fencing.Identity{UUID: uuid, Serial: serial}}
	}
	for name, c := range map[string]struct {
		machines          []Machine
		serial, want, why string
	}{
		"different serial numbers":   {machines: []Machine{at("a", uuid, "S1", "one"), at("b", uuid, "S2", "")}, why: "same system UUID"},
		"a third without a serial":   {machines: []Machine{at("a", uuid, "S1", ""), at("b", uuid, "S2", ""), at("c", uuid, "", "")}, why: "same system UUID"},
		"the node's serial is known": {machines: []Machine{at("a", uuid, "S1", ""), at("b", uuid, "S2", "")}, serial: "S2", want: "b"},
		"one is listed":              {machines: []Machine{at("a", uuid, "", "spare"), at("b", uuid, "", "one")}, want: "b"},
		"neither is listed":          {machines: []Machine{at("a", uuid, "", ""), at("b", uuid, "", "")}, why: "may be two machines"},
		"one serial and no UUID":     {machines: []Machine{at("a", "", "S1", ""), at("b", "", "S1", "")}, serial: "S1", why: "may be two machines"},
		"one address":                {machines: []Machine{at("a", uuid, "", ""), at("a", uuid, "", "")}, want: "a"},
	} {
		nodes := []Node{{NodeView: config.NodeView{Name: "one", SystemUUID: uuid}, Serial: c.serial}}
		for range 2 {
			slices.Reverse(c.machines)
			var got, why string
			pairs := Match(nodes, c.machines)
			for _, p := range pairs {
				got += p.Machine.Address
			}
			for _, u := range Missing(nodes, nil, c.machines, pairs) {
				why += u.Why
			}
			if got != c.want || !strings.Contains(why, c.why) {
				t.Errorf("%s: got address %q (%s), want %q (%s)", name, got, why, c.want, c.why)
			}
		}
	}
}

func TestPlaceholderSerialPairsNothing(t *testing.T) {
	for serial, want := range map[string]bool{"01234567890123456789AB": false, "GJA1N0000A0101": true} {
		nodes := []Node{{NodeView: config.NodeView{Name: "one"}, Serial: serial}}
		e := &Endpoint{Address: "a", Rows: []inventory.Machine{{Node: "one"}}}
		if pairs := Match(nodes, []Machine{{Endpoint: e, Identity: fencing.Identity{Serial: serial}}}); (len(pairs) == 1) != want {
			t.Errorf("%s: got %d pairs, want one: %t", serial, len(pairs), want)
		}
		plan, _ := NewUnverifiedPlan(nodes, []*Endpoint{e})
		if written := plan.Groups[0].Pairs[0].Serial; (written != "") != want {
			t.Errorf("%s: an unverified plan has the serial number %q, want one: %t", serial, written, want)
		}
	}
}
