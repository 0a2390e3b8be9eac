package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Each managed node owns a FencingMachine with its identity and Fenceable condition, which is not rewritten
// needlessly.
func TestMachinesAreLearned(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, _ *process) {
		fm := w.fencingMachine("node-1")
		if o := fm.OwnerReferences; len(o) != 1 || o[0].Kind != "Node" || o[0].UID != w.node("node-1").UID {
			t.Errorf("got the owners %+v, want the Node", o)
		}
		s := fm.Status
		if len(s.Providers) != 1 || s.Group != "workers" || s.Mode != "Confirm" || s.NodeUID != string(w.node("node-1").UID) || w.fenceable("node-1") != "True Ready" {
			t.Fatalf("got %+v, want a fenceable machine of group workers in mode Confirm", s)
		}
		p := s.Providers[0]
		if p.Provider != "bmcs" || p.Address != addressOf("node-1") || p.UUID != uuidOf("node-1") || p.Serial != "serial-of-node-1" || p.LearnedAt == nil || p.ProvedAt == nil {
			t.Errorf("got %+v, want the address and proved identity of node-1", p)
		}
		if n := w.machineWrites(); n != 6 {
			t.Errorf("got %d writes, want 6", n)
		}
		w.run(6 * time.Hour)
		if n := w.machineWrites(); n != 6 {
			t.Errorf("got %d writes, want 6", n)
		}
	})
}

// TestMachinesShowTheCurrentMode checks that a configuration change reaches the FencingMachines without waiting for the
// periodic check, and that it causes one write per machine.
func TestMachinesShowTheCurrentMode(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		edits       []string
		restart     bool
		group, mode string
	}{
		"mode":                    {edits: []string{"mode: Confirm", "mode: Fence"}, group: "workers", mode: "Fence"},
		"mode, with a new leader": {edits: []string{"mode: Confirm", "mode: Fence"}, restart: true, group: "workers", mode: "Fence"},
		"group":                   {edits: []string{"name: workers", "name: storage"}, group: "storage", mode: "Confirm"},
		"periodic check disabled": {edits: []string{"mode: Confirm", "mode: Observe", "15m", "0s"}, group: "workers", mode: "Observe"},
		"no group":                {edits: []string{"pool: workers", "pool: other"}},
	} {
		t.Run(name, func(t *testing.T) {
			withKnownMachines(t, "Confirm", func(w *world, p *process) {
				writes := w.machineWrites()
				w.config = strings.NewReplacer(tt.edits...).Replace(w.config)
				if tt.restart {
					if err := p.stop(); err != nil {
						t.Fatal(err)
					}
					w.start()
				} else {
					p.reload(w.config)
				}
				w.run(20 * time.Second)
				for _, node := range w.nodes {
					if s := w.fencingMachine(node).Status; s.Group != tt.group || s.Mode != tt.mode {
						t.Errorf("%s shows group %q and mode %q, want %q and %q", node, s.Group, s.Mode, tt.group, tt.mode)
					}
				}
				w.run(time.Hour)
				if n := w.machineWrites() - writes; n != len(w.nodes) {
					t.Errorf("got %d writes, want %d, one per machine", n, len(w.nodes))
				}
			})
		})
	}
}

// The next leader identifies a machine by its stored serial number when the BMC stops reporting a UUID (S3).
func TestLearnedSerialProves(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Fence", func(w *world, p *process) {
		if err := p.stop(); err != nil {
			t.Fatal(err)
		}
		for _, n := range w.nodes {
			w.machine(n).set(func(m *machine) { m.uuid = "" })
		}
		w.start()
		w.hang("node-1")
		w.await(10*time.Minute, "powered off and tainted", func() bool { return w.machine("node-1").timesPoweredOff() == 1 && w.tainted("node-1") })
	})
}

// A changed serial number is reported while the node is healthy, and blocks fencing until an operator deletes the
// FencingMachine (S3).
func TestChangedSerialIsReportedInAdvance(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Fence", func(w *world, _ *process) {
		w.machine("node-1").set(func(m *machine) { m.serial = "another" })
		w.await(25*time.Minute, "reported", func() bool { return len(w.eventsOf("Node", "node-1", "NotFenceable")) == 1 })
		got := w.eventsOf("Node", "node-1", "NotFenceable")[0].message
		for _, part := range []string{"WrongMachine", `"another", but "serial-of-node-1" is expected`, "kubectl delete fencingmachine"} {
			if !strings.Contains(got, part) {
				t.Errorf("got the message %q, want %q in it", got, part)
			}
		}
		if got := w.fenceable("node-1"); got != "False WrongMachine" {
			t.Errorf("got Fenceable %q, want False WrongMachine", got)
		}
		w.crash("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "WrongMachine" })
		if got := w.newestCase("node-1").Status.Hold.Remedy; !strings.HasPrefix(got, "Only if you have verified that the machine was replaced or rebuilt") {
			t.Errorf("got the remedy %q, want the way out first", got)
		}
		w.run(10 * time.Minute)
		if w.taints != 0 || w.machine("node-1").timesPoweredOff() != 0 {
			t.Error("got a taint or a power-off, want neither")
		}
		w.remove(v1alpha1.FencingMachines, "", "node-1")
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A kubelet cannot get another machine powered off by writing that machine's BMC address and UUID into its own
// Node.
func TestNodeNamesAnotherMachine(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Fence", func(w *world, _ *process) {
		w.machines[addressOf("victim")] = &machine{power: fencing.On, uuid: uuidOf("victim"), latency: 50 * time.Millisecond}
		w.changeNode("node-1", func(n *corev1.Node) {
			n.Annotations[bmcKey], n.Status.NodeInfo.SystemUUID = addressOf("victim"), uuidOf("victim")
		})
		w.hang("node-1")
		w.await(5*time.Minute, "held", func() bool { return w.heldFor("node-1") == "WrongMachine" })
		w.run(30 * time.Minute)
		if w.taints != 0 || w.machine("victim").timesPoweredOff() != 0 || w.machine("node-1").timesPoweredOff() != 0 {
			t.Error("got a taint or a power-off, want neither")
		}
	})
}

