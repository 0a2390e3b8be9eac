package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/story"
)

const (
	fastest, slowest = 20 * time.Millisecond, 30 * time.Second
	profiled         = "127.0.0.1:19470"
	// settled is the time to fill the caches, elect a leader and reconcile every node once.
	settled = 45 * time.Second
	// Targets for 5,000 idle nodes, in bytes and in % of a core.
	idleMemory, idleCore = 100e6, 2
)

// measureScale measures the controller in the large cluster, then in a smaller one with the same
// share of failures. On a single host, the large cluster's API server may be the bottleneck.
func measureScale(ctx context.Context, o options) (r result, err error) {
	sizes := []options{o}
	if o.Smaller > 0 {
		smaller := o
		smaller.Nodes = o.Smaller
		smaller.Aged = 0
		smaller.Failures = o.Failures * o.Smaller / o.Nodes
		sizes = append(sizes, smaller)
	}
	for _, size := range sizes {
		one, err := measureCluster(ctx, size)
		if err != nil {
			return r, err
		}
		r.rows = append(r.rows, one.rows...)
	}
	return r, nil
}

// measureCluster measures the controller while it is idle, and while many machines fail.
func measureCluster(ctx context.Context, o options) (result, error) {
	timing := story.Defaults()
	so := story.Options{Timing: timing, Out: io.Discard, Progress: os.Stderr, Large: true, AtOnce: o.Nodes, Flags: o.controllerFlags()}
	w, err := story.New(ctx, so)
	if err != nil {
		return result{}, err
	}
	defer w.Close()
	begin := time.Now()
	fleet, err := w.AddFleet(ctx, story.FleetOptions{Nodes: o.Nodes, PodsEach: o.Pods, Domains: o.Domains, BMCs: true})
	if err != nil {
		return result{}, err
	}
	fmt.Fprintf(os.Stderr, "%d nodes after %s\n", o.Nodes, time.Since(begin).Round(time.Second))
	if err := w.StartNodefence(ctx); err != nil {
		return result{}, err
	}
	r := result{}
	if err := idle(ctx, w, o, &r); err != nil || o.Failures == 0 {
		return r, err
	}
	flapping, calm := context.WithCancel(ctx)
	defer calm()
	var g errgroup.Group
	g.Go(func() error {
		return fleet.Flap(flapping, o.Nodes/100, w.Timing.GracePeriod+15*time.Second, 30*time.Second)
	})
	err = errors.Join(flaps(ctx, w, o, &r), outage(ctx, w, fleet, o, &r))
	calm()
	return r, errors.Join(err, g.Wait())
}

func (o options) controllerFlags() []string {
	if o.Profile == "" {
		return strings.Fields(o.Flags)
	}
	return append(strings.Fields(o.Flags), "--pprof", profiled)
}

// flaps measures the controller while some nodes flap and their machines keep running.
func flaps(ctx context.Context, w *story.World, o options, r *result) error {
	if err := wait(ctx, w.Timing.GracePeriod+15*time.Second); err != nil { // until the first have come back
		return err
	}
	before, err := take(ctx, w)
	if err != nil {
		return err
	}
	if err := wait(ctx, o.Watched); err != nil {
		return err
	}
	after, err := take(ctx, w)
	if err != nil {
		return err
	}
	r.add(row{what: fmt.Sprintf("%d of %d nodes are flapping", o.Nodes/100, o.Nodes), value: fmt.Sprintf("%.1f %% of a core", 100*(after.use.CPU-before.use.CPU).Seconds()/o.Watched.Seconds()),
		more: fmt.Sprintf("%s; %.1f API requests/s; no node was tainted", megabytes(after.use.Resident), (after.sum("rest_client_requests_total")-before.sum("rest_client_requests_total"))/o.Watched.Seconds())})
	return w.GroundTruth()
}

// idle measures an idle controller twice: while it records the machines, and after it has recorded
// them all.
func idle(ctx context.Context, w *story.World, o options, r *result) error {
	aged := time.Now().Add(o.Aged)
	if err := idleAfter(ctx, w, o, settled, "just installed", r); err != nil || o.Aged == 0 {
		return err
	}
	o.Watched *= 3 // one minute may contain no garbage collection
	return idleAfter(ctx, w, o, time.Until(aged), "idle", r)
}

