package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// setting is one configuration of the cluster and nodefence.
type setting struct {
	name   string
	kind   story.Kind
	timing func(*story.Timing)
	// byScript runs the baseline script instead of nodefence.
	byScript bool
	// leaderDies runs two replicas, with the leader on the machine that loses power. The target then applies to the taint.
	leaderDies bool
	// hangs makes the machines hang in Fence mode, instead of losing power.
	hangs  bool
	target time.Duration
}

// timers returns the setting's timers.
func (s setting) timers() story.Timing {
	t := story.Defaults()
	if s.timing != nil {
		s.timing(&t)
	}
	return t
}

// fromInit applies the settings that nodefence init writes for BMCs.
func fromInit(t *story.Timing) { t.Fast = true }

func settings() []setting {
	fast := func(t *story.Timing) {
		t.Fast = true
		t.Hold = 10 * time.Second
	}
	return []setting{
		{name: "baseline: a script with ipmitool and kubectl", kind: story.IPMI, byScript: true},
		{name: "default settings", kind: story.IPMI, target: 80 * time.Second},
		{name: "settings from nodefence init, Redfish", kind: story.Redfish, target: 60 * time.Second, timing: fromInit},
		{name: "settings from nodefence init, the leader dies too", kind: story.Redfish, leaderDies: true, target: 60 * time.Second, timing: fromInit},
		{name: "settings from nodefence init, QEMU", kind: story.Libvirt, target: 30 * time.Second, timing: fast},
		{name: "measured hardware, all faster settings", kind: story.IPMI, target: 15 * time.Second, timing: func(t *story.Timing) {
			fast(t)
			t.Watch = time.Second
			t.Interval = time.Second
			t.StatusEvery = 2 * time.Second
		}},
	}
}

// choose returns the settings that -settings selects.
func (o options) choose(all []setting) []setting {
	return slices.DeleteFunc(slices.Clone(all), func(s setting) bool { return !strings.Contains(s.name, o.Settings) })
}

// measureRecovery cuts the power of machines in each setting. The control plane is real, and uses
// Kubernetes' defaults unless the setting changes them.
func measureRecovery(ctx context.Context, o options) (r result, err error) {
	var latencies []time.Duration
	var first time.Duration
	chosen := o.choose(settings())
	measured, errs := make([][]story.Moments, len(chosen)), make([]error, len(chosen))
	var g errgroup.Group
	g.SetLimit(max(1, o.Clusters))
	for i, s := range chosen {
		g.Go(func() error {
			if ctx.Err() == nil {
				fmt.Fprintln(os.Stderr, "Starting:", s.name)
				measured[i], errs[i] = s.measure(ctx, o.Losses)
			}
			return ctx.Err()
		})
	}
	if err := g.Wait(); err != nil {
		return r, err
	}
	for i, s := range chosen {
		fmt.Fprintln(os.Stderr, "Setting:", s.name)
		all, err := measured[i], errs[i]
		if err != nil { // still report the other settings
			fmt.Fprintf(os.Stderr, "bench: %s: %v\n", s.name, err)
			r.add(row{what: s.name, value: "not measured"})
			continue
		}
		if !s.byScript {
			printPhases(os.Stderr, s.timers(), all)
		}
		for _, m := range all {
			if !s.byScript && !s.leaderDies {
				latencies = append(latencies, m.Latency)
			}
		}
		slices.SortFunc(all, func(a, b story.Moments) int { return int(a.Running.Sub(a.Failed) - b.Running.Sub(b.Failed)) })
		middle := all[(len(all)-1)/2]
		tainted, running := each(all, untilTainted), each(all, untilRunning)
		took := median(running)
		if first == 0 {
			first = took
		}
		w := failoverRow(s.name, tainted, running)
		w.ratio = ratio(took, first)
		if s.target > 0 {
			w.target = "≤ " + formatDuration(s.target)
			w.met = took <= s.target
		}
		if s.leaderDies {
			w.target = "tainted " + w.target
			w.met = median(tainted) <= s.target
		}
		r.add(w)
		r.bars = append(r.bars, bar{label: s.name, parts: stages(middle)})
	}
	if len(latencies) > 0 {
		m := median(latencies)
		r.add(row{what: "time to apply the taint, once the node is NotReady and the proof's last reading has arrived", value: formatDuration(m), details: fmt.Sprintf("longest of %d: %s", len(latencies), formatDuration(at(latencies, 1))), target: "p99 < 250 ms", met: at(latencies, .99) < 250*time.Millisecond})
	}
	return r, nil
}

