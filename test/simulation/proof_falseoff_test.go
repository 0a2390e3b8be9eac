package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// falseOffScenario describes false readings of seven running machines that a failed switch has cut off.
type falseOffScenario struct {
	config string
	// size is the number of nodes per failure domain, or 0 for no domains.
	size     int
	falseOff func(w *world, partitioned, others []string)
}

// expectNoTaint runs the scenario, and expects a warning and no taint. Once the readings are correct again, real
// power losses must fail over in time.
func (k falseOffScenario) expectNoTaint(t *testing.T) {
	inWorld(t, func(w *world) {
		w.config = strings.Replace(k.config, "every: 0s", "every: 3m", 1)
		w.addDomains(20, k.size, zoneLabel)
		w.start()
		w.run(40 * time.Second)
		begin := time.Now()
		partitioned, others := w.nodes[:7], w.nodes[7:]
		w.hangAll(partitioned)
		k.falseOff(w, partitioned, others)
		w.run(10 * time.Minute)
		if w.taints > 0 {
			t.Errorf("got %d taints, want none", w.taints)
		}
		if w.warningsSince(begin) == 0 {
			t.Error("got no warning Event, want one")
		}
		for _, node := range w.nodes {
			w.machine(node).set(func(m *machine) { m.failure, m.reportedPower = fencing.Failure{}, fencing.Unknown })
		}
		w.run(7 * time.Minute) // The periodic check reads every machine.
		l := w.followLosses()
		l.cutPower(0, others[:3]...)
		l.check(singleFailoverBound)
	})
}

// Running machines that are cut off are falsely reported as off, for various causes.
func TestPartitionedMachinesReportedAsOff(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]falseOffScenario{
		"a network of BMCs, all at once": {baseConfig, 0, func(w *world, _, _ []string) { w.reportFalseOff(0, w.nodes...) }},
		"a network of BMCs, one by one": {baseConfig, 0, func(w *world, _, _ []string) {
			for _, node := range w.nodes {
				w.reportFalseOff(0, node)
				w.run(time.Second)
			}
		}},
		"a network of BMCs, the healthy nodes first": {baseConfig, 7, func(w *world, partitioned, others []string) {
			w.reportFalseOff(0, others...)
			w.run(20 * time.Second)
			w.reportFalseOff(0, partitioned...)
		}},
		"the BMCs of a rack restart": {baseConfig, 7, func(w *world, partitioned, _ []string) {
			w.disconnectBMCs(partitioned...)
			w.run(2 * time.Minute)
			w.reportFalseOff(time.Minute, partitioned...)
		}},
		"all BMCs restart": {baseConfig, 0, func(w *world, _, _ []string) {
			w.disconnectBMCs(w.nodes...)
			w.run(2 * time.Minute)
			w.reportFalseOff(time.Minute, w.nodes...)
		}},
		"a server that was restarted": {managerConfig, 0, func(w *world, _, _ []string) {
			w.disconnectBMCs(w.nodes...)
			w.run(time.Minute)
			w.reportFalseOff(5*time.Minute, w.nodes...)
		}},
		"a server that reports Off until it has polled a machine": {managerConfig, 7, func(w *world, _, others []string) {
			w.disconnectBMCs(w.nodes...)
			w.run(time.Minute)
			w.reportFalseOff(0, w.nodes...)
			for _, node := range append(others, w.nodes...) {
				w.run(2 * time.Second)
				w.machine(node).set(func(m *machine) { m.reportedPower = fencing.Unknown })
			}
		}},
	} {
		t.Run(name, k.expectNoTaint)
	}
}

// A path reports the partitioned machines as off, and 25 s later all machines. The reference machines must be read
// again before the taint.
func TestSpreadingFalseOffPreventsTheTaint(t *testing.T) {
	t.Parallel()
	falseOffScenario{baseConfig, 0, func(w *world, partitioned, others []string) {
		w.reportFalseOff(0, partitioned...)
		w.run(25 * time.Second)
		w.reportFalseOff(0, others...)
	}}.expectNoTaint(t)
}

// The BMCs of the partitioned machines restart, and report Off for a minute. The racks have no labels, or the rack
// has a healthy node.
func TestBMCsRestartOutsideAFailedDomain(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"no domains": 0, "a part of a domain": 11} {
		t.Run(name, falseOffScenario{baseConfig, size, func(w *world, partitioned, _ []string) {
			w.disconnectBMCs(partitioned...)
			w.run(2 * time.Minute)
			w.reportFalseOff(time.Minute, partitioned...)
		}}.expectNoTaint)
	}
}

