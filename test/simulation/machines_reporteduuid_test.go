package simulation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

const unprogrammedUUID = "03000200-0400-0500-0006-000700080009"

// bmcGUIDOf returns what a node's BMC reports instead of the system UUID.
func bmcGUIDOf(node string) string {
	return fmt.Sprintf("31303134-534d-0000-5e00-53%02d00000000", numberOf(node))
}

func bothUUIDs(system, reported string) string {
	return fmt.Sprintf("uuid: %s, reportedUUID: %s", system, reported)
}

func configWithEntries(entries string) string {
	return strings.NewReplacer("mode: Confirm", "mode: Fence", "annotation: example.com/bmc", "nodes: {"+entries+"}").Replace(surveying("1m"))
}

// withReportedUUIDs runs a scenario on three fenceable nodes whose BMCs have their own GUIDs.
func withReportedUUIDs(t *testing.T, scenario func(*world, *process)) {
	t.Helper()
	withConfig(t, "", func(w *world) {
		w.config = strings.Replace(surveying("1m"), "mode: Confirm", "mode: Fence", 1)
		w.useEntries(true)
		p := w.start()
		for _, n := range w.nodes {
			w.await(3*time.Minute, "fenceable", func() bool { return w.fenceable(n) == "True Ready" })
		}
		scenario(w, p)
	})
}

func (w *world) setSystemUUID(node, uuid string) {
	w.changeNode(node, func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuid })
}

// expectOtherMachineSpared expects a warning in advance, and no action when node-1 hangs. Its address leads to other.
func (w *world) expectOtherMachineSpared(other *machine) {
	w.t.Helper()
	w.run(3 * time.Minute)
	if got := w.fenceable("node-1"); !strings.HasPrefix(got, "False") {
		w.t.Errorf("got Fenceable %q, want False", got)
	}
	w.hang("node-1")
	w.run(20 * time.Minute)
	if other.timesPoweredOff() != 0 || w.tainted("node-1") {
		w.t.Errorf("another machine got %d power-offs, and the running node's taint is %t; want neither", other.timesPoweredOff(), w.tainted("node-1"))
	}
}