func idleAfter(ctx context.Context, w *story.World, o options, rest time.Duration, when string, r *result) error {
	if err := wait(ctx, rest); err != nil {
		return err
	}
	before, err := take(ctx, w)
	if err != nil {
		return err
	}
	stop := profile(ctx, o, strings.ReplaceAll(when, " ", "-")+".pprof", o.Watched)
	if err := wait(ctx, o.Watched); err != nil {
		return err
	}
	after, err := take(ctx, w)
	stop()
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "Calls to the API server in %s:\n%s", o.Watched, after.asked(before))
	size := fmt.Sprintf("%d nodes, %d pods, %s: ", o.Nodes, o.Nodes*o.Pods, when)
	core := 100 * (after.use.CPU - before.use.CPU).Seconds() / o.Watched.Seconds()
	requests := (after.sum("rest_client_requests_total") - before.sum("rest_client_requests_total")) / o.Watched.Seconds()
	surveyed := (after.sum("nodefence_readings_total") - before.sum("nodefence_readings_total")) / o.Watched.Seconds()
	// In a new cluster, every machine is recorded within the first 15 minutes.
	first := 0.0
	for _, call := range []string{"POST fencingmachines", "PUT fencingmachines status"} {
		first += (after.calls()[call] - before.calls()[call]) / o.Watched.Seconds()
	}
	r.add(row{what: size + "memory", value: megabytes(after.use.Resident), more: megabytes(after.use.Anonymous) + " anonymous; peak " + megabytes(after.use.Peak), target: "< " + megabytes(idleMemory), met: after.use.Resident < idleMemory})
	r.add(row{what: size + "CPU", value: fmt.Sprintf("%.1f %% of a core", core), target: fmt.Sprintf("< %d %%", idleCore), met: core < idleCore})
	r.add(row{what: size + "API requests", value: fmt.Sprintf("%.1f /s", requests), more: fmt.Sprintf("%.1f /s excluding the first write of each FencingMachine; includes leader election; %.1f readings per second", requests-first, surveyed), target: "< 5 /s", met: requests-first < 5})
	return nil
}

