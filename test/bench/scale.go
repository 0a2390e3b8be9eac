package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

const (
	profiled = "127.0.0.1:19470"
	// settled is the time to fill the caches, elect a leader and reconcile every node once. Until then, a power loss can need the
	// long proof window, because nodefence may have missed a restart of the BMC.
	settled = 45 * time.Second
	// Targets for 5,000 idle nodes, in bytes and in % of a core.
	idleMemory, idleCore = 100e6, 2
)

// measureScale measures the controller in the large cluster, then in a smaller one.
func measureScale(ctx context.Context, o options) (r result, err error) {
	if err := measureCluster(ctx, o, &r); err != nil || o.Smaller == 0 {
		return r, err
	}
	o.Nodes, o.Aged = o.Smaller, 0
	err = measureCluster(ctx, o, &r)
	return r, err
}

// measureCluster measures the controller while it is idle, and while some nodes flap.
func measureCluster(ctx context.Context, o options, r *result) error {
	w, err := newLargeWorld(ctx, o)
	if err != nil {
		return err
	}
	defer w.Close()
	begin := time.Now()
	fleet, err := w.AddFleet(ctx, story.FleetOptions{Nodes: o.Nodes, PodsEach: o.Pods, Domains: o.Domains, BMCs: true})
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "%d nodes after %s\n", o.Nodes, time.Since(begin).Round(time.Second))
	if err := w.StartNodefence(ctx); err != nil {
		return err
	}
	if err := idle(ctx, w, o, r); err != nil {
		return err
	}
	return whileFlapping(ctx, w, fleet, o, func() error { return flaps(ctx, w, o, r) })
}

func newLargeWorld(ctx context.Context, o options) (*story.World, error) {
	if o.Program != "" {
		if err := os.Setenv(controlplane.Built, o.Program); err != nil {
			return nil, err
		}
	}
	debug.SetGCPercent(400) // This process simulates the nodes, and should leave the CPUs to the others.
	return story.New(ctx, story.Options{Timing: story.Defaults(), Out: io.Discard, Progress: os.Stderr, Large: true, MaxConcurrent: o.Nodes, Flags: o.controllerFlags()})
}

// whileFlapping calls measure while 1% of the nodes repeatedly become unresponsive and recover.
func whileFlapping(ctx context.Context, w *story.World, fleet *story.Fleet, o options, measure func() error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var g errgroup.Group
	g.Go(func() error { return fleet.Flap(ctx, o.Nodes/100, w.Timing.GracePeriod+15*time.Second, 30*time.Second) })
	err := measure()
	stop()
	return errors.Join(err, g.Wait())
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
	before, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	if err := wait(ctx, o.Watched); err != nil {
		return err
	}
	after, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	r.add(row{what: fmt.Sprintf("%d of %d nodes are flapping", o.Nodes/100, o.Nodes), value: fmt.Sprintf("%.1f %% of a core", 100*(after.use.CPU-before.use.CPU).Seconds()/o.Watched.Seconds()),
		details: fmt.Sprintf("%s; %.1f API requests/s; no node was tainted", megabytes(after.use.Resident), (after.sum("rest_client_requests_total")-before.sum("rest_client_requests_total"))/o.Watched.Seconds())})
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
	before, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	stop := profile(ctx, o, strings.ReplaceAll(when, " ", "-")+".pprof", o.Watched)
	if err := wait(ctx, o.Watched); err != nil {
		return err
	}
	after, err := takeSample(ctx, w)
	stop()
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "Calls to the API server in %s:\n%s", o.Watched, after.topRequests(before))
	size := fmt.Sprintf("%d nodes, %d pods, %s: ", o.Nodes, o.Nodes*o.Pods, when)
	core := 100 * (after.use.CPU - before.use.CPU).Seconds() / o.Watched.Seconds()
	requests := (after.sum("rest_client_requests_total") - before.sum("rest_client_requests_total")) / o.Watched.Seconds()
	surveyed := (after.sum("nodefence_readings_total") - before.sum("nodefence_readings_total")) / o.Watched.Seconds()
	// In a new cluster, every machine is recorded within the first 15 minutes.
	first := 0.0
	for _, call := range []string{"POST fencingmachines", "PUT fencingmachines status"} {
		first += (after.calls()[call] - before.calls()[call]) / o.Watched.Seconds()
	}
	r.add(row{what: size + "memory", value: megabytes(after.use.Resident), details: megabytes(after.use.Anonymous) + " anonymous; peak " + megabytes(after.use.Peak), target: "< " + megabytes(idleMemory), met: after.use.Resident < idleMemory})
	r.add(row{what: size + "CPU", value: fmt.Sprintf("%.1f %% of a core", core), target: fmt.Sprintf("< %d %%", idleCore), met: core < idleCore})
	r.add(row{what: size + "API requests", value: fmt.Sprintf("%.1f /s", requests), details: fmt.Sprintf("%.1f /s excluding the first write of each FencingMachine; includes leader election; %.1f readings per second", requests-first, surveyed), target: "< 5 /s", met: requests-first < 5})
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
	return saveProfile(o, name, func() ([]byte, error) {
		return get(ctx, fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%.0f", profiled, length.Seconds()))
	})
}

func saveProfile(o options, name string, fetch func() ([]byte, error)) (done func()) {
	if o.Profile == "" {
		return func() {}
	}
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		body, err := fetch()
		if err == nil {
			err = os.WriteFile(filepath.Join(o.Profile, name), body, 0o600)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "bench: no profile:", err)
		}
	}()
	return func() { <-finished }
}
