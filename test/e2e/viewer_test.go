package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// A story can be followed from a terminal by somebody who may only look.
func TestFollowAsViewer(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.IPMI, "node-2": story.Redfish})
	must(t, story.FollowAsViewer(ctx, w, w.Nodes["node-1"], "db"))
}