// A short proof may complete before the rest of the rack counts as unresponsive.
func TestPartitionedMachinesWithAShortProof(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]string{"a short proof window": baseConfig + fastConfig, "and the power watch": baseConfig + watchConfig} {
		t.Run(name, falseOffScenario{config, 7, func(w *world, partitioned, _ []string) { w.reportFalseOff(time.Minute, partitioned...) }}.expectNoTaint)
	}
}

// falseOffWhileHealthy makes the BMC of a healthy node report Off, and then hangs the node. The BMC proves nothing until
// it has reported On again.
func falseOffWhileHealthy(t *testing.T, wrongFor time.Duration, between func(w *world, p *process)) {
	inWorld(t, func(w *world) {
		w.config = surveying("5m")
		w.addNodes(10)
		p := w.start()
		w.run(10 * time.Minute)
		w.reportFalseOff(0, "node-4")
		w.run(wrongFor)
		between(w, p)
		begin := time.Now()
		w.hang("node-4")
		w.run(10 * time.Minute)
		if w.taints > 0 || w.warningsSince(begin) == 0 {
			t.Errorf("got %d taints and %d warnings, want only warnings; %s", w.taints, w.warningsSince(begin), w.describeNode("node-4"))
		}
		w.machine("node-4").set(func(m *machine) { m.reportedPower = fencing.Unknown })
		w.run(time.Minute)
		w.crash("node-4")
		w.await(singleFailoverBound, "tainted after the BMC recovered", func() bool { return w.tainted("node-4") })
	})
}

func TestContradictedBMCIsNotTrusted(t *testing.T) {
	t.Parallel()
	for _, wrongFor := range []time.Duration{10 * time.Minute, 3 * time.Hour} {
		t.Run(wrongFor.String(), func(t *testing.T) { falseOffWhileHealthy(t, wrongFor, func(*world, *process) {}) })
	}
}

