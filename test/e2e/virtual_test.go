//go:build integration

package e2e

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// TestVirtualMachines checks the failover of vSphere machines after a power loss and a hang.
func TestVirtualMachines(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.VSphere, "node-2": story.VSphere, "node-3": story.Redfish})
	must(t, story.PowerLoss(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.Hang(ctx, w, w.Nodes["node-2"], "queue"))
	must(t, w.GroundTruth())
}

// TestHypervisor checks that nodefence can query and power off a QEMU machine through libvirt.
func TestHypervisor(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"libvirtd", "qemu-system-x86_64"} {
		peers.Require(t, name)
	}
	timing := story.Shortened()
	timing.ReadTimeout, timing.Freshness = 8*time.Second, 12*time.Second // Each query needs an SSH login.
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Libvirt, "node-2": story.Redfish}, timing)
	must(t, w.StartNodefence(ctx))
	must(t, story.PowerLoss(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.Hang(ctx, w, w.Nodes["node-1"], "queue"))
	must(t, w.GroundTruth())
}

// TestFenceAgent checks a failover through a ClusterLabs fence agent.
func TestFenceAgent(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"ipmi_sim", "ipmitool", "fence_ipmilan"} {
		peers.Require(t, name)
	}
	timing := story.Shortened()
	timing.ReadTimeout, timing.Freshness = 8*time.Second, 12*time.Second // Each query starts two programs.
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.FenceAgent, "node-2": story.Redfish}, timing)
	must(t, w.StartNodefence(ctx))
	must(t, story.PowerLoss(ctx, w, w.Nodes["node-1"], "db"))
}
