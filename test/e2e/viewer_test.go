//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// TestFollowAsViewer checks that a read-only user can follow a failover with the CLI.
func TestFollowAsViewer(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.IPMI, "node-2": story.Redfish})
	must(t, story.FollowAsViewer(ctx, w, w.Nodes["node-1"], "db"))
}
