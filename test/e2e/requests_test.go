package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// The API server holds what persons ask to their name and to their rights.
func TestRights(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.IPMI})
	must(t, story.RequestPermissions(ctx, w, "node-1"))
}

// A stolen token is worth little: the API server refuses what its owner never does.
func TestStolenTokens(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.IPMI, "node-2": story.Redfish})
	must(t, story.ExactPermissions(ctx, w))
	must(t, story.StolenTokens(ctx, w, "node-1", "node-2"))
	must(t, story.ForgedPowerOff(ctx, w, w.Nodes["node-2"]))
	must(t, story.GuardedMetrics(ctx, w))
}