// failoverRow summarizes the times from several faults to their taints, and to their running pods.
func failoverRow(what string, tainted, running []time.Duration) row {
	return row{
		what: what, value: formatDuration(median(running)),
		details: fmt.Sprintf("tainted after %s; range %s to %s", formatDuration(median(tainted)), formatDuration(slices.Min(running)), formatDuration(slices.Max(running))),
	}
}

func untilTainted(m story.Moments) time.Duration { return m.Tainted.Sub(m.Failed) }
func untilRunning(m story.Moments) time.Duration { return m.Running.Sub(m.Failed) }

func each(all []story.Moments, f func(story.Moments) time.Duration) (out []time.Duration) {
	for _, m := range all {
		out = append(out, f(m))
	}
	return out
}

// measure makes several machines fail. A world has only one QEMU machine and one standby, so
// each loss that uses those needs a new world.
func (s setting) measure(ctx context.Context, losses int) (all []story.Moments, err error) {
	if s.timers().Unattended {
		return measureSilentHangs(ctx, losses)
	}
	if s.kind != story.Libvirt && !s.leaderDies {
		return s.inOneWorld(ctx, losses, 0)
	}
	for i := range losses {
		one, err := s.inOneWorld(ctx, 1, phase(i, losses))
		if err != nil {
			return nil, err
		}
		all = append(all, one...)
	}
	return all, nil
}

// phase returns the delay of the i-th of n power losses. It spreads them evenly over the period of the pod garbage collector. An odd
// n also spreads them over the heartbeat's period, which is half as long.
func phase(i, n int) time.Duration {
	return controlplane.CollectorPeriod * time.Duration(i) / time.Duration(n)
}

// inOneWorld makes several machines fail, each in its own phase after the delay.
func (s setting) inOneWorld(ctx context.Context, losses int, delay time.Duration) ([]story.Moments, error) {
	nodes := map[string]story.Kind{}
	for i := range 2*losses + 1 { // more than half stay healthy
		kind := s.kind
		if kind == story.Libvirt && i > 0 {
			kind = story.IPMI
		}
		nodes[fmt.Sprintf("node-%d", i)] = kind
	}
	w, err := story.New(ctx, story.Options{Timing: s.timers(), Out: io.Discard, Progress: io.Discard, Nodes: nodes, MaxConcurrent: losses})
	if err != nil {
		return nil, err
	}
	defer w.Close()
	leader, stop, err := s.startFencer(ctx, w)
	if err != nil {
		return nil, err
	}
	defer stop()
	for i := range losses {
		if err := w.Place(ctx, fmt.Sprintf("app%d", i), w.Nodes[fmt.Sprintf("node-%d", i)]); err != nil {
			return nil, err
		}
	}
	if err := wait(ctx, settled); err != nil {
		return nil, err
	}
	all := make([]story.Moments, losses)
	g, ctx := errgroup.WithContext(ctx)
	for i := range all {
		g.Go(func() (err error) {
			if err := wait(ctx, delay+phase(i, losses)); err != nil {
				return err
			}
			n, app := w.Nodes[fmt.Sprintf("node-%d", i)], fmt.Sprintf("app%d", i)
			if s.hangs {
				all[i], err = hang(ctx, w, n, app)
			} else {
				all[i], err = w.MeasureWith(ctx, n, app, leader)
			}
			return err
		})
	}
	return all, g.Wait()
}

