package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/story"
)

// measureGrowth measures idle controllers concurrently, each in a simulated cluster of a different
// size.
func measureGrowth(ctx context.Context, o options) (result, error) {
	var sizes []int
	for size := range strings.SplitSeq(o.Sizes, ",") {
		nodes, err := strconv.Atoi(size)
		if err != nil || nodes < 1 {
			return result{}, fmt.Errorf("-sizes: %q is not a valid number of nodes", size)
		}
		sizes = append(sizes, nodes)
	}
	fleet, err := story.NewFakeFleet(ctx, o.Program, story.FleetOptions{Nodes: slices.Max(sizes), PodsEach: o.Pods, Domains: o.Domains}, os.Stderr)
	if err != nil {
		return result{}, err
	}
	defer fleet.Close()
	r := result{rows: make([]row, len(sizes))}
	g, ctx := errgroup.WithContext(ctx)
	for i, nodes := range sizes {
		one := o
		one.Nodes = nodes
		if i < len(sizes)-1 {
			one.Profile = ""
		}
		g.Go(func() (err error) { r.rows[i], err = measureFakeCluster(ctx, fleet, one); return err })
	}
	return r, g.Wait()
}

func measureFakeCluster(ctx context.Context, fleet *story.FakeFleet, o options) (row, error) {
	cluster, err := fleet.StartCluster(o.Nodes, o.controllerFlags()...)
	if err != nil {
		return row{}, err
	}
	defer cluster.Close()
	if err := wait(ctx, settled); err != nil {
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
	return row{
		what:    fmt.Sprintf("%d nodes", o.Nodes),
		value:   fmt.Sprintf("%.1f %%, %s", 100*(after.CPU-before.CPU).Seconds()/o.Watched.Seconds(), megabytes(after.Resident)),
		details: megabytes(after.Anonymous) + " anonymous; peak " + megabytes(after.Peak),
	}, cluster.Idle()
}
