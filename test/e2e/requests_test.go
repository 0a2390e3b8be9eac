//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// TestRights checks that the API server enforces the identity and permissions of a request's author.
func TestRights(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.IPMI})
	must(t, story.RequestPermissions(ctx, w, "node-1"))
}

// TestStolenTokens checks that a stolen token allows only what its owner needs to do.
func TestStolenTokens(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.IPMI, "node-2": story.Redfish})
	must(t, story.ExactPermissions(ctx, w))
	must(t, story.StolenTokens(ctx, w, "node-1", "node-2"))
	must(t, story.ForgedPowerOff(ctx, w, w.Nodes["node-2"]))
	must(t, story.GuardedMetrics(ctx, w))
}
