package setup

import (
	"path"
	"slices"

	"github.com/nodefence/nodefence/config/noderole"
)

// Hypervisors do not report a guest's own reboot, so powerOff.whenSilent can interrupt a slow one. That must not cost the
// quorum, so --unattended gives only workers the setting, and the control plane's guests need separate groups.

// minProbedNodes is the cluster size that the probes of powerOff.whenSilent need: the failed node, the leader's, and a reference.
const minProbedNodes = 3

// role narrows a group to the workers, or to the control plane nodes with one label. The zero value selects every node.
type role struct {
	// with is a label that the nodes have, or empty for workers. without are labels that they lack.
	with    string
	without []string
}

func (r role) workers() bool { return r.with == "" && len(r.without) > 0 }

func (r role) selects(n Node) bool {
	has := func(key string) bool { _, ok := n.Labels[key]; return ok }
	return (r.with == "" || has(r.with)) && !slices.ContainsFunc(r.without, has)
}

// rolesOf returns disjoint roles that cover the nodes: the workers, and then one for each control plane label in use, because
// a selector cannot accept alternative labels. It returns nil if no label marks the control plane.
func rolesOf(nodes []Node) []role {
	used := map[noderole.Label]bool{}
	for _, n := range nodes {
		for _, l := range noderole.Of(n.Labels) {
			used[l] = true
		}
	}
	if len(used) == 0 {
		return nil
	}
	roles := []role{{}}
	var earlier []string
	for _, l := range noderole.Labels {
		roles[0].without = append(roles[0].without, l.Key)
		if used[l] {
			roles = append(roles, role{with: l.Key, without: slices.Clone(earlier)})
			earlier = append(earlier, l.Key)
		}
	}
	return roles
}

// suffix returns the end of the name of the role's group.
func (r role) suffix() string {
	switch {
	case r.workers():
		return "-workers"
	case len(r.without) == 0:
		return "-control-plane"
	}
	return "-" + path.Base(r.with)
}

// splitByRole replaces each group of guests with one group for each role.
func (p *Plan) splitByRole() {
	if p.roles == nil {
		return
	}
	var groups []Group
	for _, g := range p.Groups {
		if g.hasGuests() {
			groups = append(groups, g.split(p.roles)...)
		} else {
			groups = append(groups, g)
		}
	}
	p.Groups = groups
}

// split returns the group's parts. Those that are only for later nodes come last.
func (g Group) split(roles []role) []Group {
	var parts, empty []Group
	for _, r := range roles {
		part := g
		part.Name, part.role, part.partOf = g.Name+r.suffix(), r, &g
		part.Nodes = slices.DeleteFunc(slices.Clone(g.Nodes), func(n Node) bool { return !r.selects(n) })
		part.Pairs = g.pairsOf(r)
		switch {
		case len(part.Nodes) > 0:
			parts = append(parts, part)
		case !g.selects.byName:
			empty = append(empty, part)
		}
	}
	return append(parts, empty...)
}

func (g Group) hasGuests() bool { return slices.Contains(Hypervisors, g.Driver) }

func (g Group) pairsOf(r role) []Pair {
	return slices.DeleteFunc(slices.Clone(g.Pairs), func(p Pair) bool { return !r.selects(p.Node) })
}

// whole returns the group before it was split. That group decides the provider and the form of the addresses.
func (g Group) whole() Group {
	if g.partOf != nil {
		return *g.partOf
	}
	return g
}
