package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// NewUnverifiedPlan pairs Nodes with endpoints by name, without reading a machine. A wrong pair is harmless, because the
// controller proves each machine's identity (S3). It also returns the endpoints that no Node uses.
func NewUnverifiedPlan(nodes []Node, endpoints []*Endpoint) (Plan, []Unmatched) {
	listed, users := listedAt(nodes, endpoints)
	uuids := map[string]int{}
	for _, n := range nodes {
		uuids[fencing.UUIDKey(n.SystemUUID)]++
	}
	var pairs []Pair
	var missing, strays []Unmatched
	for _, n := range nodes {
		if why := whyUnpaired(listed[n.Name], users); why != "" {
			missing = append(missing, Unmatched{Name: n.Name, Why: why})
			continue
		}
		e := listed[n.Name][0]
		p := Pair{Node: n, Machine: Machine{Endpoint: e, ReadBy: cmp.Or(e.Driver, "redfish")}, Proof: "unverified", cluster: asCluster(listed[n.Name])}
		uniqueUUID := fencing.UsableUUID(n.SystemUUID) && uuids[fencing.UUIDKey(n.SystemUUID)] == 1
		if serial := serialOf(p.Machine, n); !uniqueUUID && !e.isHypervisor() && provesMachine(serial) {
			p.Serial = serial
		}
		pairs = append(pairs, p)
	}
	for _, e := range endpoints {
		if users[e] == 0 {
			strays = append(strays, Unmatched{Name: e.Address, Why: "no inventory lists it under a node's name"})
		}
	}
	slices.SortFunc(pairs, func(a, b Pair) int { return strings.Compare(a.Node.Name, b.Node.Name) })
	return newPlan(nodes, dropSharedSerials(pairs), missing, true), strays
}

// provesMachine reports whether a machine that has this serial number would be proved by it.
func provesMachine(serial string) bool {
	id := fencing.Identity{Serial: serial}
	match, _ := fencing.Expectation{Identity: id}.Match(id)
	return match == fencing.IdentityProved
}

// listedAt returns the endpoints of each Node, and the number of Nodes at each endpoint. A Node that no inventory names
// may be on any hypervisor that is listed without Nodes.
func listedAt(nodes []Node, endpoints []*Endpoint) (map[string][]*Endpoint, map[*Endpoint]int) {
	byName := map[string][]Node{}
	for _, n := range nodes {
		byName[shortName(n.Name)] = append(byName[shortName(n.Name)], n)
	}
	listed := map[string][]*Endpoint{}
	users := map[*Endpoint]int{}
	add := func(n Node, e *Endpoint) {
		listed[n.Name] = append(listed[n.Name], e)
		users[e]++
	}
	var hypervisors []*Endpoint
	for _, e := range endpoints {
		for _, r := range e.Rows {
			for _, n := range byName[shortName(r.Node)] {
				if sameName(r.Node, n.Name) && !slices.Contains(listed[n.Name], e) {
					add(n, e)
				}
			}
		}
		if e.isHypervisor() && users[e] == 0 {
			hypervisors = append(hypervisors, e)
		}
	}
	for _, n := range nodes {
		if listed[n.Name] != nil || whyMachineless(n) != "" {
			continue
		}
		for _, e := range hypervisors {
			if kind, known := kindOf(n); !known || kind.driver == e.Driver {
				add(n, e)
			}
		}
	}
	return listed, users
}

// whyUnpaired returns why the names do not determine a Node's endpoint, or "".
func whyUnpaired(at []*Endpoint, users map[*Endpoint]int) string {
	switch {
	case len(at) == 0:
		return "no inventory lists an address under its name"
	case len(at) > 1 && asCluster(at) == nil:
		return fmt.Sprintf("it may be at %s or at %s; list only one address under its name", at[0].Address, at[1].Address)
	case at[0].Driver == "libvirt":
		return "the SSH keys of libvirt hosts can be accepted only without --unverified"
	case users[at[0]] > 1 && !at[0].isHypervisor():
		return fmt.Sprintf("%s is listed for %d nodes; give each its own address or system", at[0].Address, users[at[0]])
	}
	for _, e := range at {
		if e.WhyUnread != "" {
			return e.WhyUnread
		}
	}
	return ""
}

// dropSharedSerials removes the serial numbers that several pairs have, because they identify no machine.
func dropSharedSerials(pairs []Pair) []Pair {
	count := map[string]int{}
	for _, p := range pairs {
		count[strings.ToLower(p.Serial)]++
	}
	for i, p := range pairs {
		if count[strings.ToLower(p.Serial)] > 1 {
			pairs[i].Serial = ""
		}
	}
	return pairs
}

// needsPins reports whether the group's certificates have yet to be accepted.
func (g Group) needsPins() bool { return g.unverified && g.Driver != "ipmi" }
