//go:build integration

package e2e

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/story"
)

// Kubernetes evicts by name and at a limited rate, and its unreachable taint queues every eviction again. The stateful pods must
// leave before that, or their replacements are deleted. The test is not parallel, because the shortened proof needs prompt readings.
func TestFullNode(t *testing.T) {
	timing := story.Shortened()
	timing.Fast = true
	timing.GracePeriod = time.Hour
	timing.MonitorPeriod = story.Defaults().MonitorPeriod
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish}, timing)
	must(t, w.StartNodefence(ctx))
	full := w.Nodes["node-1"]
	must(t, w.Fill(ctx, story.Load{}, full))

	must(t, full.Machine.PowerLoss("the test"))
	e, err := w.AwaitEvacuation(ctx, full)
	must(t, err)
	t.Logf("after the taint, the volumes had moved in %s, and all pods had left in %s", e.Attached.Sub(e.Tainted), e.Emptied.Sub(e.Tainted))
	if len(e.DeletedReplacements) > 0 {
		t.Errorf("the pods %v were deleted on healthy nodes, want none", e.DeletedReplacements)
	}
	if len(e.Evicted) > 0 {
		t.Errorf("the stateful pods %v waited for Kubernetes' eviction, want none", e.Evicted)
	}
}

// A taint during Kubernetes' own eviction would queue each stateful pod's name again, so it must wait until they are terminating.
// The test is not parallel, because that wait has a limit.
func TestFullNodeAsItsTolerationsExpire(t *testing.T) {
	timing := story.Shortened()
	timing.Fast = true
	timing.MonitorPeriod = story.Defaults().MonitorPeriod
	timing.GracePeriod = 20 * time.Second
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish}, timing)
	must(t, w.StartNodefence(ctx))
	full := w.Nodes["node-1"]
	must(t, w.Fill(ctx, story.Load{Tolerates: 20 * time.Second}, full))

	full.BMC.Unreachable(true)
	must(t, full.Machine.PowerLoss("the test"))
	must(t, w.ConfirmDuringEviction(ctx, full))
	e, err := w.AwaitEvacuation(ctx, full)
	must(t, err)
	t.Logf("the stateful pods were running %s after the taint", e.Running.Sub(e.Tainted))
	if len(e.DeletedReplacements) > 0 {
		t.Errorf("the pods %v were deleted on healthy nodes, want none", e.DeletedReplacements)
	}
	if len(e.Evicted) == 0 {
		t.Error("Kubernetes evicted no stateful pod, want the confirmation to meet its eviction")
	}
}
