package story

import (
	"context"
	"fmt"
	"path/filepath"
)

// Scenario is a named scenario that is bound to its node and workload.
type Scenario struct {
	Name string
	Run  func(context.Context, *World) error
}

// All returns the demo's scenarios. They must run in order, because each relies on the state that the previous one
// leaves.
func All() []Scenario {
	on := func(node string, run func(context.Context, *World, *Node) error) func(context.Context, *World) error {
		return func(ctx context.Context, w *World) error { return run(ctx, w, w.Nodes[node]) }
	}
	with := func(app string, run func(context.Context, *World, *Node, string) error) func(context.Context, *World, *Node) error {
		return func(ctx context.Context, w *World, n *Node) error { return run(ctx, w, n, app) }
	}
	return []Scenario{
		{"Check", Check},
		{"PowerLoss/ipmi", on("node-1", with("db", PowerLoss))},
		{"Reset/redfish", on("node-2", with("cache", Reset))},
		{"PowerCycle/ipmi", on("node-3", with("mail", PowerCycle))},
		{"Hang/redfish", on("node-4", with("queue", Hang))},
		{"Unreachable/ipmi", on("node-3", with("ledger", Unreachable))},
		{"WrongMachine/redfish", on("node-2", with("index", WrongMachine))},
	}
}

// Demo runs all scenarios in one world.
func Demo(ctx context.Context, o Options) error {
	o.Nodes = map[string]Kind{"node-1": IPMI, "node-2": Redfish, "node-3": IPMI, "node-4": Redfish}
	return demonstrate(ctx, o, func(w *World) error {
		for _, s := range All() {
			if err := s.Run(ctx, w); err != nil {
				return fmt.Errorf("%s: %w", s.Name, err)
			}
		}
		if err := w.ShowCases(ctx); err != nil {
			return err
		}
		if err := w.ShowMachines(ctx); err != nil {
			return err
		}
		if err := w.showHistory(ctx); err != nil {
			return err
		}
		return w.expectAlerts("NodeFenced", "FencingHeld")
	})
}

// DemoOfZones runs the zone outage scenarios in a world of nine nodes.
func DemoOfZones(ctx context.Context, o Options) error {
	return demonstrate(ctx, InThreeZones(o), func(w *World) error {
		if err := ZoneOutage(ctx, w, "a", "db"); err != nil {
			return err
		}
		if err := ZoneOutageWithBMCs(ctx, w, "b", "mail"); err != nil {
			return err
		}
		return w.showHistory(ctx)
	})
}

// demonstrate calls run in a new world, and prints how to inspect that world.
func demonstrate(ctx context.Context, o Options, run func(*World) error) error {
	w, err := New(ctx, o)
	if err != nil {
		return err
	}
	defer w.Close()
	fmt.Fprintf(o.Progress, "Starting nodefence with its service account. The timers are:\n%s\n", o.Timing)
	program := findAlertmanager()
	if program != "" {
		if err := w.StartAlertmanager(program); err != nil {
			return err
		}
	}
	if err := w.StartNodefence(ctx); err != nil {
		return err
	}
	fmt.Fprint(o.Progress, w.howToFollow())
	if err := run(w); err != nil {
		return err
	}
	if err := w.GroundTruth(); err != nil || !o.Stay {
		return err
	}
	fmt.Fprint(o.Progress, "\nAll scenarios passed. The cluster keeps running until you press Ctrl-C.\n", w.howToFollow())
	<-ctx.Done()
	return nil
}

// howToFollow returns instructions for following the scenarios with an operator's usual tools.
func (w *World) howToFollow() string {
	alertmanager := "not installed (optional). To see alerts, install it and rerun the demo. On Debian: apt install prometheus-alertmanager"
	if w.alerts != nil {
		alertmanager = w.alerts.url
	}
	return fmt.Sprintf(`To follow the scenarios from another terminal, run:
  export KUBECONFIG=%s PATH=%s:%s:$PATH
  nodefence status --watch       # watch the nodes and their open cases
  nodefence explain NODE         # show why a node was or was not fenced
  nodefence history              # list closed cases
  nodefence report CASE          # show the full record of one case
  kubectl get fencingcases
Web page:      %s
Alertmanager:  %s
`, w.Cluster.Kubeconfig(), filepath.Dir(w.binary), filepath.Dir(w.Cluster.Binaries().Kubectl), w.PageURL(), alertmanager)
}
