//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

func TestSplitBrain(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish})
	must(t, story.SplitBrain(ctx, w, w.Nodes["node-1"], "db"))
}

func TestInTreeVolume(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish})
	must(t, story.InTreeVolume(ctx, w, w.Nodes["node-1"]))
}
