//go:build integration

package ceph_test

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/ceph"
	"github.com/nodefence/nodefence/test/peers"
)

const (
	// allObjects is the number of consecutive records that reach every object of an image.
	allObjects = 16
	// pastReconnect is a number of refusals that includes one on a new connection.
	pastReconnect = 12
)

func programs(t *testing.T) ceph.Programs {
	t.Helper()
	return ceph.Programs{
		Monitor: peers.Require(t, "ceph-mon"),
		OSD:     peers.Require(t, "ceph-osd"),
		Python:  peers.RequirePython(t, "rbd"),
		IP:      peers.Require(t, "ip"),
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// failover is an image with a running writer, and a second node for its successor.
type failover struct {
	image            *ceph.Image
	oldNode, newNode *ceph.Node
	old              *ceph.Writer
}

func newFailover(t *testing.T, c *ceph.Cluster) failover {
	t.Helper()
	var f failover
	var err error
	f.image, err = c.CreateImage(t.Context(), strings.ReplaceAll(t.Name(), "/", "-"))
	must(t, err)
	if len(f.image.OSDs) < 2 {
		t.Fatalf("the image is stored on OSDs %v, want several", f.image.OSDs)
	}
	f.oldNode, err = c.AddNode(t.Context())
	must(t, err)
	f.newNode, err = c.AddNode(t.Context())
	must(t, err)
	f.old = f.start(t, f.oldNode)
	must(t, f.old.WaitAcknowledged(t.Context(), allObjects))
	return f
}

func (f failover) start(t *testing.T, node *ceph.Node) *ceph.Writer {
	t.Helper()
	w, err := f.image.StartWriter(node)
	must(t, err)
	t.Cleanup(w.Kill)
	return w
}

func (f failover) startSuccessor(t *testing.T) *ceph.Writer {
	t.Helper()
	w := f.start(t, f.newNode)
	must(t, w.WaitAcknowledged(t.Context(), allObjects))
	return w
}

func (f failover) wantCorruption(t *testing.T) {
	t.Helper()
	if err := f.image.Check(t.Context()); !errors.Is(err, ceph.ErrOverlap) || !errors.Is(err, ceph.ErrLost) {
		t.Errorf("Check returned %v, want an overlap and a lost record", err)
	}
}

func TestCluster(t *testing.T) {
	c, err := ceph.Start(t.Context(), programs(t))
	must(t, err)
	t.Cleanup(c.Stop)

	t.Run("a fence until the reboot is safe", func(t *testing.T) {
		ctx, f := t.Context(), newFailover(t, c)
		must(t, c.AddToBlocklist(ctx, f.oldNode.CIDR(), time.Hour))
		// The successor does not wait for the old writer to notice the fence.
		successor := f.startSuccessor(t)
		must(t, f.old.WaitRefused(ctx, pastReconnect))
		must(t, f.image.Check(ctx))

		// The node reboots and the workload moves back, but cannot write until the fence is lifted.
		f.old.Kill()
		successor.Kill()
		returned := f.start(t, f.oldNode)
		must(t, returned.WaitRefused(ctx, 1))
		must(t, c.RemoveFromBlocklist(ctx, f.oldNode.CIDR()))
		must(t, returned.WaitAcknowledged(ctx, allObjects))
		must(t, f.image.Check(ctx))
	})

	for _, both := range []bool{false, true} {
		t.Run(fmt.Sprint("a node with two addresses, both fenced ", both), func(t *testing.T) {
			ctx, f := t.Context(), newFailover(t, c)
			f.old.Kill()
			bridge, tunnel, err := c.AddOverlayNode(ctx)
			must(t, err)
			f.old = f.start(t, bridge)
			must(t, f.old.WaitAcknowledged(ctx, allObjects))
			must(t, c.AddToBlocklist(ctx, tunnel.CIDR(), time.Hour))
			if both {
				must(t, c.AddToBlocklist(ctx, bridge.CIDR(), time.Hour))
			}
			f.startSuccessor(t)
			if both {
				must(t, f.old.WaitRefused(ctx, pastReconnect))
				must(t, f.image.Check(ctx))
				return
			}
			must(t, f.old.WaitAcknowledged(ctx, allObjects))
			f.wantCorruption(t)
		})
	}

	t.Run("no fence corrupts the image", func(t *testing.T) {
		f := newFailover(t, c)
		f.startSuccessor(t)
		must(t, f.old.WaitAcknowledged(t.Context(), allObjects))
		f.wantCorruption(t)
	})

	for name, refusals := range map[string]int{"soon": 1, "after a reconnect": pastReconnect} {
		t.Run("lifting the fence "+name+" corrupts the image", func(t *testing.T) {
			ctx, f := t.Context(), newFailover(t, c)
			must(t, c.AddToBlocklist(ctx, f.oldNode.CIDR(), time.Hour))
			f.startSuccessor(t)
			must(t, f.old.WaitRefused(ctx, refusals))
			must(t, c.RemoveFromBlocklist(ctx, f.oldNode.CIDR()))
			must(t, f.old.WaitAcknowledged(ctx, allObjects))
			f.wantCorruption(t)
		})
	}

	// A NetworkFence asks for five years, and ceph-csi's own fencing for three.
	t.Run("the first duration wins and one removal lifts all", func(t *testing.T) {
		const cidr, year = "198.51.100.7/32", 8766 * time.Hour
		wantRemaining := func(want time.Duration) {
			t.Helper()
			got, err := c.BlocklistedFor(t.Context(), cidr)
			must(t, err)
			if got.Round(time.Hour) != want {
				t.Errorf("the entry lasts %s, want %s", got, want)
			}
		}
		for _, durations := range [][]time.Duration{{5 * year, 3 * year}, {3 * year, 5 * year}, nil} {
			for _, duration := range durations {
				must(t, c.AddToBlocklist(t.Context(), cidr, duration))
				wantRemaining(durations[0])
			}
			must(t, c.RemoveFromBlocklist(t.Context(), cidr))
			wantRemaining(0)
		}
	})

	t.Run("an invalid range is refused", func(t *testing.T) {
		if err := c.AddToBlocklist(t.Context(), "node-1", time.Hour); err == nil || !strings.Contains(err.Error(), "EINVAL") {
			t.Errorf("AddToBlocklist returned %v, want EINVAL", err)
		}
	})

	t.Run("nothing runs after Stop", func(t *testing.T) {
		f := newFailover(t, c)
		c.Stop()
		if err := f.image.Check(t.Context()); err == nil {
			t.Error("Check succeeded after Stop")
		}
		if _, err := c.AddNode(t.Context()); err == nil {
			t.Error("AddNode succeeded after Stop")
		}
	})
}

func TestStartNamesTheProgramThatFailed(t *testing.T) {
	p := programs(t)
	var err error
	p.Monitor, err = exec.LookPath("false")
	must(t, err)
	c, err := ceph.Start(t.Context(), p)
	if err == nil {
		c.Stop()
	}
	if err == nil || !strings.Contains(err.Error(), "false a --mkfs ended with exit status 1") {
		t.Errorf("Start returned %v, want an error with the failed command and its exit status", err)
	}
}
