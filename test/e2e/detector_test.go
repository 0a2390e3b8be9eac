//go:build integration

package e2e

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// TestDetectors checks that an expired Medik8s Lease is not a claim, that a remediator's taint is, and that
// NodeHealthCheck can request fencing.
func TestDetectors(t *testing.T) {
	t.Parallel()
	timing := story.Shortened()
	timing.PowerOffAfter = 10 * time.Minute // Leave hung machines to the detector.
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.IPMI}, timing)
	must(t, w.StartNodefence(ctx))
	must(t, story.LeftByMedik8s(ctx, w, w.Nodes["node-2"], "mail"))
	must(t, w.SetMode("Fence"))
	must(t, story.Detector(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.MarkedByMedik8s(ctx, w, w.Nodes["node-3"], "queue"))
}

// TestClusterAPI checks that the real MachineHealthCheck controller can request fencing from the same cluster or from a
// management cluster. nodefence must also start and fence while the management cluster is down.
func TestClusterAPI(t *testing.T) {
	t.Parallel()
	capi, err := controlplane.EnsureClusterAPI(t.Context(), writer{t})
	must(t, err)
	for _, clusters := range []string{"one", "two"} {
		t.Run(clusters, func(t *testing.T) {
			timing := story.Shortened()
			timing.PowerOffAfter = time.Hour
			ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.IPMI}, timing)
			management := w.Cluster
			if clusters == "two" {
				management, err = controlplane.Start(ctx, controlplane.Options{Binaries: w.Cluster.Binaries(), NoStorage: true})
				must(t, err)
				defer management.Stop()
			}
			must(t, w.SetMode("Fence"))
			check, err := story.StartClusterAPI(ctx, w, management, capi)
			must(t, err)
			err = story.MachineHealthCheck(ctx, w, management, w.Nodes["node-1"], "db")
			check.Kill()
			if err != nil {
				t.Fatalf("%v\nMachineHealthCheck controller: %v", err, check.Failure())
			}
			if clusters == "two" {
				management.StopAPIServer()
				w.KillNodefence()
				must(t, w.StartNodefence(ctx))
				must(t, story.PowerLoss(ctx, w, w.Nodes["node-2"], "mail"))
			}
		})
	}
}

// TestDrainOfDegradedNode checks that a degraded node is drained within the admission policies and PodDisruptionBudgets, across a
// leader change.
func TestDrainOfDegradedNode(t *testing.T) {
	t.Parallel()
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.IPMI, "node-2": story.IPMI, "node-3": story.IPMI}, story.Shortened())
	must(t, story.DegradedNode(ctx, w, w.Nodes["node-1"], "db"))
}
