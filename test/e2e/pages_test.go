//go:build integration

package e2e

import (
	"testing"

	"github.com/nodefence/nodefence/test/story"
)

// TestPagesOverHTTPS signs in to the web pages as a fleet viewer and as a workload owner, and compares their counts with status.
func TestPagesOverHTTPS(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish, "node-4": story.Redfish, "node-5": story.Redfish})
	must(t, story.Pages(ctx, w, w.Nodes["node-1"], w.Nodes["node-2"], w.Nodes["node-3"]))
}
