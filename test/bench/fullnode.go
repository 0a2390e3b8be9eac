package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/story"
)

// fullSetting is a failure of nodes with many pods.
type fullSetting struct {
	setting
	load story.Load
	// others is the number of further nodes that fail at the same time.
	others int
	// refused makes the admission policy refuse the early deletion of stateful pods.
	refused bool
	// slack, if set, is how much longer than in the setting onlyStateful the volumes may take to move.
	slack time.Duration
}

const onlyStateful = "init: only the 7 stateful pods"

type fullSettings []fullSetting

var fullNodes = fullSettings{
	{setting: setting{name: onlyStateful, timing: fromInit}, load: story.Load{OnlyStateful: true}},
	{setting: setting{name: "init: a full node", timing: fromInit}, slack: 3 * time.Second},
	{setting: setting{name: "init: three full nodes", timing: fromInit}, others: 2, slack: 10 * time.Second},
	{setting: setting{name: "default settings: a full node"}},
}

// evictionRaces are the other paths on which Kubernetes might delete a replacement.
var evictionRaces = fullSettings{
	{setting: setting{name: "init: the leader's full node", timing: fromInit, leaderDies: true}},
	{setting: setting{name: "init: a hang", timing: withBootWait(0), hangs: true}},
	{setting: setting{name: "init: a hang, with terminating pods", timing: withBootWait(time.Minute), hangs: true}, load: story.Load{Tolerates: 10 * time.Second}},
	{setting: setting{name: "init: a policy refuses the deletions", timing: fromInit}, refused: true},
	{setting: setting{name: "init: 6 more pods reuse their names, without a claim", timing: fromInit}, load: story.Load{Operator: true}},
}

// withBootWait returns the settings from init, with a shorter wait before a power-off.
func withBootWait(d time.Duration) func(*story.Timing) {
	return func(t *story.Timing) {
		fromInit(t)
		t.StartWithin = d
		t.PowerOffAfter = max(d, t.HoldAfter)
	}
}

// fullRun is one failover. All times count from the fault, except attached, which counts from the taint.
type fullRun struct {
	tainted, attached, running, emptied time.Duration
	deleted                             int
}

// measure fails nodes with 100 pods, under the default rate limits of kube-controller-manager.
func (all fullSettings) measure(ctx context.Context, o options) (r result, err error) {
	chosen := slices.DeleteFunc(slices.Clone(all), func(s fullSetting) bool { return !strings.Contains(s.name, o.Settings) })
	runs := make([][]fullRun, len(chosen))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(max(1, o.Clusters))
	for i, s := range chosen {
		runs[i] = make([]fullRun, o.Losses)
		for j := range o.Losses {
			g.Go(func() error {
				run, err := s.run(ctx, phase(j, o.Losses))
				if err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				runs[i][j] = run
				one, _ := fullRow(s.name, []fullRun{run})
				fmt.Fprintf(os.Stderr, "%s: %s; %s\n", s.name, one.value, one.details)
				return nil
			})
		}
	}
	if err := g.Wait(); err != nil {
		return r, err
	}
	var baseline time.Duration
	for i, s := range chosen {
		w, attached := fullRow(s.name, runs[i])
		if s.name == onlyStateful {
			baseline = attached
		}
		if s.slack > 0 && baseline > 0 {
			w.target = "volumes ≤ " + formatDuration(baseline+s.slack)
			w.met = attached <= baseline+s.slack
		}
		r.add(w)
	}
	return r, nil
}

// fullRow summarizes the runs of one setting. It also returns their median time from the taint until the volumes had moved.
func fullRow(what string, runs []fullRun) (row, time.Duration) {
	var tainted, attached, running, emptied []time.Duration
	deleted := 0
	for _, run := range runs {
		tainted = append(tainted, run.tainted)
		attached = append(attached, run.attached)
		running = append(running, run.running)
		emptied = append(emptied, run.emptied)
		deleted += run.deleted
	}
	w := failoverRow(what, tainted, running)
	w.details += fmt.Sprintf("; volumes moved %s after the taint; empty after %s; %d replacements deleted", formatDuration(median(attached)), formatDuration(median(emptied)), deleted)
	return w, median(attached)
}

// run measures one failover in a new cluster, after the delay.
func (s fullSetting) run(ctx context.Context, delay time.Duration) (fullRun, error) {
	nodes := map[string]story.Kind{}
	for i := range 2*s.others + 3 { // more than half stay healthy
		nodes[fmt.Sprintf("node-%d", i)] = story.Redfish
	}
	w, err := story.New(ctx, story.Options{Timing: s.timers(), Out: io.Discard, Progress: io.Discard, Nodes: nodes})
	if err != nil {
		return fullRun{}, err
	}
	defer w.Close()
	var failing []*story.Node
	for i := range s.others + 1 {
		failing = append(failing, w.Nodes[fmt.Sprintf("node-%d", i)])
	}
	if s.refused {
		if err := w.RefuseEarlyDeletions(ctx); err != nil {
			return fullRun{}, err
		}
	}
	leader, stop, err := s.startFencer(ctx, w)
	if err != nil {
		return fullRun{}, err
	}
	defer stop()
	if err := w.Fill(ctx, s.load, failing...); err != nil {
		return fullRun{}, err
	}
	if err := wait(ctx, initWatch+delay); err != nil {
		return fullRun{}, err
	}
	failed := time.Now()
	for _, n := range failing {
		fail := n.Machine.PowerLoss
		if s.hangs {
			fail = n.Machine.Hang
		}
		if err := fail("the benchmark"); err != nil {
			return fullRun{}, err
		}
	}
	if leader != nil {
		leader.Kill()
	}
	e, err := w.AwaitEvacuation(ctx, failing...)
	return fullRun{
		tainted: e.Tainted.Sub(failed), attached: e.Attached.Sub(e.Tainted), running: e.Running.Sub(failed), emptied: e.Emptied.Sub(failed),
		deleted: len(e.DeletedReplacements),
	}, err
}
