package machines

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// A reading of the power watch can wait for its turn since before a change, and then be the next that Inspect gets.
func TestInspectRejectsAReadingWithEarlierSettings(t *testing.T) {
	pathWith := func(address, settings, credentials string) fleet.ManagementPath {
		return fleet.ManagementPath{
			Source: fencing.Source{Provider: "p", Path: address}, Driver: bmc{},
			Machine:  func(context.Context) (providers.Machine, error) { return providers.Machine{}, nil },
			Revision: func() (string, string) { return settings, credentials },
		}
	}
	current := pathWith("a", "b", "c")
	for name, k := range map[string]struct {
		path   fleet.ManagementPath
		mode   fencing.Mode
		counts bool
	}{
		"the same":       {current, fencing.Observe, true},
		"an address":     {pathWith("x", "b", "c"), fencing.Observe, false},
		"a fingerprint":  {pathWith("a", "x", "c"), fencing.Observe, false},
		"another Secret": {pathWith("a", "b", "x"), fencing.Observe, false},
		"another mode":   {current, fencing.Fence, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			none := func(int) string { return "" }
			pr := proberWithNodes(1, 0, bmc{}, none, none)
			pr.Fleet = onePath{path: current}
			n, _ := pr.Kube.Node("node-0")
			go func() {
				synctest.Wait()
				pr.inspector(pathOf{n.Name, "p"}) <- inspection{settings: settingsOf(fencing.Policy{Mode: k.mode}, k.path)}
			}()
			if _, _, ok := pr.Inspect(t.Context(), n, current); ok != k.counts {
				t.Errorf("%s: the reading counts: %t, want %t", name, ok, k.counts)
			}
		})
	}
}
