//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// TestRehearsalPredictions checks a rehearsal's predictions against an actual power loss and hang. It is not parallel,
// because the shortened proof needs prompt readings.
func TestRehearsalPredictions(t *testing.T) {
	timing := story.Shortened()
	timing.Watch = timing.Interval // Without the power watch, the rehearsal warns about the long proof window.
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI}, timing)
	must(t, w.StartNodefence(ctx))
	must(t, story.RehearsedPowerLoss(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.RehearsedHang(ctx, w, w.Nodes["node-2"], "mail"))
}
