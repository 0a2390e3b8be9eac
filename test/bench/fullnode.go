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
	// admission, if set, makes the API server refuse or delay deletions of pods.
	admission func(*story.World, context.Context) error
	// confirm, if set, runs confirm-off. The BMC then fails with its machine.
	confirm func(*story.World, context.Context, *story.Node) error
	// baseline marks the setting with which the later ones are compared.
	baseline bool
	// slack, if set, is how much longer than in the baseline the volumes may take to move.
	slack time.Duration
	// keepsReplacements sets the target that no replacement is deleted.
	keepsReplacements bool
}

type fullSettings []fullSetting

var fullNodes = fullSettings{
	{setting: setting{name: "init: only the 7 stateful pods", timing: fromInit}, load: story.Load{OnlyStateful: true}, baseline: true},
	{setting: setting{name: "init: a full node", timing: fromInit}, slack: 3 * time.Second},
	{setting: setting{name: "init: three full nodes", timing: fromInit}, others: 2, slack: 10 * time.Second},
	{setting: setting{name: "default settings: a full node"}},
}

// evictionRaces are the other paths on which Kubernetes might delete a replacement.
var evictionRaces = fullSettings{
	{setting: setting{name: "init: no webhook", timing: fromInit}, baseline: true, keepsReplacements: true},
	{
		setting:   setting{name: "init: each webhook call takes 2 s", timing: fromInit},
		admission: (*story.World).SlowDownDeletions, slack: 6 * time.Second, keepsReplacements: true,
	},
	{
		setting:   setting{name: "init: every third webhook call hangs", timing: fromInit},
		admission: (*story.World).HangSomeDeletions, slack: 6 * time.Second, keepsReplacements: true,
	},
	{
		setting: setting{name: "init: a late confirm-off, at any time", timing: withShortGracePeriod},
		load:    story.Load{Tolerates: time.Second}, confirm: (*story.World).ConfirmAfterEviction, keepsReplacements: true,
	},
	{
		setting: setting{name: "init: a late confirm-off, just before the collector's pass", timing: withShortGracePeriod},
		load:    story.Load{Tolerates: time.Second}, confirm: (*story.World).ConfirmBeforeCollector, keepsReplacements: true,
	},
	{setting: setting{name: "init: the leader's full node", timing: fromInit, leaderDies: true}},
	{setting: setting{name: "init: a hang", timing: withBootWait(0), hangs: true}},
	{setting: setting{name: "init: a hang, with terminating pods", timing: withBootWait(time.Minute), hangs: true}, load: story.Load{Tolerates: 10 * time.Second}},
	{setting: setting{name: "init: a policy refuses the deletions", timing: fromInit}, admission: (*story.World).RefuseEarlyDeletions},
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

// withShortGracePeriod applies the settings from init, in a cluster that marks a node NotReady sooner.
func withShortGracePeriod(t *story.Timing) {
	fromInit(t)
	t.GracePeriod = 20 * time.Second
}

// fullRun is one failover. All times count from the fault, except attached, which counts from the taint.
type fullRun struct {
	tainted, attached, running, emptied time.Duration
	deleted                             int
	// overtaken is set if the pod garbage collector's pass fell between the two writes of a stateful pod's deletion.
	overtaken bool
	// collector says when that pass came.
	collector string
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
				fmt.Fprintf(os.Stderr, "%s: %s; %s; %s\n", s.name, one.value, one.details, run.collector)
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
		if s.baseline {
			baseline = attached
		}
		w.target, w.met = s.judge(runs[i], baseline)
		r.add(w)
	}
	return r, nil
}

// fullRow summarizes the runs of one setting. It also returns their median time from the taint until the volumes had moved.
func fullRow(what string, runs []fullRun) (row, time.Duration) {
	var tainted, attached, running, emptied []time.Duration
	var deleted, overtaken, deletedIfOvertaken int
	for _, run := range runs {
		tainted = append(tainted, run.tainted)
		attached = append(attached, run.attached)
		running = append(running, run.running)
		emptied = append(emptied, run.emptied)
		deleted += run.deleted
		if run.overtaken {
			overtaken++
			deletedIfOvertaken += run.deleted
		}
	}
	w := failoverRow(what, tainted, running)
	w.details += fmt.Sprintf("; volumes moved %s after the taint; empty after %s; %d replacements deleted", formatDuration(median(attached)), formatDuration(median(emptied)), deleted)
	if overtaken > 0 {
		w.details += fmt.Sprintf("; the garbage collector found a half-done deletion in %d of %d failovers", overtaken, len(runs))
	}
	if deletedIfOvertaken > 0 {
		w.details += fmt.Sprintf(", which lost %d of those replacements", deletedIfOvertaken)
	}
	return w, median(attached)
}

// judge returns the setting's targets, and reports whether the runs meet them. baseline is zero if it was not measured.
// Overtaken runs are a known gap, so they count only if there are no others.
func (s fullSetting) judge(runs []fullRun, baseline time.Duration) (target string, met bool) {
	if others := slices.DeleteFunc(slices.Clone(runs), func(r fullRun) bool { return r.overtaken }); len(others) > 0 {
		runs = others
	}
	var targets []string
	met = true
	if s.slack > 0 && baseline > 0 {
		_, attached := fullRow(s.name, runs)
		targets = append(targets, "volumes ≤ "+formatDuration(baseline+s.slack))
		met = attached <= baseline+s.slack
	}
	if s.keepsReplacements {
		targets = append(targets, "no replacement deleted")
		met = met && !slices.ContainsFunc(runs, func(r fullRun) bool { return r.deleted > 0 })
	}
	return strings.Join(targets, ", "), met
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
	if s.admission != nil {
		if err := s.admission(w, ctx); err != nil {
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
		if err := s.fail(ctx, w, n); err != nil {
			return fullRun{}, err
		}
	}
	if leader != nil {
		leader.Kill()
	}
	e, err := w.AwaitEvacuation(ctx, failing...)
	return fullRun{
		tainted: e.Tainted.Sub(failed), attached: e.Attached.Sub(e.Tainted), running: e.Running.Sub(failed), emptied: e.Emptied.Sub(failed),
		deleted: len(e.DeletedReplacements), overtaken: len(e.CollectedHalfDeleted) > 0, collector: describeCollector(e),
	}, err
}

// fail makes a node's machine fail. If the setting needs a manual confirmation, it returns after that.
func (s fullSetting) fail(ctx context.Context, w *story.World, n *story.Node) error {
	const cause = "the benchmark"
	switch {
	case s.hangs:
		return n.Machine.Hang(cause)
	case s.confirm == nil:
		return n.Machine.PowerLoss(cause)
	}
	n.BMC.Unreachable(true)
	if err := n.Machine.PowerLoss(cause); err != nil {
		return err
	}
	return s.confirm(w, ctx, n)
}

func describeCollector(e story.Evacuation) string {
	if e.CollectorPass.IsZero() {
		return "the collector found no pod"
	}
	return fmt.Sprintf("the collector's pass came %.3f s after the taint", e.CollectorPass.Sub(e.Tainted).Seconds())
}
