package inspect

import (
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
)

// StorageFenceDocument says, for each node, whether a storage fence would fail its workloads over. It is empty if no node's
// group fences storage.
func StorageFenceDocument(byNode map[string]*v1alpha1.MachineStorage) document.Document {
	section := document.Section{Title: "If no provider could report on the machine", Head: []string{"node", "storage fence", "details"}}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		add := func(tone document.Tone, result, details string) {
			section.Rows = append(section.Rows, document.Row{Cells: []string{node, result, details}, Tone: tone})
		}
		switch s := byNode[node]; {
		case s == nil:
		case len(s.Unmet) > 0:
			for _, why := range s.Unmet {
				add(document.Alarming, "blocked", why)
			}
			if len(s.Covered) > 0 {
				add(document.Plain, "blocked", "covered, but held with the rest of the node: "+strings.Join(s.Covered, ", "))
			}
		case len(s.Covered) == 0:
			add(document.Plain, "not used", "no pod on the node has a volume to fence")
		default:
			add(document.Good, "fails over", "covered: "+strings.Join(s.Covered, ", "))
		}
	}
	if len(section.Rows) == 0 {
		return nil
	}
	return document.Document{section}
}
