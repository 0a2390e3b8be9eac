//go:build integration

package e2e

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// TestStuck takes several minutes, because the warning comes only 5 minutes after the failover.
func TestStuck(t *testing.T) {
	t.Parallel()
	ctx, w := worldFor(t, 15*time.Minute, story.Options{Timing: story.Shortened(), Nodes: map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish}})
	must(t, w.StartAlertmanager(peers.Require(t, "prometheus-alertmanager")))
	must(t, w.StartNodefence(ctx))
	must(t, story.Stuck(ctx, w, w.Nodes["node-1"], w.Nodes["node-2"]))
	must(t, w.GroundTruth())
}