// A replaced machine is identified again as soon as its FencingMachine is deleted.
func TestReplacedMachineIsLearnedAgain(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, _ *process) {
		w.machine("node-1").set(func(m *machine) { m.serial = "another" })
		w.await(25*time.Minute, "the Fenceable condition updated", func() bool { return w.fenceable("node-1") == "False WrongMachine" })
		w.remove(v1alpha1.FencingMachines, "", "node-1")
		w.await(5*time.Second, "learned again", func() bool { return w.fenceable("node-1") == "True Ready" })
		if s := w.fencingMachine("node-1").Status.Providers[0].Serial; s != "another" {
			t.Errorf("got the serial number %q, want the new one", s)
		}
	})
}

// A reading in progress does not restore the identity of a deleted FencingMachine.
func TestFencingMachineIsDeletedDuringAReading(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, _ *process) {
		w.machine("node-1").set(func(m *machine) { m.serial, m.latency = "another", 5*time.Second })
		w.await(25*time.Minute, "the Fenceable condition updated", func() bool { return w.fenceable("node-1") == "False WrongMachine" })
		before := w.machine("node-1").timesRead()
		w.await(25*time.Minute, "read again", func() bool { return w.machine("node-1").timesRead() > before })
		w.remove(v1alpha1.FencingMachines, "", "node-1")
		w.await(15*time.Second, "learned again", func() bool { return w.fenceable("node-1") == "True Ready" })
		if s := w.fencingMachine("node-1").Status.Providers[0].Serial; s != "another" {
			t.Errorf("got the serial number %q, want the new one", s)
		}
	})
}

// The identity recorded for an earlier Node with the same name does not count.
func TestReplacedNodeInheritsNoIdentity(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, _ *process) {
		w.replaceNode("node-1")
		w.machine("node-1").set(func(m *machine) { m.serial = "another" })
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A serial number that two machines report, as the blades of one chassis may, identifies neither.
func TestSharedSerialIsNotLearned(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, _ *process) {
		for _, n := range []string{"node-1", "node-2"} {
			w.remove(v1alpha1.FencingMachines, "", n)
			w.machine(n).set(func(m *machine) { m.serial = "chassis" })
		}
		w.await(time.Minute, "learned again", func() bool { return w.fenceable("node-1") != "" && w.fenceable("node-2") != "" })
		w.machine("node-1").set(func(m *machine) { m.uuid = "" })
		w.crash("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "IdentityUnproved" })
		w.run(5 * time.Minute)
		if w.taints != 0 {
			t.Error("got a taint, want none")
		}
	})
}

// If FencingMachines cannot be stored, the leader keeps the identities in memory and logs that once.
func TestWithoutTheResource(t *testing.T) {
	t.Parallel()
	for name, refusal := range map[string]error{
		"missing":   apierrors.NewNotFound(v1alpha1.FencingMachines.GroupResource(), ""),
		"forbidden": apierrors.NewForbidden(v1alpha1.FencingMachines.GroupResource(), "", errors.New("no rule")),
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = surveying("15m")
				w.intercept(func(c call) error {
					if c.resource == "fencingmachines" {
						return refusal
					}
					return nil
				})
				w.machine("node-1").set(func(m *machine) { m.serial = "S1" })
				p := w.start()
				w.run(time.Hour)
				w.machine("node-1").set(func(m *machine) { m.uuid = "" })
				w.crash("node-1")
				w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				if n := p.logs.FilterMessageSnippet("upgrade all of nodefence's manifests").Len(); n != 1 {
					t.Errorf("got %d log entries, want 1", n)
				}
				w.intercept(nil)
				w.await(time.Hour, "stored once it can be", func() bool { return w.fenceable("node-2") == "True Ready" })
			})
		})
	}
}

