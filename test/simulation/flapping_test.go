package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// A node that is out of memory manages one heartbeat every 200 seconds. It is NotReady for three quarters of the time.
func TestThrashingNodeIsFencedOrReported(t *testing.T) {
	t.Parallel()
	withInitSettings(t, "Fence", 6, func(w *world) {
		for range 14 {
			w.hang("node-1")
			w.run(199 * time.Second)
			w.kubelets["node-1"].running = true
			w.run(time.Second)
		}
		if !w.tainted("node-1") && !w.operatorsWarned("node-1", fencing.Warning) {
			w.t.Errorf("got %d cases after 46 minutes, want a failover or a warning", len(w.cases()))
		}
	})
}

// flaps contains functions that each make node-1 fail and return once.
var flaps = map[string]func(*world){
	"thrashes": func(w *world) {
		w.hang("node-1")
		w.run(199 * time.Second)
		w.kubelets["node-1"].running = true
		w.run(time.Second)
	},
	"panics after each boot": func(w *world) {
		w.machine("node-1").set(func(m *machine) { m.reportsReset = true })
		w.reset("node-1", 3*time.Minute)
		w.kubelets["node-1"].notReady = true // A real kubelet first reports NotReady.
		w.run(185 * time.Second)
		w.kubelets["node-1"].notReady = false
		w.run(time.Minute)
	},
}

func TestFlappingNodeRaisesOneLastingWarning(t *testing.T) {
	t.Parallel()
	for name, flap := range flaps {
		for _, mode := range []string{"Confirm", "Fence"} {
			t.Run(name+" in "+mode, func(t *testing.T) {
				withShippedSettings(t, mode, func(w *world) {
					leader := w.startSettled()
					for i := range 8 {
						if i == 2 || i == 5 {
							leader.kill()
							leader = w.start()
						}
						flap(w)
					}
					w.run(time.Minute)
					if got := w.heldFor("node-1"); got != "NodeFlapping" || len(w.cases()) != 3 {
						w.t.Errorf("got %d cases and the hold %q, want 3 and NodeFlapping\n%s", len(w.cases()), got, w.describe())
					}
					if active, ended := w.receiver.alerts("FencingHeld"); active != 1 || ended > 2 {
						w.t.Errorf("got %d open and %d ended alerts, want 1 and at most 2\n%s", active, ended, w.describe())
					}
					w.expectNotPoweredOff("node-1")
					w.run(15 * time.Minute)
					w.expectOpenWarnings(0)
					w.expectNoCriticalAlert()
				})
			})
		}
	}
}

// The open case neither delays nor hastens a failover, and its taint names the boot that ended (S11).
func TestFlappingNodeThatStaysDownFailsOver(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		fail             func(*world, string)
		earliest, latest time.Duration
	}{
		"power loss": {(*world).crash, 30 * time.Second, time.Minute},
		"hang":       {(*world).hang, 5 * time.Minute, 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Fence", func(w *world) {
				w.startSettled()
				for range 4 {
					flaps["panics after each boot"](w)
				}
				k.fail(w, "node-1")
				began := time.Now()
				w.await(k.latest, "tainted", func() bool { return w.tainted("node-1") })
				n := w.node("node-1")
				if got := n.Annotations[kube.BootIDAnnotation]; got != n.Status.NodeInfo.BootID || time.Since(began) < k.earliest {
					w.t.Errorf("got a taint for %s after %s, want one for %s after at least %s", got, time.Since(began), n.Status.NodeInfo.BootID, k.earliest)
				}
				w.boot("node-1")
				w.await(3*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
			})
		})
	}
}

func TestRebootsOfACordonedNodeAreNoFlapping(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startSettled()
		w.cordon("node-1", true)
		for range 4 {
			flaps["panics after each boot"](w)
		}
		w.expectOpenWarnings(0)
	})
}

// A node hangs and returns, gets a new Job, and then hangs for good. Operators must be warned before Kubernetes starts a
// second copy of that Job (S18), however often the node has failed before.
func TestEachFailureWarnsOfItsEvictions(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]int{"after two hangs": 2, "after three hangs": 3}, func(w *world, hangs int) {
		addJob := func(name string) {
			w.ownedPod("node-1", name+"-x2x4k", "Job", name, nil)
			w.changePod(name+"-x2x4k", func(p *corev1.Pod) {
				p.Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, TolerationSeconds: new(int64(300))}}
			})
		}
		w.deleteAttachments("node-1")
		addJob("backup")
		w.startSettled()
		for range hangs {
			w.hang("node-1")
			w.run(270 * time.Second)
			w.kubelets["node-1"].running = true
			w.run(10 * time.Minute)
		}
		addJob("billing")
		w.run(time.Minute)
		w.hang("node-1")
		w.run(330 * time.Second)
		for _, e := range w.eventsOf("Node", "node-1", string(fencing.ReasonEvictionAhead)) {
			if strings.Contains(e.message, "billing") {
				return
			}
		}
		w.t.Errorf("got no EvictionAhead warning that names the new Job, want one\n%s", w.describe())
	})
}

