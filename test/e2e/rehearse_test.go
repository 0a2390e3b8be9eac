//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// TestRehearsalPredictions checks a rehearsal's predictions against an actual power loss and hang. It is not parallel,
// because it compares real times.
func TestRehearsalPredictions(t *testing.T) {
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI})
	must(t, story.RehearsedPowerLoss(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.RehearsedHang(ctx, w, w.Nodes["node-2"], "mail"))
}