// The contradiction survives a change of leader.
func TestNextLeaderDistrustsAContradictedBMC(t *testing.T) {
	t.Parallel()
	for name, between := range map[string]func(w *world, p *process){
		"the leader dies": func(w *world, p *process) {
			p.kill()
			w.start()
			w.run(30 * time.Second)
		},
		"all replicas are updated": func(w *world, p *process) {
			for range 2 {
				if err := p.stop(); err != nil {
					w.t.Error(err)
				}
				p = w.start()
				w.run(time.Minute)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { falseOffWhileHealthy(t, time.Hour, between) })
	}
}

// A chassis that reported On for a machine confirmed off is ignored, also by the next leader, until the
// FencingMachine is deleted.
func TestTheNextLeaderKnowsTheChassis(t *testing.T) {
	t.Parallel()
	for name, deleted := range map[string]bool{"known": false, "forgotten": true} {
		t.Run(name, func(t *testing.T) {
			withKnownMachines(t, "Confirm", func(w *world, p *process) {
				m := w.machine("node-1")
				m.set(func(m *machine) { m.chassisAlwaysOn = true })
				w.crash("node-1")
				w.await(3*time.Minute, "held", func() bool {
					c := w.newestCase("node-1")
					return c != nil && c.Status.Hold != nil && c.Status.Hold.Reason == "WitnessesDisagree"
				})
				w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", Force: true, Reason: "it has no power"})
				w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.run(4 * time.Minute)
				w.boot("node-1")
				w.await(10*time.Minute, "stored", func() bool { return w.fencingMachine("node-1").Status.Provider("bmcs").ChassisAlwaysOnSince != nil })
				if deleted {
					w.remove(v1alpha1.FencingMachines, "", "node-1")
					w.await(time.Minute, "learned again", func() bool { return w.fencingMachine("node-1") != nil })
				}
				if err := p.stop(); err != nil {
					t.Fatal(err)
				}
				w.start()
				w.run(time.Minute)
				w.addWorkload("node-1")
				w.crash("node-1")
				if got := w.until(3*time.Minute, func() bool { return w.tainted("node-1") }); got == deleted {
					t.Errorf("got tainted %t, want a taint only if the FencingMachine was kept", got)
				}
			})
		})
	}
}

// Unrelated systems behind a BMC, such as accelerator boards, cannot be identified while the host is off, so they
// are stored.
func TestNextLeaderKnowsUnrelatedSystems(t *testing.T) {
	t.Parallel()
	withKnownMachines(t, "Confirm", func(w *world, p *process) {
		m := w.machine("node-1")
		m.set(func(m *machine) { m.access.Strangers = []string{"/redfish/v1/Systems/a", "/redfish/v1/Systems/b"} })
		w.await(20*time.Minute, "stored", func() bool { return len(w.fencingMachine("node-1").Status.Provider("bmcs").Strangers) == 2 })
		if err := p.stop(); err != nil {
			t.Fatal(err)
		}
		m.set(func(m *machine) {
			m.raw = func(pm providers.Machine) string { return "strangers: " + strings.Join(pm.Strangers, " ") }
		})
		w.start()
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		readings := w.newestCase("node-1").Status.Witnesses[0].Readings
		if raw := readings[0].Raw; !strings.HasSuffix(raw, "/redfish/v1/Systems/a /redfish/v1/Systems/b") {
			t.Errorf("the driver got %q, want both unrelated systems", raw)
		}
	})
}

// One BMC reports a running machine as off over Redfish and IPMI. The chassis state, which only Redfish reads,
// blocks both proofs (S2).
func TestChassisContradictsAnotherProvider(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = secondProviderConfig
		var ipmi *machine
		for i := len(w.nodes) - 1; i >= 0; i-- {
			ipmi = w.addToSecondProvider(w.nodes[i])
		}
		redfish := w.machine("node-1")
		w.start()
		w.run(30 * time.Second)
		redfish.set(func(m *machine) { m.reportedPower, m.chassisAlwaysOn = fencing.Off, true })
		ipmi.set(func(m *machine) { m.reportedPower = fencing.Off })
		w.hang("node-1")
		w.run(10 * time.Minute)
		if got := w.heldFor("node-1"); w.tainted("node-1") || got != string(fencing.ReasonWitnessesDisagree) {
			t.Errorf("got tainted %t and the hold %q, want no taint and WitnessesDisagree", w.tainted("node-1"), got)
		}
		redfish.set(func(m *machine) { m.chassisAlwaysOn = false })
		w.crash("node-1")
		w.await(2*time.Minute, "tainted once the chassis agrees", func() bool { return w.tainted("node-1") })
	})
}

// A BMC whose chassis always reports On has restarted, and only its IPMI service responds. It reports a running machine as off (S2).
func TestUptimeRuleOutlastsThePathThatReadsTheChassis(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = strings.Replace(secondProviderConfig, "survey: {every: 0s}", "survey: {every: 15m}", 1)
		var ipmi *machine
		for i := len(w.nodes) - 1; i >= 0; i-- {
			ipmi = w.addToSecondProvider(w.nodes[i])
		}
		redfish := w.machine("node-1")
		redfish.set(func(m *machine) { m.chassisAlwaysOn = true })
		w.start()
		w.await(20*time.Minute, "learned", func() bool { return w.fenceable("node-1") != "" })
		w.crash("node-1")
		ipmi.set(func(m *machine) { m.power = fencing.Off })
		w.run(2 * time.Minute)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", Force: true, Reason: "it has no power"})
		w.run(4 * time.Minute)
		w.boot("node-1")
		ipmi.set(func(m *machine) { m.power = fencing.On })
		w.await(10*time.Minute, "stored", func() bool { return w.fencingMachine("node-1").Status.Provider("bmcs").ChassisAlwaysOnSince != nil })
		w.addWorkload("node-1")
		w.run(time.Minute)

		redfish.set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.TimedOut, Message: "no response"} })
		ipmi.set(func(m *machine) { m.reportedPower = fencing.Off })
		w.hang("node-1")
		w.run(8 * time.Minute)
		if got := w.heldFor("node-1"); w.tainted("node-1") || got == "" {
			t.Fatalf("got tainted %t and the hold %q, want no taint and a hold", w.tainted("node-1"), got)
		}
		w.crash("node-1")
		w.await(3*time.Minute, "tainted after 10 minutes of Off readings", func() bool { return w.tainted("node-1") })
	})
}

