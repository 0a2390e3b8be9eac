//go:build integration

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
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

// TestRetirePermission checks that only the missing role refuses the request. The node has no taint, so nodefence's own admission
// policy would deny its deletion too.
func TestRetirePermission(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.Redfish, "node-3": story.Redfish})
	n := w.Nodes["node-1"]
	must(t, w.Place(ctx, "db", n))
	since := time.Now()
	must(t, n.Machine.Hang("the test"))
	_, err := w.WaitCase(ctx, n, since, "held", func(fc *v1alpha1.FencingCase) bool { return fc.Status.Hold != nil && fc.Status.Hold.AlertedAt != nil })
	must(t, err)
	retire := func() error {
		_, _, err := w.RunCLI(ctx, "retire", n.Name, "--reason", "the board is dead")
		return err
	}
	must(t, retire())
	_, _, err = w.Kubectl(ctx, "delete", "clusterrolebinding", "nodefence-retire")
	must(t, err)
	waitFor(t, time.Minute, "a refusal with the remedy", func() bool {
		err := retire()
		return err != nil && strings.Contains(err.Error(), "refused: the controller may not delete Nodes; set the Helm value retire")
	})
	_, _, err = w.Kubectl(ctx, "get", "node", n.Name)
	must(t, err)
}
