package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
)

// Endpoint is a place at which machines can be asked.
type Endpoint struct {
	// Address, System and Driver are those of inventory.Machine.
	Address, System, Driver string
	// IPMI is allowed, beside what has a certificate.
	IPMI bool
	// Account is the name of the account that is tried, and no other.
	Account string
	// Rows are what the lists say of it: more than one where several machines are behind it.
	Rows []inventory.Machine
	// Fingerprint is that of the certificate that somebody has accepted. Without one, no password goes there but by IPMI.
	Fingerprint string
	// Unasked is why it is not asked, or not any more.
	Unasked string

	// pool are the hosts with libvirt between which its machines may move, itself among them.
	pool []*Endpoint
}

// Hypervisors are the drivers that have many machines behind one address, and Drivers all that a list may name.
var (
	Hypervisors = []string{"vsphere", "proxmox", "nutanix", "libvirt"}
	Drivers     = append([]string{"redfish", "ipmi"}, Hypervisors...)
)

// nobodyThere is said of an endpoint that has answered every question.
const noMatchingMachine = "it has no machine that matches an unmatched Node"

// Failed tells whether something kept the endpoint from being read.
func (e *Endpoint) Failed() bool { return e.Unasked != "" && e.Unasked != noMatchingMachine }

// Names are those of the hosts behind it, as the lists have them.
func (e *Endpoint) Names() []string {
	var names []string
	for _, r := range e.Rows {
		if r.Node != "" && !slices.Contains(names, r.Node) {
			names = append(names, r.Node)
		}
	}
	return names
}

// Guessed tells whether the address only lies in a range, and no list names it.
func (e *Endpoint) Guessed() bool {
	return !slices.ContainsFunc(e.Rows, func(r inventory.Machine) bool { return !r.Guessed })
}

// shared tells whether the driver needs to be told which machine is meant: a hypervisor has many.
func (e *Endpoint) shared() bool {
	return slices.Contains(Hypervisors, e.Driver)
}

// names tells whether a list says that the Node is behind the endpoint.
func (e *Endpoint) listsNode(n Node) bool {
	return slices.ContainsFunc(e.Rows, func(r inventory.Machine) bool { return sameName(r.Node, n.Name) })
}

// Gather makes one endpoint of all that lists say of an address, however they spell it. What lists say of hosts that are
// no Nodes is left out while each Node has its own row: lists of a whole company are long. Left out are so many.
func Gather(rows []inventory.Machine, nodes []Node) (all []*Endpoint, left int) {
	rows, left = clusterRows(rows, nodes)
	at := map[string]*Endpoint{}
	for _, r := range rows {
		key := config.SameAddress(r.Address) + " " + r.System
		e := at[key]
		if e == nil {
			e = &Endpoint{Address: r.Address}
			at[key] = e
			all = append(all, e)
		}
		e.Rows = append(e.Rows, r)
		e.IPMI = e.IPMI || r.IPMI
		e.System = cmp.Or(e.System, r.System)
		e.Driver = cmp.Or(e.Driver, r.Driver)
	}
	return all, left
}

func clusterRows(rows []inventory.Machine, nodes []Node) ([]inventory.Machine, int) {
	byName := map[string][]Node{}
	for _, n := range nodes {
		key := shortName(n.Name)
		byName[key] = append(byName[key], n)
	}
	ours := make([]bool, len(rows))
	named := map[string]bool{}
	for i, r := range rows {
		ours[i] = r.Node == "" || r.Driver == "libvirt" // a machine may move to a host that has none now
		for _, n := range byName[shortName(r.Node)] {
			if sameName(r.Node, n.Name) {
				ours[i] = true
				named[n.Name] = true
			}
		}
	}
	if len(named) < len(nodes) {
		return rows, 0
	}
	var kept []inventory.Machine
	for i, r := range rows {
		if ours[i] {
			kept = append(kept, r)
		}
	}
	return kept, len(rows) - len(kept)
}

func shortName(name string) string {
	name, _, _ = strings.Cut(strings.ToLower(name), ".")
	return name
}

// Account is how to log in, as a person has named it.
type Account struct {
	Name, Username string
}

// Assign gives each endpoint its account: the one that the lists name, or else the first.
func Assign(endpoints []*Endpoint, accounts []Account) {
	for _, e := range endpoints {
		for _, r := range e.Rows {
			at := slices.IndexFunc(accounts, func(a Account) bool { return r.Account == a.Name || r.Account == a.Username })
			byUser := slices.IndexFunc(accounts, func(a Account) bool { return r.User != "" && r.User == a.Username })
			switch {
			case e.Account != "":
			case r.Account != "" && at >= 0:
				e.Account = accounts[at].Name
			case r.Account != "":
				e.Unasked = fmt.Sprintf("%s names the account %s, which was not provided; add --account %s=FILE", r.Place, r.Account, r.Account)
			case byUser >= 0:
				e.Account = accounts[byUser].Name
			}
		}
		switch {
		case e.Account != "" || e.Unasked != "":
		case len(accounts) == 0:
			e.Unasked = "no account was provided to read it; add --account bmc=FILE"
		default:
			e.Account = accounts[0].Name
		}
	}
}
