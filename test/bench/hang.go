package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/story"
)

var hangSettings = []setting{
	{name: "default settings in Fence mode", kind: story.IPMI, hangs: true},
	{name: "taint.fast, powerOff.startWithin 2 min", kind: story.IPMI, hangs: true, timing: func(t *story.Timing) {
		fromInit(t)
		t.StartWithin = 2 * time.Minute
	}},
	unattended,
}

// measureHangs is measureRecovery for machines that stay on until nodefence powers them off.
func measureHangs(ctx context.Context, o options) (result, error) {
	chosen := o.choose(hangSettings)
	r := result{rows: make([]row, len(chosen))}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(max(1, o.Clusters))
	for i, s := range chosen {
		g.Go(func() error {
			all, err := s.measure(ctx, o.Losses)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			r.rows[i] = failoverRow(s.name, each(all, untilTainted), each(all, untilRunning))
			return nil
		})
	}
	return r, g.Wait()
}

// hang hangs the machine on which app was placed, and waits until the app runs elsewhere. It sets only Failed, Tainted and Running.
func hang(ctx context.Context, w *story.World, n *story.Node, app string) (m story.Moments, err error) {
	m.Failed = time.Now()
	if err := n.Machine.Hang("the benchmark"); err != nil {
		return m, err
	}
	c, err := w.WaitCase(ctx, n, m.Failed, "tainted after a power-off", func(c *v1alpha1.FencingCase) bool {
		return c.Status.PowerOff != nil && c.Status.Taint != nil && c.Status.Taint.AppliedAt != nil
	})
	if err != nil {
		return m, err
	}
	ctx, cancel := context.WithTimeout(ctx, w.Timing.MaxWait)
	defer cancel()
	if _, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name); err != nil {
		return m, err
	}
	m.Tainted, m.Running = c.Status.Taint.AppliedAt.Time, time.Now()
	return m, w.GroundTruth()
}
