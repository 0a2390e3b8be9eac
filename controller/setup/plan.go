package setup

import (
	"cmp"
	"slices"
	"strings"
)

// Plan is what a configuration is to say.
type Plan struct {
	Groups []Group
	// Missing are the Nodes that nobody can fence yet, and Machineless those that need nobody.
	Missing, Machineless []Left
}

// Group has the Nodes whose machines are reached in the same way.
type Group struct {
	Name, Driver string
	// Secret has the account; without one the driver finds its own.
	Secret string
	Nodes  []Node
	// Pairs are the machines that were read, one for each Node. Without them the provider ID names the machines.
	Pairs []Pair

	kind    providerKind
	selects selection
}

// NewPlan makes groups of Nodes with their machines. Those whose machine was not read are reached by their provider ID, if
// that names a cloud, a hypervisor or an operator that a driver speaks to.
func NewPlan(nodes []Node, pairs []Pair, missing []Left) Plan {
	var p Plan
	read := map[string]bool{}
	for _, pair := range pairs {
		m := pair.Machine
		read[m.By] = true
		g := p.group(m.By, m.Account)
		g.Nodes = append(g.Nodes, pair.Node)
		g.Pairs = append(g.Pairs, pair)
	}
	var others []Node
	for _, n := range unmatchedNodes(nodes, pairs) {
		kind, known := kindOf(n)
		if why := machineless(n); why != "" {
			p.Machineless = append(p.Machineless, Left{Name: n.Name, Why: why})
			others = append(others, n)
			continue
		}
		if !known || read[kind.driver] {
			at := slices.IndexFunc(missing, func(l Left) bool { return l.Name == n.Name })
			if at >= 0 {
				p.Missing = append(p.Missing, missing[at])
			}
			continue
		}
		g := p.group(kind.driver, kind.secret)
		g.kind = kind
		if kind.driver == "kubevirt" && n.Namespace != "" {
			g.kind.template = n.Namespace + "/{{ .Name }}"
		}
		g.Nodes = append(g.Nodes, n)
	}
	if len(p.Groups) == 0 {
		return p
	}
	members := make([][]Node, len(p.Groups))
	for i := range p.Groups {
		members[i] = p.Groups[i].Nodes
	}
	for i, s := range chooseSelectors(members, others) {
		p.Groups[i].selects = s
	}
	p.name()
	return p
}

func (p *Plan) group(driver, secret string) *Group {
	at := slices.IndexFunc(p.Groups, func(g Group) bool { return g.Driver == driver && g.Secret == secret })
	if at < 0 {
		p.Groups = append(p.Groups, Group{Driver: driver, Secret: secret})
		at = len(p.Groups) - 1
	}
	return &p.Groups[at]
}

// name calls each group by its driver, and by its account where there are several of one driver.
func (p *Plan) name() {
	slices.SortStableFunc(p.Groups, func(a, b Group) int {
		return cmp.Or(strings.Compare(a.Driver, b.Driver), strings.Compare(a.Secret, b.Secret))
	})
	for i := range p.Groups {
		g := &p.Groups[i]
		g.Name = g.Driver
		alike := 0
		for _, other := range p.Groups {
			if other.Driver == g.Driver {
				alike++
			}
		}
		if alike > 1 {
			g.Name = g.Driver + "-" + g.Secret
		}
	}
}

// Secrets are the names of those that the drivers need, each once.
func (p Plan) Secrets() []string {
	var names []string
	for _, g := range p.Groups {
		if g.Secret != "" && !slices.Contains(names, g.Secret) {
			names = append(names, g.Secret)
		}
	}
	return names
}

// oneEndpoint tells whether all machines of a group are behind the same address, as those of a hypervisor are.
func (g Group) oneEndpoint() bool {
	return len(g.Pairs) > 0 && g.Pairs[0].Machine.shared() && !slices.ContainsFunc(g.Pairs, func(p Pair) bool {
		return p.Machine.Endpoint != g.Pairs[0].Machine.Endpoint
	})
}
