package setup

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// selection distinguishes a group's nodes from all others.
type selection struct {
	// label is the key, and values are the group's values for it. An empty label selects every
	// node.
	label  string
	values []string
	// byName is set if no label separates the groups.
	byName bool
}

const hostname = "kubernetes.io/hostname"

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

// chooseSelectors returns a selection for each group. None may select a node of others, which have
// no machine. Nodes in neither list may match any group.
func chooseSelectors(groups [][]Node, others []Node) []selection {
	out := make([]selection, len(groups))
	if len(groups) == 1 && len(others) == 0 {
		return out
	}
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
	for i, g := range groups {
		out[i] = selection{label: hostname, byName: true}
		for _, n := range g {
			out[i].values = append(out[i].values, cmp.Or(n.Labels[hostname], n.Name))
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
	if limit := max(len(groups), nodes/2); key == hostname || countValues(out) > limit {
		return nil
	}
	return out
}