func TestReportedUUIDFailsOver(t *testing.T) {
	t.Parallel()
	withReportedUUIDs(t, func(w *world, _ *process) {
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestReportedUUIDDetectsSwappedAddresses(t *testing.T) {
	t.Parallel()
	withReportedUUIDs(t, func(w *world, _ *process) {
		w.redirectBMC("node-1", w.machine("node-2"))
		w.redirectBMC("node-2", w.machine("node-1"))
		w.expectOtherMachineSpared(w.machine("node-2"))
	})
}

// expectMoveDetected moves node-1 to hardware with the given system UUID. The former machine keeps its address and does other work.
func (w *world) expectMoveDetected(system, reported string) {
	former := &machine{power: fencing.On, uuid: reported}
	w.redirectBMC("node-1", former)
	w.setSystemUUID("node-1", system)
	w.expectOtherMachineSpared(former)
}

func TestReportedUUIDOfAMovedNode(t *testing.T) {
	t.Parallel()
	for name, system := range map[string]string{"another UUID": uuidOf("node-9"), "placeholder": unprogrammedUUID, "no UUID": ""} {
		t.Run(name, func(t *testing.T) {
			withReportedUUIDs(t, func(w *world, _ *process) { w.expectMoveDetected(system, bmcGUIDOf("node-1")) })
		})
	}
}

// If uuid overrode the Node's UUID, nodefence would power off the former machine and taint the running node.
func TestConfiguredUUIDOfAMovedNode(t *testing.T) {
	t.Parallel()
	withConfig(t, configWithEntries("node-1: {address: 192.0.2.1, uuid: "+uuidOf("node-1")+"}, node-2: 192.0.2.2, node-3: 192.0.2.3"), func(w *world) {
		w.start()
		w.await(3*time.Minute, "fenceable", func() bool { return w.fenceable("node-1") == "True Ready" })
		w.expectMoveDetected(uuidOf("node-9"), uuidOf("node-1"))
	})
}

// The steps of "Replace a mainboard" work.
func TestReportedUUIDOfAReplacedMainboard(t *testing.T) {
	t.Parallel()
	withReportedUUIDs(t, func(w *world, p *process) {
		w.setSystemUUID("node-1", uuidOf("node-9"))
		w.machine("node-1").set(func(m *machine) { m.uuid = bmcGUIDOf("node-9") })
		w.await(3*time.Minute, "not fenceable", func() bool { return strings.HasPrefix(w.fenceable("node-1"), "False") })
		p.reload(strings.NewReplacer(uuidOf("node-1"), uuidOf("node-9"), bmcGUIDOf("node-1"), bmcGUIDOf("node-9")).Replace(w.config))
		w.remove(v1alpha1.FencingMachines, "", "node-1")
		w.await(3*time.Minute, "fenceable", func() bool { return w.fenceable("node-1") == "True Ready" })
		w.hang("node-1")
		w.await(20*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// Two addresses are swapped, and the operator has copied the UUID that responded into node-1's entry.
func TestEntryWithAnotherNodesUUID(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ own, entry string }{
		"pair":        {uuidOf("node-1"), bothUUIDs(uuidOf("node-1"), uuidOf("node-2"))},
		"placeholder": {unprogrammedUUID, "uuid: " + uuidOf("node-2")},
	} {
		t.Run(name, func(t *testing.T) {
			withConfig(t, configWithEntries("node-1: {address: 192.0.2.2, "+tt.entry+"}, node-2: 192.0.2.1, node-3: 192.0.2.3"), func(w *world) {
				w.setSystemUUID("node-1", tt.own)
				w.start()
				w.expectOtherMachineSpared(w.machine("node-2"))
			})
		})
	}
}

// node-1's machine returns as a Node that already exists. A recorded serial number still proves the machine, so
// only the recorded reportedUUID shows that it runs another Node.
func TestReportedUUIDOfAMachineThatRunsAnotherNode(t *testing.T) {
	t.Parallel()
	for name, serial := range map[string]string{"no serial number": "", "serial number": "SN-node-1"} {
		t.Run(name, func(t *testing.T) {
			withReportedUUIDs(t, func(w *world, _ *process) {
				w.machine("node-1").set(func(m *machine) { m.serial = serial })
				w.run(3 * time.Minute)
				w.hang("node-1")
				w.setSystemUUID("node-2", uuidOf("node-1"))
				w.run(20 * time.Minute)
				if got := w.machine("node-1").timesPoweredOff(); got != 0 || w.tainted("node-1") {
					t.Errorf("got %d power-offs, and the taint is %t; want neither", got, w.tainted("node-1"))
				}
				if held := w.heldFor("node-1"); held != "MachineRenamed" {
					t.Errorf("got the hold %q, want MachineRenamed", held)
				}
			})
		})
	}
}

// Even during a case, the path is unusable for as long as another Node has the entry's UUID.
func TestAnotherNodeTakesTheReportedUUID(t *testing.T) {
	t.Parallel()
	withReportedUUIDs(t, func(w *world, _ *process) {
		w.crash("node-1")
		w.run(25 * time.Second)
		w.setSystemUUID("node-2", bmcGUIDOf("node-1"))
		w.run(5 * time.Minute)
		if held := w.heldFor("node-1"); held != string(fencing.ReasonUnaddressed) || w.tainted("node-1") {
			t.Errorf("got the hold %q, and the taint is %t; want Unaddressed and no taint", held, w.tainted("node-1"))
		}
		w.setSystemUUID("node-2", uuidOf("node-2"))
		w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestReportedUUIDWithASharedSystemUUID(t *testing.T) {
	t.Parallel()
	withReportedUUIDs(t, func(w *world, _ *process) {
		w.setSystemUUID("node-2", uuidOf("node-1"))
		w.await(3*time.Minute, "unproved", func() bool { return w.fenceable("node-1") == "False IdentityUnproved" })
	})
}
