package page

import (
	"context"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

var screenshotDir = flag.String("pictures", "", "directory for a screenshot of each page")

var laptop = screen{name: "desktop", width: 1280, height: 800}

// screens are the emulated devices, in light and dark mode.
var screens = []screen{
	laptop,
	{name: "dark", width: 1280, height: 800, dark: true},
	{name: "tablet", width: 820, height: 1180, touch: true},
	{name: "phone", width: 390, height: 844, dark: true, touch: true},
}

// TestPages checks the pages while one node has failed over and another is held because its BMC is unreachable. They
// must work on every screen, without a mouse, and with a screen reader.
func TestPages(t *testing.T) {
	if testing.Short() {
		t.Skip("needs the control plane; skipped with -short")
	}
	chromium, axe := peers.Require(t, "chromium"), fetchAxe(t)
	ctx, w, _ := world(t, story.FleetOptions{Nodes: 12, Domains: 3}) // The pages must report these unreachable machines.
	must(t, w.Place(ctx, "db", w.Nodes["node-1"]))
	must(t, w.Place(ctx, "queue", w.Nodes["node-2"]))
	since := time.Now()
	w.Nodes["node-2"].BMC.Unreachable(true)
	for _, node := range []string{"node-1", "node-2"} {
		must(t, w.Nodes[node].Machine.PowerLoss("the pages are to show it"))
	}
	moved, err := w.WaitCase(ctx, w.Nodes["node-1"], since, "recorded as failed over", func(fc *v1alpha1.FencingCase) bool {
		return len(fc.Status.Workloads) > 0 && fc.Status.Workloads[0].RunsSince != nil
	})
	must(t, err)
	held, err := w.WaitCase(ctx, w.Nodes["node-2"], since, "held", func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.Hold != nil && fc.Status.Hold.Reason == "Unreachable"
	})
	must(t, err)

	for _, s := range screens {
		t.Run(s.name, func(t *testing.T) {
			b := open(ctx, t, chromium, s)
			b.await(t, w.PageURL(), "12 nodes could not be fenced") // Wait for the periodic check.
			for _, p := range []struct {
				name, path string
				want       []string
				hasDiagram bool
			}{
				{"fleet", "", []string{"1 node needs attention", "Needs attention", "node-2", "default statefulset/queue", "nodefence confirm-off node-2 --reason WHY", "Can wait", "node-1", "13 of 15 nodes are Ready"}, false},
				{"case", "/cases/" + held.Name, []string{"Case of node-2", "What to do", "nodefence confirm-off node-2 --reason WHY", "Timeline (newest first)"}, true},
				{"moved", "/cases/" + moved.Name, []string{"Case of node-1", "proved off", "runs on node-3", "statefulset/db", "Timeline (newest first)"}, true},
				{"nodes", "/nodes?condition=in+a+case", []string{"2 nodes found", "node-1", "node-2"}, false},
				{"namespace", "/../namespaces/default", []string{"default: 1 StatefulSet with lost pods", "statefulset/queue", "node-2", "Lost pod queue-0"}, true},
				{"cases", "/cases", []string{"2 cases", held.Name, moved.Name}, false},
				{"node", "/nodes/node-2", []string{"Cases of node-2", held.Name}, false},
				{"no-namespace", "/namespaces/defualt", []string{"defualt: no pods found", "check the spelling"}, false},
				{"no-page", "/cases/none", []string{"Page not found"}, false},
			} {
				t.Run(p.name, func(t *testing.T) {
					text := b.visit(t, w.PageURL()+p.path)
					for _, want := range p.want {
						if !containsText(text, want) {
							t.Errorf("the page does not contain %q:\n%s", want, text)
						}
					}
					b.checkWidth(t)
					b.checkDiagram(t, p.hasDiagram)
					b.checkAccessibility(t, axe)
					b.checkTables(t)
					b.screenshot(t, p.name+"-"+s.name)
				})
			}
			b.checkKeyboard(t, w.PageURL())
			b.checkCopy(t, w.PageURL(), "nodefence confirm-off node-2 --reason WHY")
		})
	}
}

// shortGrace is the shortest node grace period that suits a fleet, which renews its Leases every 10 seconds.
const shortGrace = 20 * time.Second

// world starts nodefence on a real control plane, with three nodes that have kubelets and BMCs, and with a fleet.
func world(t *testing.T, o story.FleetOptions) (context.Context, *story.World, *story.Fleet) {
	t.Helper()
	return worldWithGrace(t, o, shortGrace)
}

func worldWithGrace(t *testing.T, o story.FleetOptions, grace time.Duration) (context.Context, *story.World, *story.Fleet) {
	t.Helper()
	if _, err := controlplane.EnsureBinaries(t.Context(), logTo{t}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	t.Cleanup(cancel)
	timing := story.Shortened()
	timing.GracePeriod = grace
	w, err := story.New(ctx, story.Options{
		Timing: timing, Out: logTo{t}, Progress: logTo{t},
		Nodes: map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish},
	})
	must(t, err)
	t.Cleanup(w.Close)
	fleet, err := w.AddFleet(ctx, o)
	must(t, err)
	must(t, w.StartNodefence(ctx))
	return ctx, w, fleet
}

type logTo struct{ t testing.TB }

var _ io.Writer = logTo{}

func (l logTo) Write(b []byte) (int, error) {
	l.t.Log(strings.TrimRight(string(b), "\n"))
	return len(b), nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path string, body []byte) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, body, 0o644))
}