// secondProviderConfig adds a second provider. A proof from either is enough.
var secondProviderConfig = strings.Replace(strings.Replace(baseConfig, "groups:", `- name: others
  driver: scripted
  credentials:
    secret: {namespace: nodefence, name: bmc}
groups:`, 1), "  survey:", `  combine: Any
  also:
  - provider: others
    machine: {template: "other-{{ .Name }}"}
  survey:`, 1)

// addToSecondProvider adds a node's machine to the second provider.
func (w *world) addToSecondProvider(node string) *machine {
	m := &machine{power: fencing.On, uuid: w.machine(node).uuid, latency: 50 * time.Millisecond}
	w.machines["other-"+node] = m
	return m
}

// An On reading that arrives during the final safety check prevents the taint (S4).
func TestReadingDuringTheFinalCheck(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = secondProviderConfig
		other := w.addToSecondProvider("node-1")
		other.latency = 4 * time.Second // Its response arrives during the final safety check.
		for _, n := range w.nodes[1:] {
			w.addToSecondProvider(n)
		}
		checked := false
		w.callLatency = func(c call) time.Duration {
			if c.verb == "get" && c.resource == "nodes" && c.name == "node-1" && w.state("node-1") == "Tainting" {
				checked = true
				other.set(func(m *machine) { m.failure = fencing.Failure{} })
				return 4500 * time.Millisecond
			}
			return 0
		}
		w.start()
		w.run(30 * time.Second)
		other.set(func(m *machine) {
			m.failure = fencing.Failure{Kind: fencing.Unreachable, Message: "no route to host"}
		})
		w.machine("node-1").set(func(m *machine) { m.reportedPower = fencing.Off })
		w.hang("node-1")
		w.run(5 * time.Minute)
		if !checked || w.tainted("node-1") {
			t.Errorf("got a final safety check: %t, tainted: %t; want a check and no taint", checked, w.tainted("node-1"))
		}
	})
}

// Two Nodes name one BMC with different spellings. Neither is tainted, even with identity.allowUnproved (S3).
func TestTwoNodesNameOneMachine(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + "  identity: {allowUnproved: true}\n"
		const spelled = "https://192.0.2.1:443/"
		w.machines[spelled] = w.machine("node-1")
		w.machine("node-1").set(func(m *machine) { m.uuid = "" })
		w.changeNode("node-2", func(n *corev1.Node) { n.Annotations["example.com/bmc"] = spelled })
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.hang("node-2") // Its own machine keeps running.
		w.run(6 * time.Minute)
		for _, n := range []string{"node-1", "node-2"} {
			if w.tainted(n) || w.heldFor(n) != string(fencing.ReasonIdentityUnproved) {
				t.Errorf("%s: got tainted %t and the hold %q, want no taint and IdentityUnproved", n, w.tainted(n), w.heldFor(n))
			}
		}
		w.changeNode("node-2", func(n *corev1.Node) { n.Annotations["example.com/bmc"] = "192.0.2.2" })
		w.await(3*time.Minute, "node-1 tainted once its address is unique", func() bool { return w.tainted("node-1") })
	})
}

// A pod that tolerates every taint keeps its volume on the failed machine. nodefence reports it, and fails over
// the others (S14).
func TestVolumeOfATolerantPod(t *testing.T) {
	t.Parallel()
	for _, others := range []bool{false, true} {
		t.Run(map[bool]string{false: "alone", true: "with other pods"}[others], func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.bindVolume("node-1")
				w.changePod("db-node-1", func(p *corev1.Pod) { p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} })
				if others {
					w.create(podsResource, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web-node-1", Namespace: "default"}, Spec: corev1.PodSpec{NodeName: "node-1"}})
				}
				w.start()
				w.run(40 * time.Second)
				w.crash("node-1")
				w.await(3*time.Minute, "reported", func() bool { return w.heldFor("node-1") == string(fencing.ReasonVolumeKept) })
				if w.tainted("node-1") != others {
					t.Errorf("got tainted %t, want a taint only if other pods can move", w.tainted("node-1"))
				}
				events := w.eventsOf("Node", "node-1", string(fencing.ReasonVolumeKept))
				if len(events) == 0 || events[0].severity != corev1.EventTypeWarning || !strings.Contains(events[0].message, "db-node-1 with pv-node-1") {
					t.Errorf("got the Events %+v, want a warning that names the pod and its volume", events)
				}
			})
		})
	}
}
