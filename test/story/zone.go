package story

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// InThreeZones gives a world nine nodes, three in each of the zones a, b and c.
func InThreeZones(o Options) Options {
	o.Nodes = map[string]Kind{}
	o.Zones = map[string]string{}
	for _, zone := range []string{"a", "b", "c"} {
		for i := range 3 {
			name := fmt.Sprintf("%s-%d", zone, i+1)
			o.Nodes[name] = IPMI
			o.Zones[name] = zone
		}
	}
	return o
}

// outage is that of all machines of a zone.
type outage struct {
	w    *World
	zone string
	// app begins the names of the StatefulSets, one on each node of the cluster.
	app   string
	lost  []*Node
	since time.Time
}

// ZoneOutage: a zone loses its power, while its BMCs have a supply of their own. Each machine is
// proved off and released beside the others.
func ZoneOutage(ctx context.Context, w *World, zone, app string) error {
	w.Timeline.Title("Zone "+zone+" loses power", "The zone's workloads fail over concurrently, and the other zones are unaffected.\nYou get one alert for the whole outage. Then power is restored.")
	o, err := w.loseZone(ctx, zone, app)
	if err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, w.Timing.zoneFailoverLimit())
	defer cancel()
	if err := o.awaitFailover(within); err != nil {
		return err
	}
	return o.restore(ctx)
}

// ZoneOutageWithBMCs: the BMCs have lost their power, too, and nobody can say whether the machines are off. A
// person who has looked releases all with one command.
func ZoneOutageWithBMCs(ctx context.Context, w *World, zone, app string) error {
	w.Timeline.Title("Zone "+zone+" loses power, including its BMCs", "nodefence cannot read the power states, so it holds the cases.\nAn operator checks the zone, then confirms with one command that all of its machines are off.")
	o, err := w.loseZone(ctx, zone, app)
	if err != nil {
		return err
	}
	for _, n := range o.lost {
		n.BMC.Unreachable(true)
	}
	if err := each(ctx, o.lost, func(ctx context.Context, n *Node) error {
		_, err := w.WaitCase(ctx, n, o.since, "held for Unreachable", heldFor("Unreachable"))
		return err
	}); err != nil {
		return err
	}
	jane, err := w.newUser(ctx, "jane@example.com", "nodefence-operator")
	if err != nil {
		return err
	}
	if err := jane.run(ctx, "confirm-off", "-l", corev1.LabelTopologyZone+"="+zone, "--yes", "--reason", "checked on site: the data hall has no power"); err != nil {
		return err
	}
	if err := o.awaitFailover(ctx); err != nil {
		return err
	}
	for _, n := range o.lost {
		n.BMC.Unreachable(false)
	}
	return o.restore(ctx)
}

// loseZone takes the power from a zone of a cluster in which something runs on every node.
func (w *World) loseZone(ctx context.Context, zone, app string) (*outage, error) {
	// So that machines would be powered off if anything spoke for it.
	if err := w.SetMode("Fence"); err != nil {
		return nil, err
	}
	o := &outage{w: w, zone: zone, app: app}
	all := slices.Collect(maps.Values(w.Nodes))
	if err := each(ctx, all, func(ctx context.Context, n *Node) error { return w.place(ctx, o.appOf(n), n) }); err != nil {
		return nil, err
	}
	o.lost = slices.DeleteFunc(all, func(n *Node) bool { return n.Zone != zone })
	if err := w.predictImpact(ctx, o.lost...); err != nil {
		return nil, err
	}
	o.since = time.Now()
	for _, n := range o.lost {
		w.fail(n, "%s loses power", n.Machine.PowerLoss)
	}
	return o, nil
}

func (o *outage) appOf(n *Node) string { return o.app + "-" + n.Name }

// awaitFailover waits until all workloads of the zone run elsewhere.
func (o *outage) awaitFailover(ctx context.Context) error {
	return each(ctx, o.lost, func(ctx context.Context, n *Node) error {
		return o.w.awaitFailover(ctx, n, o.appOf(n), o.since)
	})
}

// restore lets the power come back, and sees that people were told once, and that nothing was done to
// anybody else.
func (o *outage) restore(ctx context.Context) error {
	if err := o.w.expectOnlyAlert("FencingStorm"); err != nil {
		return err
	}
	if err := each(ctx, o.lost, func(ctx context.Context, n *Node) error {
		if err := o.w.restore(ctx, n, o.since, n.Machine.PowerRestore); err != nil {
			return err
		}
		return o.w.place(ctx, o.appOf(n)+"-new", n)
	}); err != nil {
		return err
	}
	o.w.Timeline.Add("scenario", "the nodes in zone %s accept pods again", o.zone)
	if err := o.checkOthersUnaffected(); err != nil {
		return err
	}
	return o.w.GroundTruth()
}

// checkOthersUnaffected sees that no machine was powered off but by the story, and that the pods of the other
// zones have never left their nodes.
func (o *outage) checkOthersUnaffected() error {
	o.w.watch.mu.Lock()
	defer o.w.watch.mu.Unlock()
	for _, n := range o.w.Nodes {
		if off, _ := n.Machine.History().Last(lab.PoweredOff); off.At.After(o.since) && off.By != "the story" {
			return failf("machine %s was powered off by %s", n.Name, off.By)
		}
		if at, left := o.w.watch.gone[o.appOf(n)+"-0"]; left && n.Zone != o.zone {
			return failf("the pod of node %s left it at %s", n.Name, at.Format(time.TimeOnly))
		}
	}
	return nil
}

// zoneFailoverLimit is how long it may take from the failure of a zone until its workloads run
// elsewhere: until its nodes are suspected, the proof, podgc's 20 s, and the start of the pods. If one
// node waited for the other, each would take podgc's time.
func (t Timing) zoneFailoverLimit() time.Duration {
	return t.suspected() + t.HoldDomain + 2*t.Interval + 20*time.Second + 15*time.Second
}

// each does something with several nodes at once.
func each(ctx context.Context, nodes []*Node, do func(context.Context, *Node) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range nodes {
		g.Go(func() error { return do(ctx, n) })
	}
	return g.Wait()
}
