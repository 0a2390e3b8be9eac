//go:build integration

package e2e

import (
	"errors"
	"flag"
	"testing"

	"github.com/nodefence/nodefence/test/lab/ceph"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

var defaultTimers = flag.Bool("default-timers", false, "run TestStorageFence with the default timers of Kubernetes and nodefence, to measure it")

// A writer on a real Ceph is cut off and fenced, and its successor starts without an overlapping write. The checker must
// notice if the fence is skipped or lifted early.
func TestStorageFence(t *testing.T) {
	t.Parallel()
	for name, sabotage := range map[string]story.Sabotage{"fenced": story.NoSabotage, "skipped": story.SkipFence, "lifted early": story.LiftedEarly} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			timing := story.Shortened()
			if *defaultTimers {
				timing = story.Defaults()
			}
			ctx, w := worldOf(t, story.Options{Timing: timing, Nodes: map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish}})
			cluster, err := ceph.Start(ctx, ceph.Programs{Monitor: peers.Require(t, "ceph-mon"), OSD: peers.Require(t, "ceph-osd"), Python: peers.RequirePython(t, "rbd"), IP: peers.Require(t, "ip")})
			must(t, err)
			t.Cleanup(cluster.Stop)
			storage, stop, err := w.UseCeph(ctx, cluster)
			must(t, err)
			t.Cleanup(stop)
			checked, err := storage.StorageFence(ctx, w.Nodes["node-1"], "db", sabotage)
			must(t, err)
			if sabotage == story.NoSabotage && checked != nil || sabotage != story.NoSabotage && !errors.Is(checked, ceph.ErrOverlap) {
				t.Errorf("the checker returned %v, want ErrOverlap with sabotage and nil without", checked)
			}
		})
	}
}