// The failure of a BMC network does not flood the API server with writes.
func TestManyMachinesChange(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = surveying("1m")
		for n := 4; n <= 60; n++ {
			w.addNode(fmt.Sprintf("node-%d", n))
		}
		w.start()
		w.run(5 * time.Minute)
		for _, n := range w.nodes {
			w.machine(n).set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Unreachable, Message: time.Now().String()} })
		}
		writes := w.machineWriteCounter()
		before, peak := writes(), 0
		w.until(10*time.Minute, func() bool {
			now := writes()
			peak, before = max(peak, now-before), now
			return false
		})
		if peak == 0 || peak > 10 {
			t.Errorf("got up to %d writes in a second, want 1 to 10", peak)
		}
		for _, n := range w.nodes {
			if got := w.fenceable(n); got != "False Unreachable" {
				t.Errorf("%s: got Fenceable %q, want False Unreachable", n, got)
			}
		}
	})
}

// When the periodic check is disabled, a machine no longer counts as fenceable, but keeps its recorded identity.
func TestUncheckedMachineIsNotReportedAsFenceable(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, p *process) {
		p.reload(baseConfig)
		w.await(30*time.Minute, "the Fenceable condition updated", func() bool { return w.fenceable("node-1") == "Unknown NotSurveyed" })
		if got := w.fencingMachine("node-1").Status.Providers[0].Serial; got != "serial-of-node-1" {
			t.Errorf("got the serial number %q, want serial-of-node-1", got)
		}
		w.await(10*time.Minute, "no fenceable machine in the metrics", func() bool { return p.metric("nodefence_fenceable_machines") == 0 })
	})
}

// After swapped cables or a duplicated UUID, a reading of the wrong machine proves nothing.
func TestWrongMachineResponds(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		config string
		cable  func(w *world)
		reason fencing.Reason
	}{
		"swapped BMCs": {baseConfig, func(w *world) {
			w.redirectBMC("node-1", w.machine("node-2"))
			w.redirectBMC("node-2", w.machine("node-1"))
		}, fencing.ReasonWrongMachine},
		"swapped BMCs in Fence mode": {noBootWaitConfig, func(w *world) {
			w.redirectBMC("node-1", w.machine("node-2"))
			w.redirectBMC("node-2", w.machine("node-1"))
		}, fencing.ReasonWrongMachine},
		"one address leads to a spare machine": {noBootWaitConfig, func(w *world) {
			w.redirectBMC("node-1", &machine{power: fencing.Off, uuid: uuidOf("node-99"), latency: time.Second})
		}, fencing.ReasonWrongMachine},
		"the failed machine has the UUID of the running one": {noBootWaitConfig, func(w *world) {
			w.machine("node-2").set(func(m *machine) { m.uuid = uuidOf("node-1") })
			w.redirectBMC("node-1", w.machine("node-3"))
		}, fencing.ReasonWrongMachine},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = k.config
				w.addNodes(10)
				k.cable(w)
				w.start()
				w.run(40 * time.Second)
				w.hang("node-1") // Its machine keeps running.
				w.crash("node-2")
				w.run(20 * time.Minute)
				if w.tainted("node-1") || w.machine("node-3").timesPoweredOff() > 0 {
					t.Errorf("got tainted %t and %d power-offs of the healthy node-3, want neither", w.tainted("node-1"), w.machine("node-3").timesPoweredOff())
				}
				if held := w.heldFor("node-1"); held != string(k.reason) || len(w.eventsOf("Node", "node-1", held)) == 0 {
					t.Errorf("got the hold %q and %d Events, want WrongMachine and an Event", held, len(w.eventsOf("Node", "node-1", held)))
				}
			})
		})
	}
}

// All addresses of a chassis lead to one machine that is off. Only its node is tainted.
func TestOneMachineRespondsForAChassis(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addDomains(20, 5, zoneLabel)
		for _, node := range w.nodes[1:5] {
			w.redirectBMC(node, w.machine("node-1"))
		}
		w.start()
		w.run(40 * time.Second)
		w.crash("node-1")
		w.hangAll(w.nodes[1:5])
		w.run(15 * time.Minute)
		tainted := slices.DeleteFunc(slices.Clone(w.nodes), func(n string) bool { return !w.tainted(n) })
		if !slices.Equal(tainted, []string{"node-1"}) {
			t.Errorf("got taints on %v, want only node-1", tainted)
		}
	})
}

// A UUID that two Nodes share, in either byte order, identifies neither for as long as they share it (S3).
func TestSharedUUID(t *testing.T) {
	t.Parallel()
	for name, uuid := range map[string]string{
		"the same":              uuidOf("node-1"),
		"in another byte order": "44454C4C-3900-1059-804A-B9C04F4C3631",
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = noBootWaitConfig
				w.start()
				w.run(5 * time.Second)
				w.changeNode("node-2", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuid })
				w.run(5 * time.Second)
				w.crash("node-1")
				w.run(5 * time.Minute)
				if w.tainted("node-1") || w.taints != 0 {
					t.Error("got a taint, want none")
				}
				if held := w.heldFor("node-1"); held != string(fencing.ReasonIdentityUnproved) {
					t.Errorf("got the hold %q, want IdentityUnproved", held)
				}
				w.changeNode("node-2", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuidOf("node-2") })
				w.await(2*time.Minute, "tainted when the UUID is its own again", func() bool { return w.tainted("node-1") })
			})
		})
	}
}
