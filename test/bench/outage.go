package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

const (
	// The BMCs take between fastest and slowest for a reading. A fast one takes less than fastBMC.
	fastest, fastBMC, slowest = 20 * time.Millisecond, 6 * time.Second, 30 * time.Second
	// The machines fail within outageLasts. The measurement ends after outageWatched, or as much later as it takes to taint
	// the nodes with fast BMCs, but after -patience at the latest.
	outageLasts, outageWatched = time.Minute, 130 * time.Second
	// Targets for each failed node.
	maxRequests, maxLatency = 10, 2 * time.Second
)

// isolatedVariable is set for a process that has a network namespace of its own.
const isolatedVariable = "NODEFENCE_BENCH_ISOLATED"

// measureOutage measures the controller while many machines of the large cluster lose power.
func measureOutage(ctx context.Context, o options) (result, error) {
	if steady := o.Nodes - o.Nodes/100; o.Failures < 1 || o.Stopped < 0 || o.Failures+o.Stopped > steady {
		return result{}, fmt.Errorf("-failures must be at least 1, and together with -stopped at most the %d nodes that do not flap", steady)
	}
	if _, err := controlplane.EnsureBinaries(ctx, os.Stderr); err != nil {
		return result{}, err
	}
	return withKubeletPorts(ctx, o, "outage", measureIsolatedOutage)
}

// withKubeletPorts runs the named part again in its own network namespace, and there calls measure with a port for each kubelet.
// That process prints the result, and updates the page.
func withKubeletPorts(ctx context.Context, o options, part string, measure func(context.Context, options, *story.KubeletPorts) (result, error)) (result, error) {
	if os.Getenv(isolatedVariable) != "" {
		ports, err := story.ServeKubeletPorts(ctx, o.Nodes)
		if err != nil {
			return result{}, err
		}
		defer ports.Close()
		return measure(ctx, o, ports)
	}
	cmd, err := isolated(ctx, slices.Concat(os.Args[1:], []string{"-run", part})...)
	if err != nil {
		return result{}, err
	}
	cmd.Env, cmd.Stdout = append(os.Environ(), isolatedVariable+"=1"), os.Stdout
	if err := cmd.Run(); err != nil {
		return result{}, fmt.Errorf("measure in a network namespace, which needs root, iproute2 and nftables: %w", err)
	}
	return result{printOnly: true}, nil
}

func measureIsolatedOutage(ctx context.Context, o options, ports *story.KubeletPorts) (r result, err error) {
	begin := time.Now()
	w, err := newLargeWorld(ctx, o)
	if err != nil {
		return r, err
	}
	defer w.Close()
	if err := w.Cluster.Audit(ctx, "system:serviceaccount:nodefence:nodefence"); err != nil {
		return r, err
	}
	fleet, err := w.AddFleet(ctx, story.FleetOptions{
		Nodes: o.Nodes, PodsEach: o.Pods, Empty: o.Nodes - o.Failures - o.Stopped, Domains: o.Domains, BMCs: true, Recorded: true, DefaultProof: true, Ports: ports,
	})
	if err != nil {
		return r, err
	}
	if err := w.StartNodefence(ctx); err != nil {
		return r, err
	}
	if err := wait(ctx, settled); err != nil {
		return r, err
	}
	fmt.Fprintf(os.Stderr, "The outage begins after %s\n", time.Since(begin).Round(time.Second))
	err = whileFlapping(ctx, w, fleet, o, func() error { return outage(ctx, w, fleet, o, &r) })
	return r, err
}

// outage cuts the power, and measures until the nodes are tainted. It reads the cases only afterwards, because listing
// them would load the API server.
func outage(ctx context.Context, w *story.World, fleet *story.Fleet, o options, r *result) error {
	before, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	defer profile(ctx, o, "outage.pprof", outageWatched)()
	defer saveProfile(o, "outage-apiserver.pprof", func() ([]byte, error) {
		return w.Cluster.Admin.CoreV1().RESTClient().Get().AbsPath("/debug/pprof/profile").Param("seconds", fmt.Sprint(outageWatched.Seconds())).DoRaw(ctx)
	})()
	var stops errgroup.Group
	stops.Go(func() error { return fleet.StopKubelets(ctx, o.Failures, o.Stopped, outageLasts) })
	losses, err := fleet.Outage(ctx, 0, o.Failures, outageLasts, fastest, slowest)
	if err = errors.Join(err, stops.Wait()); err != nil {
		return err
	}
	awaited := func(l story.Loss) bool { return l.ResponseTime < fastBMC && !fleet.Tainted(l) }
	for time.Since(before.at) < outageWatched || time.Since(before.at) < o.Patience && slices.ContainsFunc(losses, awaited) {
		if err := wait(ctx, time.Second); err != nil {
			return err
		}
	}
	after, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	if err := fleet.Outcome(ctx, losses); err != nil {
		return err
	}
	requests, err := w.Cluster.Requests() // last, so that it covers every taint of the outcome
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "Requests of all clients during the outage:\n%s", after.topRequests(before))
	counts := countRequests(requests, losses)
	counts.print(os.Stdout)
	addOutcomes(r, o, losses)
	sum := counts.sum()
	r.add(row{what: "API requests per node up to its taint", value: fmt.Sprintf("%.1f", sum.perNode), details: fmt.Sprintf("mean; %d requests in %s", len(sum.took), formatDuration(after.at.Sub(before.at))),
		target: fmt.Sprintf("≤ %d", maxRequests), met: sum.perNode <= maxRequests})
	ended, relists := countRestarts(requests, losses[0].Failed)
	r.add(row{what: "watches that ended", value: fmt.Sprint(ended), details: fmt.Sprintf("%d relists", relists)})
	addLoad(r, before, after)
	return nil
}