// startFencer starts nodefence or the baseline script. leader is nil unless the leader is to die with node-0.
func (s setting) startFencer(ctx context.Context, w *story.World) (leader *controlplane.Process, stop func(), err error) {
	if s.hangs {
		if _, err := w.WriteConfig("Fence"); err != nil {
			return nil, nil, err
		}
	}
	switch {
	case s.byScript:
		stop, err = startScript(ctx, w)
		return nil, stop, err
	case s.leaderDies:
		leader, err = w.StartReplicas(ctx, w.Nodes["node-0"], w.Nodes["node-1"])
		return leader, leader.Kill, err
	}
	return nil, func() {}, w.StartNodefence(ctx)
}

// defaultStatusEvery is how often a kubelet looks for newly attached volumes (nodeStatusUpdateFrequency).
const defaultStatusEvery = 10 * time.Second

// span is the earliest and the latest time after a power loss at which the timers allow a phase to end.
type span struct{ earliest, latest time.Duration }

func (s span) plus(least, most time.Duration) span { return span{s.earliest + least, s.latest + most} }
func (s span) after(o span) span                   { return span{max(s.earliest, o.earliest), max(s.latest, o.latest)} }

// printPhases prints when each phase of each failover ended, counted from the power loss. Next to that, it prints the range that
// the proof window and the timers of Kubernetes would allow if everything else took no time and the leader survived.
func printPhases(out io.Writer, t story.Timing, all []story.Moments) {
	renewed := span{-t.Lease / 4, 0}
	late := max(t.SuspectAfter, t.Lease*3/8)
	suspected := renewed.plus(late, late)
	read := suspected
	if t.Watch > 0 {
		read = span{0, min(t.Watch, late)}
	}
	proved := read.plus(t.Hold, t.Hold)
	notReady, collected := renewed.plus(t.GracePeriod, t.GracePeriod+t.MonitorPeriod), controlplane.CollectorPeriod
	if t.Fast {
		notReady, collected = proved.after(suspected), 0
	}
	tainted := proved.after(notReady)
	gone := tainted.plus(0, collected)
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "  Phase\tTimers allow\tEach failover")
	for _, p := range []struct {
		name   string
		bounds span
		end    func(story.Moments) time.Time
	}{
		{"first Off reading", read, func(m story.Moments) time.Time { return m.FirstOff }},
		{"standby leads", span{t.LeaderLease - t.LeaderRetry, t.LeaderLease + t.LeaderRetry*22/5}, func(m story.Moments) time.Time { return m.TakenOver }}, // Two polls, with client-go's jitter.
		{"proof complete", proved, func(m story.Moments) time.Time { return m.Proved }},
		{"NotReady", notReady, func(m story.Moments) time.Time { return m.NotReady }},
		{"taint", tainted, func(m story.Moments) time.Time { return m.Tainted }},
		{"pod deleted", gone, func(m story.Moments) time.Time { return m.Gone }},
		{"volume detached", gone, func(m story.Moments) time.Time { return m.Detached }},
		{"volume attached", gone, func(m story.Moments) time.Time { return m.Attached }},
		{"pod running", gone.plus(0, cmp.Or(t.StatusEvery, defaultStatusEvery)), func(m story.Moments) time.Time { return m.Running }},
	} {
		if p.end(all[0]).IsZero() {
			continue
		}
		fmt.Fprintf(w, "  %s\t%.0f to %.0f s", p.name, p.bounds.earliest.Seconds(), p.bounds.latest.Seconds())
		for _, m := range all {
			fmt.Fprintf(w, "\t%.1f s", p.end(m).Sub(m.Failed).Seconds())
		}
		fmt.Fprintln(w)
	}
	_ = w.Flush() // there is nowhere to report the error
}

// stages returns the duration of each step of a failover, in order.
func stages(m story.Moments) []stage {
	last := m.Failed
	var out []stage
	for _, s := range []struct {
		name string
		end  time.Time
	}{{"detection", cmp.Or(m.FirstOff, m.Suspected)}, {"proof", m.Proved}, {"wait for NotReady", m.NotReady}, {"taint", m.Tainted}, {"pod deletion", m.Gone}, {"volume attachment", m.Attached}, {"pod start", m.Running}} {
		took := max(0, s.end.Sub(last))
		out = append(out, stage{s.name, took})
		last = last.Add(took)
	}
	return out
}
