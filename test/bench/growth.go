package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/story"
)

const (
	growthPodsEach = 30
	// initWatch is the proof.watch that nodefence init writes.
	initWatch = 5 * time.Second
	// firstCheckPace is the time per machine of a new leader's first check, which precedes the steady state.
	firstCheckPace = time.Second / 8
	// maxRedfish limits the Redfish clusters, because the simulated BMCs share the host's CPUs and open files.
	maxRedfish = 1000
)

// growthClusters returns each size without and with the power watch on IPMI and Redfish, and the last one without
// streaming lists too.
func growthClusters(sizes []int) (all []story.FakeClusterOptions) {
	for _, nodes := range sizes {
		for _, watch := range []time.Duration{0, initWatch} {
			all = append(all, story.FakeClusterOptions{Nodes: nodes, PodsEach: growthPodsEach, Watch: watch})
		}
		if nodes <= maxRedfish {
			all = append(all, story.FakeClusterOptions{Nodes: nodes, PodsEach: growthPodsEach, Watch: initWatch, Redfish: true})
		}
	}
	return append(all, story.FakeClusterOptions{Nodes: sizes[len(sizes)-1], PodsEach: growthPodsEach, NoStreamingLists: true})
}

// measureGrowth measures idle controllers, each in a simulated cluster of its own, with a port for each kubelet.
func measureGrowth(ctx context.Context, o options) (result, error) {
	var sizes []int
	for size := range strings.SplitSeq(o.Sizes, ",") {
		nodes, err := strconv.Atoi(size)
		if err != nil || nodes < 1 {
			return result{}, fmt.Errorf("-sizes: %q is not a valid number of nodes", size)
		}
		sizes = append(sizes, nodes)
	}
	o.Nodes = slices.Max(sizes)
	return withKubeletPorts(ctx, o, "growth", func(ctx context.Context, o options, ports *story.KubeletPorts) (result, error) {
		return measureIsolatedGrowth(ctx, o, sizes, ports)
	})
}

// measureIsolatedGrowth measures the clusters of one size concurrently. All sizes together would overload a host with two cores.
func measureIsolatedGrowth(ctx context.Context, o options, sizes []int, ports *story.KubeletPorts) (result, error) {
	fleet, err := story.NewFakeFleet(ctx, o.Program, story.FleetOptions{Nodes: o.Nodes, Domains: o.Domains, Ports: ports}, os.Stderr)
	if err != nil {
		return result{}, err
	}
	defer fleet.Close()
	err = fleet.StartRedfish(min(o.Nodes, maxRedfish))
	if err != nil {
		return result{}, err
	}
	clusters := growthClusters(sizes)
	r := result{heading: "Mean CPU, resident memory", rows: make([]row, len(clusters))}
	for _, nodes := range sizes {
		g, ctx := errgroup.WithContext(ctx)
		for i, cluster := range clusters {
			one := o
			if i != len(clusters)-2 {
				one.Profile = ""
			}
			if cluster.Nodes == nodes {
				g.Go(func() (err error) { r.rows[i], err = measureFakeCluster(ctx, fleet, cluster, one); return err })
			}
		}
		if err := g.Wait(); err != nil {
			return result{}, err
		}
	}
	return r, nil
}

func measureFakeCluster(ctx context.Context, fleet *story.FakeFleet, c story.FakeClusterOptions, o options) (row, error) {
	cluster, err := fleet.StartCluster(c, o.controllerFlags()...)
	if err != nil {
		return row{}, err
	}
	defer cluster.Close()
	if err := cluster.WaitFirstCheck(ctx); err != nil {
		return row{}, err
	}
	if err := wait(ctx, settled+time.Duration(c.Nodes)*firstCheckPace); err != nil {
		return row{}, err
	}
	before, err := cluster.Footprint()
	if err != nil {
		return row{}, err
	}
	defer profile(ctx, o, "played.pprof", o.Watched)()
	if err := wait(ctx, o.Watched); err != nil {
		return row{}, err
	}
	after, err := cluster.Footprint()
	if err != nil {
		return row{}, err
	}
	what := fmt.Sprintf("%d nodes, %d pods", c.Nodes, c.Nodes*c.PodsEach)
	switch {
	case c.Redfish:
		what += ", power watch on Redfish"
	case c.Watch > 0:
		what += ", power watch on IPMI"
	default:
		what += ", no power watch"
	}
	if c.NoStreamingLists {
		what += ", no streaming lists"
	}
	return row{
		what:    what,
		value:   fmt.Sprintf("%.1f %%, %s", 100*(after.CPU-before.CPU).Seconds()/o.Watched.Seconds(), megabytes(after.Resident)),
		details: megabytes(after.Anonymous) + " anonymous; peak " + megabytes(after.Peak),
	}, cluster.Idle()
}