func TestAPIRestartDoesNotEndThePageAboutAFlappingNode(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI}, func(p *product) {
		paged := func() bool {
			return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.Labels["reason"] == "NodeFlapping" && a.firing() })
		}
		for range 2 {
			p.stopKubelet()
			p.run(55 * time.Second)
			p.repair("node-1")
			p.run(time.Minute)
		}
		p.stopKubelet()
		p.await(holdAlert, "the page", paged)
		p.interruptAPI(apiUnreachable, 15*time.Second)
		p.run(15 * time.Second)
		p.repair("node-1")
		if p.until(5*time.Minute, func() bool { return !paged() }) {
			p.t.Error("the page ended with the node's return, want it open until the node is stable")
		}
	})
}

// The case of a flapping node stays open, so its timeline fills up. The channels' repeatEvery must still apply after that.
func TestRemindersKeepTheirIntervalInALongCase(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver, w.discardCalls = baseConfig+channels, newReceiver(), true
		leader := w.startSettled()
		// flap returns the number of messages that the webhook gets meanwhile.
		flap := func(times int) (messages int) {
			before := len(w.receiver.allBodies())
			for range times {
				w.hang("node-1")
				w.run(70 * time.Second)
				w.kubelets["node-1"].running = true
				w.run(80 * time.Second)
			}
			return strings.Count(w.receiver.allBodies()[before:], `"type":"io.nodefence.held"`)
		}
		flap(28)
		if got := len(w.newestCase("node-1").Status.Timeline); got != fencing.MaxTimeline || w.heldFor("node-1") != "NodeFlapping" {
			t.Fatalf("got %d entries and the hold %q, want a full timeline and NodeFlapping", got, w.heldFor("node-1"))
		}
		if got := flap(24); got != 1 {
			t.Errorf("got %d messages in an hour, want 1", got)
		}
		_ = leader.stop()
		w.start()
		if got := flap(24); got != 1 {
			t.Errorf("got %d messages in an hour from the next leader, want 1", got)
		}
	})
}

// The next boot of a hung machine reports without becoming Ready, and fails too. Its workloads are down throughout.
func TestPageOutlastsAFailureBeforeReady(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reports time.Duration
		fail    func(*product)
	}{
		"reset":      {5 * time.Second, (*product).resetMachine},
		"late reset": {45 * time.Second, (*product).resetMachine},
		"hang":       {5 * time.Second, (*product).hangKernel},
		"hang during a change of leader": {0, func(p *product) {
			p.hangKernel()
			p.stopLeaderAndWait()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, confirmingSite(onIPMI, 6), func(p *product) {
				p.kubelets["node-1"].notReady = true
				p.hangKernel()
				p.await(5*time.Minute, "a page", func() bool { return len(openPagesAbout(p, "node-1")) > 0 })
				p.resetMachine()
				p.await(6*time.Minute, "heartbeats", func() bool { return p.kubelets["node-1"].running })
				p.run(c.reports)
				c.fail(p)
				if p.until(2*time.Minute, func() bool { return len(openPagesAbout(p, "node-1")) == 0 }) {
					t.Error("got the end of the page while the workloads are still down, want it open")
				}
			})
		})
	}
}

// A flapping node loses power while its provider is unreachable, which pages for that other reason.
func TestFlappingPageOutlastsAnotherHoldAndATaint(t *testing.T) {
	t.Parallel()
	withProduct(t, confirmingSite(onIPMI, 6), func(p *product) {
		p.flapKubelet()
		p.run(7 * time.Minute)
		p.unplug()
		p.await(3*time.Minute, "a page about the provider", func() bool { return p.pagedAbout("node-1", "Unreachable") })
		p.restartEndpoint(p.endpoint())
		p.awaitTaintsOf(4*time.Minute, "node-1")
		p.run(time.Minute)
		if !p.pagedAbout("node-1", "NodeFlapping") {
			t.Error("got no open NodeFlapping after the taint, want it until the node has been Ready for 15 minutes")
		}
	})
}
