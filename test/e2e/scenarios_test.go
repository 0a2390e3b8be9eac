//go:build integration

package e2e

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// world starts a world with nodefence running.
func world(t testing.TB, nodes map[string]story.Kind) (context.Context, *story.World) {
	t.Helper()
	ctx, w := quietWorld(t, nodes, story.Shortened())
	if err := w.StartNodefence(ctx); err != nil {
		t.Fatal(err)
	}
	return ctx, w
}

// quietWorld starts a world, but does not start nodefence.
func quietWorld(t testing.TB, nodes map[string]story.Kind, timing story.Timing) (context.Context, *story.World) {
	t.Helper()
	return worldOf(t, story.Options{Timing: timing, Nodes: nodes})
}

// worldOf is like quietWorld, with arbitrary options.
func worldOf(t testing.TB, o story.Options) (context.Context, *story.World) {
	t.Helper()
	return worldFor(t, 10*time.Minute, o)
}

// worldFor is like worldOf, with the given time limit.
func worldFor(t testing.TB, limit time.Duration, o story.Options) (context.Context, *story.World) {
	t.Helper()
	// The time limit excludes the first build of the control plane.
	o.Out, o.Progress = outputs(t)
	if _, err := controlplane.EnsureBinaries(t.Context(), o.Progress); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	w, err := story.New(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	return ctx, w
}

// bareCluster starts a control plane without nodefence. The limit does not include building the binaries.
func bareCluster(t *testing.T, limit time.Duration, o controlplane.Options) (context.Context, *controlplane.Cluster) {
	t.Helper()
	var err error
	o.Binaries, err = controlplane.EnsureBinaries(t.Context(), writer{t})
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	c, err := controlplane.Start(ctx, o)
	must(t, err)
	t.Cleanup(c.Stop)
	return ctx, c
}

// outputs returns the writers for the timeline and for progress messages. A test logs both. A benchmark prints only the
// progress, on standard error, to keep its results readable.
func outputs(t testing.TB) (timeline, progress io.Writer) {
	if _, ok := t.(*testing.B); ok {
		return io.Discard, os.Stderr
	}
	return writer{t}, writer{t}
}

type writer struct{ t testing.TB }

func (w writer) Write(b []byte) (int, error) {
	w.t.Log(strings.TrimRight(string(b), "\n"))
	return len(b), nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestStories runs the demo's scenarios in order. The power loss uses a third-party BMC simulator.
func TestStories(t *testing.T) {
	t.Parallel()
	peers.Require(t, "ipmi_sim")
	ctx, w := world(t, map[string]story.Kind{"node-1": story.OpenIPMI, "node-2": story.Redfish, "node-3": story.IPMI, "node-4": story.Redfish})
	for _, s := range story.All() {
		if !t.Run(s.Name, func(t *testing.T) { must(t, s.Run(ctx, w)) }) {
			break // Later scenarios depend on this one.
		}
	}
	must(t, w.ShowCases(ctx))
	must(t, w.ShowMachines(ctx))
	must(t, w.GroundTruth())
	checkMetrics(ctx, t, w)
}

// TestCrashes checks that a controller that is killed in any state resumes the case. FalseReadings covers the
// Distrusted state.
func TestCrashes(t *testing.T) {
	t.Parallel()
	ctx, w := world(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.IPMI})
	must(t, story.Crashes(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.FalseReadings(ctx, w, w.Nodes["node-2"], "mail"))
}

// buildBothVersions builds this version and the earlier one.
func buildBothVersions(t *testing.T) {
	t.Helper()
	if !story.HasEarlier(t.Context()) {
		peers.Unavailable(t, "needs the Git history to build an earlier version; run git fetch --unshallow")
	}
	// The time limit excludes the builds, which are cached.
	_, err := story.BuildEarlier(t.Context(), writer{t})
	must(t, err)
	_, err = controlplane.BuildNodefence(t.Context(), t.TempDir(), writer{t})
	must(t, err)
}

// TestRestartOnRequest resolves a hang with the command from its page, on Redfish and on IPMI.
func TestRestartOnRequest(t *testing.T) {
	t.Parallel()
	ctx, w := worldOf(t, story.Options{Timing: story.Shortened(), Nodes: map[string]story.Kind{
		"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.Redfish, "node-4": story.IPMI,
	}})
	must(t, w.StartNodefence(ctx))
	must(t, story.Restart(ctx, w, w.Nodes["node-1"], "db"))
	must(t, story.Restart(ctx, w, w.Nodes["node-2"], "mail"))
}

// TestVersions checks that this version and an earlier one can resume each other's cases.
func TestVersions(t *testing.T) {
	t.Parallel()
	buildBothVersions(t)
	timing := story.Shortened()
	timing.StableFor = 12 * time.Second // longer than it takes to change the version twice
	ctx, w := worldOf(t, story.Options{Timing: timing, Earlier: true, Nodes: map[string]story.Kind{
		"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.IPMI, "node-4": story.IPMI,
	}})
	must(t, w.StartNodefence(ctx))
	must(t, story.Versions(ctx, w, w.Nodes["node-1"], w.Nodes["node-2"], w.Nodes["node-3"]))
}

// TestFastLane checks that taint.fast does not wait for the node grace period, which outlasts the test on any host. It is not
// parallel, because the shortened proof needs prompt readings.
func TestFastLane(t *testing.T) {
	timing := story.Shortened()
	timing.GracePeriod, timing.Fast = time.Hour, true
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI}, timing)
	must(t, w.StartNodefence(ctx))
	must(t, story.FastFailover(ctx, w, w.Nodes["node-1"], "db"))
}

// TestDrains cuts a machine's power during an upgrade. The proof window exceeds the node grace period, so that another
// node's drain has to wait.
func TestDrains(t *testing.T) {
	t.Parallel()
	timing := story.Shortened()
	timing.Hold = 25 * time.Second
	ctx, w := quietWorld(t, map[string]story.Kind{"node-1": story.Redfish, "node-2": story.IPMI, "node-3": story.IPMI}, timing)
	must(t, w.StartNodefence(ctx))
	must(t, story.Drains(ctx, w, w.Nodes["node-1"], w.Nodes["node-2"], w.Nodes["node-3"]))
}

// TestZones cuts the power of whole zones. It is not parallel, because its nine kubelets need the CPUs.
func TestZones(t *testing.T) {
	ctx, w := worldOf(t, story.InThreeZones(story.Options{Timing: story.Shortened()}))
	must(t, w.StartAlertmanager(peers.Require(t, "prometheus-alertmanager")))
	must(t, w.StartNodefence(ctx))
	must(t, story.ZoneOutage(ctx, w, "a", "db"))
	must(t, story.ZoneOutageWithBMCs(ctx, w, "b", "mail"))
}
