package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// These tests cover the other management paths of a node whose entry describes its former machine (S3).

// useEntries lists the BMCs under machine.nodes, and checks them every minute. With ownGUIDs, they need reportedUUID.
func (w *world) useEntries(ownGUIDs bool) {
	entries := ""
	for _, n := range w.nodes {
		keys := ""
		if ownGUIDs {
			w.machine(n).set(func(m *machine) { m.uuid = bmcGUIDOf(n) })
			keys = bothUUIDs(uuidOf(n), bmcGUIDOf(n))
		}
		entries += fmt.Sprintf("%s: {address: %s, %s},", n, addressOf(n), keys)
	}
	w.config = strings.NewReplacer("annotation: example.com/bmc", "nodes: {"+entries+"}", "every: 0s", "every: 1m").Replace(w.config)
}

// startWithEntriesAndOutlets returns once node-1 is fenceable, with an outlet as its fallback.
func (w *world) startWithEntriesAndOutlets(ownGUIDs bool) *process {
	w.config = outletConfig
	w.useEntries(ownGUIDs)
	w.addOutlets()
	p := w.start()
	w.await(3*time.Minute, "fenceable", func() bool { return strings.HasPrefix(w.fenceable("node-1"), "True") })
	return p
}

// makeEntryStale sets the uuid in node-1's entry to another machine's.
func (w *world) makeEntryStale() {
	w.config = strings.Replace(w.config, uuidOf("node-1"), uuidOf("node-9"), 1)
	for _, p := range w.processes {
		p.reload(w.config)
	}
	w.await(20*time.Minute, "Unaddressed", func() bool { return w.fenceable("node-1") == "False Unaddressed" })
}

func TestMovedNodeSparesItsFormerOutlet(t *testing.T) {
	t.Parallel()
	type move struct {
		ownGUIDs         bool
		node, systemUUID string
	}
	forEach(t, map[string]move{
		"without reportedUUID":                 {false, "node-1", uuidOf("node-9")},
		"another UUID":                         {true, "node-1", uuidOf("node-9")},
		"a placeholder":                        {true, "node-1", unprogrammedUUID},
		"the former machine runs another Node": {true, "node-2", bmcGUIDOf("node-1")},
	}, func(w *world, v move) {
		w.startWithEntriesAndOutlets(v.ownGUIDs)
		former, outlet := &machine{power: fencing.On, uuid: w.machine("node-1").uuid}, w.outlet("node-1")
		w.redirectBMC("node-1", former)
		outlet.set(func(m *machine) { m.feeds = former })
		w.setSystemUUID(v.node, v.systemUUID)
		w.expectOtherMachineSpared(outlet)
		request := w.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: "node-1", Force: true})
		if w.until(3*time.Minute, func() bool { return outlet.timesPoweredOff() > 0 }) {
			w.t.Error("a forced request switched the former machine's outlet off, want it refused")
		}
		if w.requestStatus(request).Answer == "" {
			w.t.Error("the forced request got no answer, so it tested nothing")
		}
	})
}

func TestMissingEntryLeavesTheOutletUsable(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		p := w.startWithEntriesAndOutlets(true)
		p.reload(strings.Replace(w.config, "node-1: {", "node-8: {", 1))
		w.run(3 * time.Minute)
		w.hang("node-1")
		w.await(20*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestNodeThatReturnsWithAStaleEntryLosesItsTaint(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.startWithEntriesAndOutlets(true)
		w.crashUntilTainted()
		w.run(time.Minute)
		w.setSystemUUID("node-1", uuidOf("node-9"))
		w.boot("node-1")
		w.await(2*time.Minute, "untainted", func() bool { return !w.tainted("node-1") })
		w.await(3*time.Minute, "Unaddressed", func() bool { return w.fenceable("node-1") == "False Unaddressed" })
	})
}

func TestStaleEntryBlocksTheWatchdog(t *testing.T) {
	t.Parallel()
	withWatchdogs(t, baseConfig, func(c *watchdogCluster) {
		c.useEntries(true)
		c.makeEntryStale()
		if got := c.fencingMachine("node-1").Status.Watchdog; strings.HasPrefix(got, "covered") {
			c.t.Errorf("got the watchdog status %q, want no coverage", got)
		}
		c.each(c.hosts[:2], (*watchdogHost).losePower)
		c.run(5 * time.Minute)
		c.expect(outcome{tainted: nodeNames(2)})
		if held := c.heldFor("node-1"); held != "Unaddressed" {
			c.t.Errorf("got the hold %q, want Unaddressed", held)
		}
		c.confirmFirstNode() // The agent has stopped too, so it does not veto this.
		c.await(30*time.Second, "tainted", func() bool { return c.tainted("node-1") })
	})
}

// The agent runs on the node itself, so a stale entry casts no doubt on it (S11).
func TestLiveAgentVetoesAConfirmationDespiteAStaleEntry(t *testing.T) {
	t.Parallel()
	for name, after := range map[string]time.Duration{"as soon as the node is NotReady": 0, "after the page": 2 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withWatchdogs(t, baseConfig, func(c *watchdogCluster) {
				c.useEntries(true)
				c.makeEntryStale()
				tick := c.everySecond
				c.everySecond = func() { tick(); c.hang("node-1") } // Only the kubelet stops.
				c.taintExcused = func(string) bool { return true }  // The test reports the taint itself.
				c.await(2*time.Minute, "NotReady", func() bool { return kube.ReadyStatus(c.node("node-1")) == fencing.ReadyUnknown })
				c.run(after)
				request := c.confirmFirstNode()
				c.run(30 * time.Second)
				if got := c.requestStatus(request); c.tainted("node-1") || !strings.Contains(got.Message, "watchdog agent") {
					c.t.Errorf("got the answer %s (%s), and the running node's taint is %t; want a refusal because of the agent", got.Answer, got.Message, c.tainted("node-1"))
				}
			})
		})
	}
}

func TestStaleEntryBlocksTheStorageFence(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		c := withCeph(w, 3)
		w.useEntries(true)
		c.startAndAwaitAddresses()
		w.makeEntryStale()
		c.cutOff("node-1")
		w.run(5 * time.Minute)
		if held := w.heldFor("node-1"); held != "Unaddressed" || c.blocked("node-1") {
			w.t.Errorf("got the hold %q, and the fence is %t; want Unaddressed and no fence", held, c.blocked("node-1"))
		}
	})
}

// A mistake in an entry is usual during the setup, when no protection is lost yet.
func TestStaleEntryRaisesNoAlertDuringTheSetup(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = shippedSettings("Observe")["init"]+channels, newReceiver()
		w.useEntries(true)
		w.setSystemUUID("node-1", uuidOf("node-9"))
		w.start()
		w.await(20*time.Minute, "Unaddressed", func() bool { return w.fenceable("node-1") == "False Unaddressed" })
		w.run(20 * time.Minute)
		w.expectNothingSent()
	})
}
