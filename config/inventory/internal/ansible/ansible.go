// Package ansible reads static Ansible inventories and gives each host its variables.
//
// It follows ansible-core 2.20 with its default settings: the ini and yaml inventory plugins, the host_group_vars
// plugin, and the group order of inventory/helpers.py. Errors and notes never quote the input.
package ansible

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/nodefence/nodefence/config/inventory/internal/document"
)

const (
	maxHosts = 100_000
	// maxMemberships bounds the pairs of a host and a group, including inherited ones.
	maxMemberships = 2_000_000
	maxGroupDepth  = 100
)

var (
	errTooLarge = fmt.Errorf("has more than %d hosts or %d group memberships; list only the machines of this cluster", maxHosts, maxMemberships)
	errLoop     = fmt.Errorf("has a group that contains itself, or more than %d levels of groups", maxGroupDepth)
)

// Inventory is a parsed inventory.
type Inventory struct {
	// Invalid are the host definitions that Ansible would reject.
	Invalid []Invalid
	// Notes describe input that was ignored.
	Notes []string

	hosts       []*host
	hostByName  map[string]*host
	groups      map[string]*group
	memberships int
}

// Invalid is a host definition that could not be read.
type Invalid struct {
	Line   int
	Reason string
}

// Vars are the variables from one source, such as a group or a host_vars file.
type Vars struct {
	ByName map[string]document.Node
}

func (v *Vars) set(variables ...document.Node) {
	if v.ByName == nil && len(variables) > 0 {
		v.ByName = make(map[string]document.Node, len(variables))
	}
	for _, n := range variables {
		v.ByName[n.Key] = n // a dictionary replaces an earlier one whole: hash_behaviour=replace
	}
}

type host struct {
	name           string
	line           int
	groups         []*group
	vars, fileVars Vars
}

type group struct {
	name           string
	parents        []*group
	priority       int
	depth          int // 0 until setDepth has run, and for the group all
	vars, fileVars Vars
}

func newInventory() *Inventory {
	return &Inventory{hostByName: map[string]*host{}, groups: map[string]*group{}}
}

func (inv *Inventory) group(name string) *group {
	if inv.groups[name] == nil {
		inv.groups[name] = &group{name: name, priority: 1}
	}
	return inv.groups[name]
}

func (g *group) set(variable document.Node) {
	if priority, err := strconv.Atoi(variable.Text); err == nil && variable.Key == "ansible_group_priority" {
		g.priority = priority
		return
	}
	g.vars.set(variable)
}

// addHosts adds the hosts that a pattern such as node[01:20] names to g.
func (inv *Inventory) addHosts(g *group, pattern string, line int, variables []document.Node) error {
	names, err := expand(pattern)
	if errors.Is(err, errTooLarge) {
		return err
	}
	if err != nil {
		inv.Invalid = append(inv.Invalid, Invalid{line, err.Error()})
	}
	for _, name := range names {
		h := inv.hostByName[name]
		if h == nil {
			h = &host{name: name, line: line}
			inv.hostByName[name] = h
			inv.hosts = append(inv.hosts, h)
		}
		if inv.memberships += 1 + len(variables); inv.memberships > maxMemberships || len(inv.hosts) > maxHosts {
			return errTooLarge
		}
		if g.name != "all" && g.name != "ungrouped" {
			h.groups = append(h.groups, g)
		}
		h.vars.set(variables...)
	}
	return nil
}

// Host is a host with its variables.
type Host struct {
	Name string
	// Line is the line that first names the host.
	Line int
	// Sources are the non-empty sources of its variables, in rising precedence. Hosts share those of their groups.
	Sources []*Vars
	// Groups are the names of its groups, including their ancestors.
	Groups []string
}

// Lookup returns the value of a variable and the source that wins, or nil if it is undefined.
func (h Host) Lookup(name string) (document.Node, *Vars) {
	for _, source := range slices.Backward(h.Sources) {
		if n, ok := source.ByName[name]; ok {
			return n, source
		}
	}
	return document.Node{}, nil
}

// Hosts returns the hosts in the order of the inventory.
//
// Precedence rises from group variables in the inventory, through group_vars and host variables in the inventory, to
// host_vars. Groups are ordered by depth, then ansible_group_priority, then name.
func (inv *Inventory) Hosts() ([]Host, error) {
	all, ungrouped := inv.group("all"), inv.group("ungrouped")
	for _, g := range inv.groups {
		if err := g.setDepth(0); err != nil {
			return nil, err
		}
	}
	hosts := make([]Host, len(inv.hosts))
	budget := maxMemberships
	for i, h := range inv.hosts {
		member := map[*group]bool{all: true}
		pending := slices.Clone(h.groups)
		if len(pending) == 0 {
			pending = append(pending, ungrouped)
		}
		for ; len(pending) > 0; pending = pending[1:] {
			if budget--; budget < 0 {
				return nil, errTooLarge
			}
			if g := pending[0]; !member[g] {
				member[g] = true
				pending = append(pending, g.parents...)
			}
		}
		var inline, files []*Vars
		var groups []string
		for _, g := range slices.SortedFunc(maps.Keys(member), func(a, b *group) int {
			return cmp.Or(cmp.Compare(a.depth, b.depth), cmp.Compare(a.priority, b.priority), cmp.Compare(a.name, b.name))
		}) {
			inline, files = append(inline, &g.vars), append(files, &g.fileVars)
			groups = append(groups, g.name)
		}
		sources := slices.Concat(inline, files, []*Vars{&h.vars, &h.fileVars})
		hosts[i] = Host{h.name, h.line, slices.DeleteFunc(sources, func(v *Vars) bool { return v.ByName == nil }), groups}
	}
	return hosts, nil
}

// setDepth sets the length of the longest path from the group all to g. below is the number of callers waiting for it.
func (g *group) setDepth(below int) error {
	if g.depth > 0 || g.name == "all" {
		return nil
	}
	if below > maxGroupDepth {
		return errLoop
	}
	depth := 1
	for _, parent := range g.parents {
		if err := parent.setDepth(below + 1); err != nil {
			return err
		}
		depth = max(depth, parent.depth+1)
	}
	if depth > maxGroupDepth {
		return errLoop
	}
	g.depth = depth
	return nil
}