// addOutcomes adds rows for the nodes' outcomes and timings.
func addOutcomes(r *result, o options, losses []story.Loss) {
	var stored, proved, latency, sinceNotReady, sinceLoss []time.Duration
	held := map[string]int{}
	fast := 0
	for _, l := range losses {
		if l.ResponseTime < fastBMC {
			fast++
		}
		if l.Tainted.IsZero() {
			held[l.Held]++
			if !l.Stored.IsZero() && !l.NotReady.IsZero() {
				stored = append(stored, max(0, l.Stored.Sub(l.NotReady)))
			}
			continue
		}
		latency = append(latency, l.Latency)
		if l.ResponseTime < fastBMC {
			proved = append(proved, l.Proved.Sub(l.Failed))
			sinceNotReady = append(sinceNotReady, l.Tainted.Sub(l.NotReady))
			sinceLoss = append(sinceLoss, l.Tainted.Sub(l.Failed))
		}
	}
	details := fmt.Sprintf("%d of the %d with fast BMCs", len(proved), fast)
	for _, reason := range slices.Sorted(maps.Keys(held)) {
		details += fmt.Sprintf("; %d held as %s", held[reason], reason)
	}
	r.add(row{what: fmt.Sprintf("%d of %d machines fail in 1 minute: tainted", o.Failures, o.Nodes), value: fmt.Sprint(len(latency)), details: details})
	r.addDurations("NotReady → case stored, held cases", stored, 0)
	r.addDurations("power loss → proved off, fast BMCs", proved, 0)
	r.addDurations("power loss → taint, fast BMCs", sinceLoss, 0)
	r.addDurations("NotReady → taint, fast BMCs", sinceNotReady, 0)
	r.addDurations("proved off and NotReady → taint", latency, maxLatency)
}

// addDurations adds a row with the distribution of the durations, if there are any. target is for the p99, or 0.
func (r *result) addDurations(what string, all []time.Duration, target time.Duration) {
	if len(all) == 0 {
		return
	}
	slices.Sort(all)
	line := row{what: what, value: formatDuration(at(all, .5)), details: "p90 " + formatDuration(at(all, .9)) + ", p99 " + formatDuration(at(all, .99)) + ", longest " + formatDuration(at(all, 1))}
	if target > 0 {
		line.target, line.met = "p99 ≤ "+formatDuration(target), at(all, .99) <= target
	}
	r.add(line)
}

// addLoad adds the load on the controller, the API server and the host.
func addLoad(r *result, before, after sample) {
	since := func(metric string) float64 { return after.sum(metric) - before.sum(metric) }
	mean := func(histogram string) string {
		return formatDuration(time.Duration(since(histogram+"_sum") / max(1, since(histogram+"_count")) * 1e9))
	}
	const own = "nodefence_taint_own_duration_seconds"
	r.add(row{what: "proved off and NotReady → taint, excluding API server time", value: bounded(after.quantileBound(before, own, .5)),
		details: "p99 " + bounded(after.quantileBound(before, own, .99)), target: "p99 < 250 ms", met: after.quantileBound(before, own, .99) <= 250*time.Millisecond})
	r.add(row{what: "API server response time", value: mean("rest_client_request_duration_seconds"),
		details: fmt.Sprintf("mean; includes %s in the API server's queues; excludes %s of client-side throttling", formatDuration(after.queued(before)), mean("rest_client_rate_limiter_duration_seconds"))})
	r.add(row{what: "controller's CPU time", value: formatDuration(after.use.CPU - before.use.CPU), details: fmt.Sprintf("in %s; %.0f readings", formatDuration(after.at.Sub(before.at)), since("nodefence_readings_total"))})
	busy, by := after.cpuUsage(before)
	r.add(row{what: "test host CPU", value: busy, details: by})
	r.add(row{what: "work queue wait", value: mean("workqueue_queue_duration_seconds"), details: fmt.Sprintf("mean of %.0f reconciles", since("workqueue_queue_duration_seconds_count"))})
	r.add(row{what: "controller's peak memory", value: megabytes(after.use.Peak)})
}

// bounded formats a result of quantileBound.
func bounded(d time.Duration) string {
	if d == longest {
		return "above the largest histogram bucket"
	}
	return "≤ " + formatDuration(d)
}
