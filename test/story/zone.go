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

// InThreeZones returns o with nine nodes, three in each of the zones a, b and c.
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

// outage is a power loss of all machines in a zone.
type outage struct {
	w    *World
	zone string
	// app is the name prefix of the StatefulSets, one of which runs on each node.
	app   string
	lost  []*Node
	since time.Time
}

// ZoneOutage cuts the power of a zone whose BMCs have their own supply. nodefence must fence the nodes concurrently.
func ZoneOutage(ctx context.Context, w *World, zone, app string) error {
	w.Timeline.Title("Zone "+zone+" loses power", "The zone's workloads fail over concurrently, and the other zones are unaffected.\nNobody is paged. Then power is restored.")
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

// ZoneOutageWithBMCs cuts the power of a zone and its BMCs, so that nodefence cannot prove anything. An operator then
// confirms with one command that all the machines are off.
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
	return o.restore(ctx, "FencingStorm")
}

// loseZone places a workload on every node, then cuts the power of one zone.
func (w *World) loseZone(ctx context.Context, zone, app string) (*outage, error) {
	// Use Fence mode, so that a wrong decision to power off would be visible.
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

// restore powers the zone on, and checks that there were only the given pages and that the other zones were unaffected.
func (o *outage) restore(ctx context.Context, pages ...string) error {
	if err := o.w.expectOnlyAlert(pages...); err != nil {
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

// checkOthersUnaffected checks that only the scenario powered machines off, and that the pods in other zones stayed on
// their nodes.
func (o *outage) checkOthersUnaffected() error {
	o.w.watch.mu.Lock()
	defer o.w.watch.mu.Unlock()
	for _, n := range o.w.Nodes {
		if off, _ := n.Machine.History().Last(lab.PoweredOff); off.At.After(o.since) && off.By != "the story" {
			return failf("machine %s was powered off by %s", n.Name, off.By)
		}
		if at, left := o.w.watch.gone[o.appOf(n)+"-0"]; left && n.Zone != o.zone {
			return failf("the pod on healthy node %s was deleted at %s", n.Name, at.Format(time.TimeOnly))
		}
	}
	return nil
}

// zoneFailoverLimit returns the time limit for a zone's failover: detection, the proof, 20 s for the pod garbage
// collector, and pod startup. If the nodes were fenced one by one, each would add a garbage collection period.
func (t Timing) zoneFailoverLimit() time.Duration {
	return t.suspected() + t.HoldDomain + 2*t.Interval + 20*time.Second + 15*time.Second
}

// each calls do concurrently for all the nodes.
func each(ctx context.Context, nodes []*Node, do func(context.Context, *Node) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range nodes {
		g.Go(func() error { return do(ctx, n) })
	}
	return g.Wait()
}
