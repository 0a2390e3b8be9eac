package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

const (
	// refreshEvery is the pause of the pages' script between two requests.
	refreshEvery = 5 * time.Second
	// maxRefresh is the target for a refresh.
	maxRefresh = 2 * time.Second
	// In each of two rounds, roundLosses machines lose power within roundLasts.
	roundLosses, roundLasts = 20, 40 * time.Second
	allLosses               = 2 * roundLosses
)

// measureViewers compares failovers with and without viewers of the web pages, while 30% of the large cluster's nodes have a held case.
func measureViewers(ctx context.Context, o options) (result, error) {
	if o.Viewers < 1 || allLosses > o.Nodes/10 {
		return result{}, fmt.Errorf("-viewers must be at least 1, and -nodes at least %d", 10*allLosses)
	}
	if _, err := controlplane.EnsureBinaries(ctx, os.Stderr); err != nil {
		return result{}, err
	}
	return withKubeletPorts(ctx, o, "viewers", measureIsolatedViewers)
}

func measureIsolatedViewers(ctx context.Context, o options, ports *story.KubeletPorts) (r result, err error) {
	r.printOnly = true
	held := o.Nodes * 3 / 10
	w, err := newLargeWorld(ctx, o)
	if err != nil {
		return r, err
	}
	defer w.Close()
	fleet, err := w.AddFleet(ctx, story.FleetOptions{
		Nodes: o.Nodes, PodsEach: 1, Empty: o.Nodes - allLosses - held, Domains: o.Domains, BMCs: true, Recorded: true, DefaultProof: true, Ports: ports,
	})
	if err != nil {
		return r, err
	}
	if err := fleet.StopKubelets(ctx, allLosses, held, 0); err != nil {
		return r, err
	}
	if err := w.StartNodefence(ctx); err != nil {
		return r, err
	}
	if err := awaitHeld(ctx, w, held); err != nil {
		return r, err
	}
	for i, viewers := range []int{0, o.Viewers} {
		if err := viewedRound(ctx, w, fleet, i*roundLosses, viewers, o.Patience, &r); err != nil {
			return r, err
		}
	}
	return r, nil
}

// awaitHeld waits until count cases are held, and their writes have ended.
func awaitHeld(ctx context.Context, w *story.World, count int) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	for held := 0; held < count; {
		if err := wait(ctx, 15*time.Second); err != nil {
			return fmt.Errorf("only %d of %d cases are held: %w", held, count, err)
		}
		metrics, err := get(ctx, w.MetricsURL())
		if err != nil {
			return err
		}
		held = int(sumOf(string(metrics), "nodefence_held_cases"))
		fmt.Fprintf(os.Stderr, "%d of %d cases are held\n", held, count)
	}
	return wait(ctx, settled)
}

// viewedRound cuts the power of roundLosses machines from the first on, and adds rows for their failovers.
func viewedRound(ctx context.Context, w *story.World, fleet *story.Fleet, first, viewers int, patience time.Duration, r *result) error {
	before, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	stopViewers := startViewers(ctx, w, viewers)
	defer stopViewers()
	losses, err := fleet.Outage(ctx, first, roundLosses, roundLasts, fastest, fastest)
	for err == nil && slices.ContainsFunc(losses, func(l story.Loss) bool { return !fleet.Tainted(l) }) {
		if time.Since(before.at) > patience {
			return fmt.Errorf("with %d viewers, not every node is tainted after %s", viewers, patience)
		}
		err = wait(ctx, time.Second)
	}
	if err != nil {
		return err
	}
	after, err := takeSample(ctx, w)
	if err != nil {
		return err
	}
	seen := stopViewers()
	if err := fleet.Outcome(ctx, losses); err != nil {
		return err
	}
	var latency, sinceLoss []time.Duration
	for _, l := range losses {
		latency, sinceLoss = append(latency, l.Latency), append(sinceLoss, l.Tainted.Sub(l.Failed))
	}
	with := fmt.Sprintf("%d viewers: ", viewers)
	r.addDurations(with+"power loss → taint", sinceLoss, 0)
	r.addDurations(with+"proved off and NotReady → taint", latency, maxLatency)
	if viewers > 0 {
		shown := "never"
		if !seen.first.IsZero() {
			shown = formatDuration(seen.first.Sub(before.at))
		}
		r.add(row{what: with + "the first page", value: shown, details: fmt.Sprintf("%d of %d later requests returned no page", seen.missed, seen.missed+len(seen.took))})
		r.addDurations(with+"a refresh", seen.took, maxRefresh)
	}
	busy, by := after.cpuUsage(before)
	r.add(row{what: with + "test host CPU", value: busy, details: by})
	return nil
}

// refreshes describes the requests that began after the first page was returned.
type refreshes struct {
	// first is when that page was returned.
	first time.Time
	// took has the durations of the requests that returned a page, and missed counts the others.
	took   []time.Duration
	missed int
}

// add records a request that has just ended.
func (r *refreshes) add(began time.Time, err error) {
	switch {
	case r.first.IsZero() && err == nil:
		r.first = time.Now()
	case r.first.IsZero() || began.Before(r.first):
	case err == nil:
		r.took = append(r.took, time.Since(began))
	default:
		r.missed++
	}
}

// startViewers keeps count pages open, as browsers would: the overview, and for every fourth viewer the page of the pods' namespace.
func startViewers(ctx context.Context, w *story.World, count int) (stop func() refreshes) {
	ctx, cancel := context.WithCancel(ctx)
	var (
		viewers sync.WaitGroup
		mu      sync.Mutex
		seen    refreshes
	)
	for i := range count {
		url := w.PageURL()
		if i%4 == 3 {
			url = strings.TrimSuffix(url, "/fleet") + "/namespaces/default"
		}
		viewers.Go(func() {
			for pause := refreshEvery * time.Duration(i) / time.Duration(count); wait(ctx, pause) == nil; pause = refreshEvery {
				began := time.Now()
				_, err := get(ctx, url)
				if ctx.Err() != nil {
					return
				}
				mu.Lock()
				seen.add(began, err)
				mu.Unlock()
			}
		})
	}
	return func() refreshes {
		cancel()
		viewers.Wait()
		return seen
	}
}
