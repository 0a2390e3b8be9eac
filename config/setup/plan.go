package setup

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Plan is the content of the configuration to generate.
type Plan struct {
	Groups []Group
	// Missing are the Nodes that cannot be fenced yet. Machineless are those that need no fencing.
	Missing, Machineless []Unmatched

	// probesPorts is set if the cluster is large enough for powerOff.whenSilent.
	probesPorts bool
	// roles divides the groups of guests for the unattended settings.
	roles []role
}

// Group holds the Nodes that share a driver, its settings and an account.
type Group struct {
	Name, Driver string
	// Secret holds the account. If it is empty, the driver finds its own credentials.
	Secret string
	Nodes  []Node
	// Pairs has one machine per Node. It is empty if provider IDs identify the machines.
	Pairs []Pair

	kind        providerKind
	selects     selection
	workarounds workarounds
	// unverified is set if the machines were paired by name.
	unverified bool
	// cluster holds the Proxmox hosts that serve as management paths, if there are several.
	cluster []*Endpoint
	// partOf is set if the group was split from another by role.
	partOf *Group
	role   role
	// unattended and watchdog are set by Plan.EnableUnattended and Plan.UseWatchdogs.
	unattended, watchdog bool
}

// NewPlan groups the Nodes. A Node whose machine was not read is addressed by its provider ID, if a
// driver supports that.
func NewPlan(nodes []Node, pairs []Pair, missing []Unmatched) Plan {
	return newPlan(nodes, pairs, missing, false)
}

func newPlan(nodes []Node, pairs []Pair, missing []Unmatched, unverified bool) Plan {
	var p Plan
	read := map[string]bool{}
	for _, pair := range pairs {
		m := pair.Machine
		read[m.ReadBy] = true
		g := p.ensureGroup(m.ReadBy, m.Account, m.workarounds(m.ReadBy), pair.cluster[:min(len(pair.cluster), maxClusterPaths)])
		g.Nodes = append(g.Nodes, pair.Node)
		g.Pairs = append(g.Pairs, pair)
		g.unverified = unverified
	}
	var others []Node
	for _, n := range unmatchedNodes(nodes, pairs) {
		kind, known := kindOf(n)
		if why := whyMachineless(n); why != "" {
			p.Machineless = append(p.Machineless, Unmatched{Name: n.Name, Why: why})
			others = append(others, n)
			continue
		}
		if !known || read[kind.driver] {
			at := slices.IndexFunc(missing, func(u Unmatched) bool { return u.Name == n.Name })
			if at >= 0 {
				p.Missing = append(p.Missing, missing[at])
			}
			continue
		}
		g := p.ensureGroup(kind.driver, kind.secret, workarounds{}, nil)
		g.kind = kind
		if kind.scheme == "kubevirt://" && n.Namespace != "" {
			g.kind.template = n.Namespace + "/{{ .Name }}"
		}
		g.Nodes = append(g.Nodes, n)
	}
	if len(p.Groups) == 0 {
		return p
	}
	chooseSelectors(p.Groups, others)
	p.nameGroups()
	p.probesPorts, p.roles = len(nodes)-len(p.Machineless) >= minProbedNodes, rolesOf(nodes)
	return p
}

func (p *Plan) ensureGroup(driver, secret string, w workarounds, cluster []*Endpoint) *Group {
	at := slices.IndexFunc(p.Groups, func(g Group) bool {
		return g.Driver == driver && g.Secret == secret && g.workarounds == w && slices.Equal(g.cluster, cluster)
	})
	if at < 0 {
		p.Groups = append(p.Groups, Group{Driver: driver, Secret: secret, workarounds: w, cluster: cluster})
		at = len(p.Groups) - 1
	}
	return &p.Groups[at]
}

// nameGroups names each group after its driver, and after whatever distinguishes it from the driver's other groups.
func (p *Plan) nameGroups() {
	slices.SortStableFunc(p.Groups, func(a, b Group) int {
		return cmp.Or(strings.Compare(a.Driver, b.Driver), strings.Compare(a.Secret, b.Secret))
	})
	taken := map[string]int{}
	for i := range p.Groups {
		g := &p.Groups[i]
		g.Name = g.Driver
		rival := func(differs func(Group) bool) bool {
			return slices.ContainsFunc(p.Groups, func(o Group) bool { return o.Driver == g.Driver && differs(o) })
		}
		if rival(func(o Group) bool { return o.Secret != g.Secret }) {
			g.Name += "-" + g.Secret
		}
		if rival(func(o Group) bool { return g.workarounds.basicAuth && !o.workarounds.basicAuth }) {
			g.Name += "-basic-auth"
		}
		if rival(func(o Group) bool { return g.workarounds.rsaKeyExchange && !o.workarounds.rsaKeyExchange }) {
			g.Name += "-rsa"
		}
		if taken[g.Name]++; taken[g.Name] > 1 {
			g.Name += "-" + strconv.Itoa(taken[g.Name])
		}
	}
}

// paths returns the distinct management paths of all groups.
func (p Plan) paths() (all []Group) {
	for i, g := range p.Groups {
		if i == 0 || g.partOf == nil || g.partOf != p.Groups[i-1].partOf {
			all = append(all, g.whole().paths()...)
		}
	}
	return all
}

// Secrets returns the distinct names of the Secrets that the drivers need.
func (p Plan) Secrets() []string {
	var names []string
	for _, g := range p.paths() {
		if g.Secret != "" && !slices.Contains(names, g.Secret) {
			names = append(names, g.Secret)
		}
	}
	return names
}

// oneEndpoint reports whether all of the group's machines are behind one hypervisor address.
func (g Group) oneEndpoint() bool {
	return len(g.Pairs) > 0 && g.Pairs[0].Machine.isHypervisor() && !slices.ContainsFunc(g.Pairs, func(p Pair) bool {
		return p.Machine.Endpoint != g.Pairs[0].Machine.Endpoint
	})
}
