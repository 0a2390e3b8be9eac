package setup

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// selection distinguishes a group's nodes from all others.
type selection struct {
	// label is the key, and values are the group's values for it. An empty label selects every
	// node, apart from those in except.
	label  string
	values []string
	// byName is set if no label separates the groups.
	byName bool
	// except holds the excluded values of each label.
	except map[string][]string
}

const hostnameLabel = "kubernetes.io/hostname"

// labelOrder ranks labels by how likely they are to classify future nodes correctly: first those
// that a kubelet cannot set, then pools and types. The last ones separate groups only by chance.
var labelOrder = []string{
	"node-restriction.kubernetes.io/", "nodefence.io/", "pool", "nodegroup", "machine-type", "instance-type", "hardware", "vendor", "model", "type", "class", "rack", "",
	"topology.", "failure-domain.", "feature.node.", "node-role.", "kubernetes.io/", "beta.",
}

func labelRank(key string) int {
	last := slices.Index(labelOrder, "")
	for i := len(labelOrder) - 1; i > last; i-- {
		if strings.HasPrefix(key, labelOrder[i]) && !strings.HasSuffix(key, "instance-type") {
			return i
		}
	}
	for i, word := range labelOrder[:last] {
		if strings.Contains(key, word) {
			return i
		}
	}
	return last
}

// chooseSelectors sets each group's selection. One group selects all nodes that the others do not, because the controller
// ignores a node without a group. No group selects the kinds of node in others, which have no machine.
func chooseSelectors(groups []Group, others []Node) {
	members := make([][]Node, len(groups))
	for i := range groups {
		members[i] = groups[i].Nodes
	}
	selections := separate(members, others)
	rest := catchAll(groups, selections[0].byName)
	except := map[string][]string{}
	for i, s := range selections {
		if i != rest {
			groups[i].selects = s
			except[s.label] = append(except[s.label], s.values...)
		}
	}
	for _, kind := range machinelessKinds {
		if slices.ContainsFunc(others, kind.matches) {
			except[kind.label] = append(except[kind.label], kind.value)
		}
	}
	for _, values := range except {
		slices.Sort(values)
	}
	groups[rest].selects = selection{except: except}
}

// catchAll returns the index of the group to which a new node most likely belongs. That is the largest one, but a list of
// names would miss every new cloud instance.
func catchAll(groups []Group, byName bool) (best int) {
	for i, g := range groups {
		rank := cmp.Or(
			fencing.TrueFirst(byName && len(g.Pairs) == 0, byName && len(groups[best].Pairs) == 0),
			len(groups[best].Nodes)-len(g.Nodes),
			fencing.TrueFirst(g.Driver == "redfish", groups[best].Driver == "redfish"),
		)
		if rank < 0 {
			best = i
		}
	}
	return best
}

// separate returns a selection for each group that matches no node of another group, and none of others.
func separate(groups [][]Node, others []Node) []selection {
	keys := map[string]bool{}
	for _, n := range groups[0] {
		for key := range n.Labels {
			keys[key] = true
		}
	}
	var best []selection
	for _, key := range slices.SortedFunc(maps.Keys(keys), func(a, b string) int {
		return cmp.Or(cmp.Compare(labelRank(a), labelRank(b)), strings.Compare(a, b))
	}) {
		if by := selectByLabel(key, groups, others); by != nil && (best == nil || labelRank(key) == labelRank(best[0].label) && countValues(by) < countValues(best)) {
			best = by
		}
	}
	if best != nil {
		return best
	}
	out := make([]selection, len(groups))
	for i, g := range groups {
		out[i] = selection{label: hostnameLabel, byName: true}
		for _, n := range g {
			out[i].values = append(out[i].values, cmp.Or(n.Labels[hostnameLabel], n.Name))
		}
		slices.Sort(out[i].values)
	}
	return out
}

func countValues(all []selection) (n int) {
	for _, s := range all {
		n += len(s.values)
	}
	return n
}

// selectByLabel returns the selections for one label, or nil unless every node has it and no two
// groups share a value. It rejects a label that differs on most nodes, because that is a name.
func selectByLabel(key string, groups [][]Node, others []Node) []selection {
	owner := map[string]int{}
	for _, n := range others {
		if value, ok := n.Labels[key]; ok {
			owner[value] = -1
		}
	}
	out := make([]selection, len(groups))
	nodes := 0
	for i, g := range groups {
		out[i].label = key
		nodes += len(g)
		for _, n := range g {
			value, ok := n.Labels[key]
			if at, known := owner[value]; !ok || value == "" || value == n.Name || known && at != i {
				return nil
			} else if !known {
				owner[value] = i
				out[i].values = append(out[i].values, value)
			}
		}
		slices.Sort(out[i].values)
	}
	if limit := max(len(groups), nodes/2); key == hostnameLabel || countValues(out) > limit {
		return nil
	}
	return out
}
