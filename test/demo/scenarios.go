package main

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/demo/internal/embedded"
	"github.com/nodefence/nodefence/test/story"
)

// scenario is a failure of one node, which runs a StatefulSet named app.
type scenario struct {
	name, node, app string
	run             func(ctx context.Context, w *story.World, n *story.Node, app string) error
}

// With these nodes and scenarios, each driver has one failover and one reboot that must not cause a taint.
var (
	fourNodes     = map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.Redfish, "node-4": story.IPMI}
	fourScenarios = []scenario{
		{"power loss", "node-1", "db", story.PowerLoss},
		{"reset", "node-2", "cache", story.Reset},
		{"power cycle", "node-3", "mail", story.PowerCycle},
		{"hung machine", "node-4", "queue", story.Hang},
	}
)

const introduction = `nodefence demo: a power loss, a reset, a power cycle and a hung machine.
%s Press Ctrl-C to stop at any time.

Real:       nodefence's controller, its Redfish and IPMI drivers, and its web page.
            The drivers use HTTPS and IPMI 2.0 over loopback.
Simulated:  the machines, their BMCs (management controllers), and Kubernetes. The cluster is an in-memory
            API server with stand-ins for the kubelets and controllers, which move pods faster than real ones.
            To use a real Kubernetes control plane instead, run: make demo-real

%s

`

// embeddedDemo runs scenarios on the embedded cluster, with the controller in this process.
type embeddedDemo struct {
	nodes     map[string]story.Kind
	scenarios []scenario
	// finish is called after all scenarios have passed, while the web page is still being served.
	finish func(ctx context.Context, pageURL string)
}

// run returns an error if a scenario fails or nodefence taints the node of a running machine.
func (d embeddedDemo) run(ctx context.Context, o story.Options) error {
	duration, timers := "The first failover takes about 25 seconds, and all four scenarios about 2 minutes.", "The timers are shortened:\n"
	if o.Timing == story.Defaults() {
		duration, timers = "With the default timers, this takes about 15 minutes.", "The timers are the defaults:\n"
	}
	fmt.Fprintf(o.Progress, introduction, duration, timers+o.Timing.String())

	cluster := embedded.Start(embedded.Options{GracePeriod: o.Timing.GracePeriod, LeaseDuration: o.Timing.Lease})
	defer cluster.Close()
	o.Nodes = d.nodes
	return alongside(ctx, cluster.Run, func(ctx context.Context) error {
		w, err := story.NewEmbedded(ctx, o, cluster)
		if err != nil {
			return err
		}
		defer w.Close()
		c, err := newController(ctx, w, cluster.RESTConfig())
		if err != nil {
			return fmt.Errorf("start nodefence: %w", err)
		}
		return alongside(ctx, c.run, func(ctx context.Context) error { return d.runScenarios(ctx, w, c.pageURL()) })
	})
}

// alongside runs task while service runs, and waits for both. If service fails, task is cancelled
// and the error is that of service.
func alongside(ctx context.Context, service, task func(context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return service(ctx) })
	g.Go(func() error {
		err := task(ctx)
		if err == nil {
			stop() // On an error, the group cancels ctx after it has recorded the error.
		}
		return err
	})
	return g.Wait()
}

func (d embeddedDemo) runScenarios(ctx context.Context, w *story.World, page string) error {
	w.Timeline.Text("Starting nodefence, which first records the identity of each machine ...\n")
	if err := w.WaitLearned(ctx); err != nil {
		return err
	}
	for i, s := range d.scenarios {
		w.Timeline.Text(fmt.Sprintf("\nScenario %d of %d. Follow it on the web page: %s\n", i+1, len(d.scenarios), page))
		if err := s.runIn(ctx, w); err != nil {
			return fmt.Errorf("%s on %s: %w", s.name, s.node, err)
		}
	}
	w.Timeline.Text("\nAll scenarios passed. The machines' own power histories confirm that each taint was applied while the machine was off.\n")
	w.Timeline.Flush()
	d.finish(ctx, page)
	return nil
}

// runIn runs the scenario, and checks all taints so far against the machines' true power states.
func (s scenario) runIn(ctx context.Context, w *story.World) error {
	ctx, cancel := context.WithTimeout(ctx, 10*w.Timing.StartWithin)
	defer cancel()
	err := s.run(ctx, w, w.Nodes[s.node], s.app)
	if violation := w.GroundTruth(); violation != nil {
		return violation
	}
	return err
}