// outage measures the time from proof to taint when many machines fail.
func outage(ctx context.Context, w *story.World, fleet *story.Fleet, o options, r *result) error {
	before, err := take(ctx, w)
	if err != nil {
		return err
	}
	begin := time.Now()
	const patience = 3 * time.Minute
	stop := profile(ctx, o, "outage.pprof", time.Minute+w.Timing.GracePeriod+30*time.Second)
	defer stop()
	losses, err := fleet.Outage(ctx, o.Failures, time.Minute, fastest, slowest)
	if err != nil {
		return err
	}
	provable := 0
	tainted := 0
	for time.Since(begin) < time.Minute+patience {
		if err := wait(ctx, 5*time.Second); err != nil {
			return err
		}
		if err := fleet.Outcome(ctx, losses); err != nil {
			if errors.Is(err, story.ErrStory) {
				return err
			}
			fmt.Fprintln(os.Stderr, "bench: the API server is busy:", err)
			continue
		}
		provable = 0
		tainted = 0
		for _, l := range losses {
			if l.Answer < w.Timing.ReadTimeout*3/4 {
				provable++
			}
			if !l.Tainted.IsZero() {
				tainted++
			}
		}
		waits := slices.ContainsFunc(losses, func(l story.Loss) bool {
			return l.Stored.IsZero() || l.Tainted.IsZero() && l.Answer < w.Timing.ReadTimeout*3/4
		})
		if !waits && time.Since(begin) > time.Minute+w.Timing.GracePeriod+30*time.Second {
			break
		}
	}
	after, err := take(ctx, w)
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "Calls to the API server in the outage:\n%s", after.asked(before))
	var latency, quick, sinceNotReady, verdicts, stored []time.Duration
	held := map[string]int{}
	var slowestTaint story.Loss
	for _, l := range losses {
		if l.Tainted.IsZero() {
			held[l.Held]++
			if !l.Stored.IsZero() && !l.NotReady.IsZero() {
				stored = append(stored, max(0, l.Stored.Sub(l.NotReady)))
			}
			continue
		}
		latency = append(latency, l.Latency)
		if l.Answer < time.Second {
			quick = append(quick, l.Latency)
		}
		if l.Answer < w.Timing.ReadTimeout*3/4 {
			verdicts = append(verdicts, l.Proved.Sub(l.Failed))
			took := l.Tainted.Sub(l.NotReady)
			sinceNotReady = append(sinceNotReady, took)
			if took == slices.Max(sinceNotReady) {
				slowestTaint = l
			}
		}
	}
	fmt.Fprintf(os.Stderr, "Slowest case from NotReady to taint (BMC response time %s):\n", short(slowestTaint.Answer))
	for _, e := range slowestTaint.Timeline {
		fmt.Fprintf(os.Stderr, "  %s %s: %s\n", e.At.UTC().Format("15:04:05"), e.Reason, e.Message)
	}
	size := fmt.Sprintf("%d of %d machines fail in 1 minute: ", o.Failures, o.Nodes)
	more := fmt.Sprintf("%d have fast BMCs (response within 6 s)", provable)
	for _, reason := range slices.Sorted(maps.Keys(held)) {
		more += fmt.Sprintf("; %d held as %s", held[reason], reason)
	}
	r.add(row{what: size + "tainted", value: fmt.Sprintf("%d", tainted), more: more})
	if len(stored) > 0 {
		slices.Sort(stored)
		r.add(row{what: size + "NotReady → case stored, held cases only", value: short(at(stored, .5)), more: "longest " + short(at(stored, 1))})
	}
	if len(quick) == 0 {
		return nil
	}
	slices.Sort(latency)
	slices.Sort(quick)
	slices.Sort(sinceNotReady)
	slices.Sort(verdicts)
	r.add(row{what: size + "power loss → proved off, " + strconv.Itoa(provable) + " fast BMCs", value: short(at(verdicts, .5)), more: "p99 " + short(at(verdicts, .99)) + ", longest " + short(at(verdicts, 1))})
	r.add(row{what: size + "proved off and NotReady → taint", value: short(at(latency, .5)), more: "p99 " + short(at(latency, .99)) + ", longest " + short(at(latency, 1)), target: "p99 < 250 ms", met: at(latency, .99) < 250*time.Millisecond})
	const own = "nodefence_taint_own_duration_seconds"
	r.add(row{what: size + "proved off and NotReady → taint, excluding API server time", value: bounded(after.atMost(before, own, .5)),
		more: "p99 " + bounded(after.atMost(before, own, .99)), target: "p99 < 250 ms", met: after.atMost(before, own, .99) <= 250*time.Millisecond})
	r.add(row{what: size + "proved off and NotReady → taint, BMCs that respond within 1 s", value: short(at(quick, .5)), more: "p99 " + short(at(quick, .99)) + ", longest " + short(at(quick, 1)), target: "p99 < 250 ms", met: at(quick, .99) < 250*time.Millisecond})
	r.add(row{what: size + fmt.Sprintf("NotReady → taint, including the proof, %d fast BMCs", provable), value: short(at(sinceNotReady, .5)), more: "p99 " + short(at(sinceNotReady, .99)) + ", longest " + short(at(sinceNotReady, 1)),
		target: "proof.hold + 10 s", met: at(sinceNotReady, 1) < w.Timing.Hold+10*time.Second})
	turns := after.sum("workqueue_queue_duration_seconds_count") - before.sum("workqueue_queue_duration_seconds_count")
	waited := after.sum("workqueue_queue_duration_seconds_sum") - before.sum("workqueue_queue_duration_seconds_sum")
	took := after.at.Sub(before.at).Seconds()
	answered := after.sum("rest_client_request_duration_seconds_sum") - before.sum("rest_client_request_duration_seconds_sum")
	calls := after.sum("rest_client_request_duration_seconds_count") - before.sum("rest_client_request_duration_seconds_count")
	limited := after.sum("rest_client_rate_limiter_duration_seconds_sum") - before.sum("rest_client_rate_limiter_duration_seconds_sum")
	r.add(row{what: size + "API server response time", value: short(time.Duration(answered / calls * 1e9)), more: fmt.Sprintf("mean of %.0f requests; includes %s in the API server's queues; excludes %s of client-side throttling", calls, short(after.queued(before)), short(time.Duration(limited/calls*1e9)))})
	busy, by := after.processors(before)
	r.add(row{what: size + "test host CPU", value: busy, more: by})
	r.add(row{what: size + "work queue wait", value: short(time.Duration(waited / turns * 1e9)), more: fmt.Sprintf("mean of %.0f reconciles", turns)})
	r.add(row{what: size + "controller", value: fmt.Sprintf("%.0f %% of a core", 100*(after.use.CPU-before.use.CPU).Seconds()/took),
		more: fmt.Sprintf("peak %s, %.0f API requests/s", megabytes(after.use.Peak), (after.sum("rest_client_requests_total")-before.sum("rest_client_requests_total"))/took)})
	return nil
}

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// profile saves a CPU profile of the controller if -profile is set. done waits for it.
func profile(ctx context.Context, o options, name string, length time.Duration) (done func()) {
	if o.Profile == "" {
		return func() {}
	}
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		body, err := get(ctx, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%.0f", profiled, length.Seconds()))
		if err == nil {
			err = os.WriteFile(filepath.Join(o.Profile, name), body, 0o600)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "bench: no profile:", err)
		}
	}()
	return func() { <-finished }
}

// bounded formats a result of atMost.
func bounded(d time.Duration) string {
	if d == longest {
		return "above the largest histogram bucket"
	}
	return "≤ " + short(d)
}
