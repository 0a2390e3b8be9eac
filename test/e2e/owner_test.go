//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// TestOwner checks that a user with access to one namespace can follow the failover of their workload.
func TestOwner(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish})
	must(t, story.Owner(ctx, w, w.Nodes["node-1"]))
}
