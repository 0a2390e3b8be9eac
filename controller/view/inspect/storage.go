package inspect

import (
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// StorageFenceDocument says, for each node, whether a storage fence would fail its workloads over. It is empty if no node's
// group fences storage.
func StorageFenceDocument(byNode map[string]*v1alpha1.MachineStorage) Document {
	section := Section{Title: "If no provider could report on the machine", Head: []string{"node", "storage fence", "details"}}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		add := func(tone Tone, result, details string) {
			section.Rows = append(section.Rows, Row{Cells: []string{node, result, details}, Tone: tone})
		}
		switch s := byNode[node]; {
		case s == nil:
		case len(s.Unmet) > 0:
			for _, why := range s.Unmet {
				add(Alarming, "blocked", why)
			}
			if len(s.Covered) > 0 {
				add(Plain, "blocked", "covered, but held with the rest of the node: "+strings.Join(s.Covered, ", "))
			}
		case len(s.Covered) == 0:
			add(Plain, "not used", "no pod on the node has a volume to fence")
		default:
			add(Good, "fails over", "covered: "+strings.Join(s.Covered, ", "))
		}
	}
	if len(section.Rows) == 0 {
		return nil
	}
	return Document{section}
}
