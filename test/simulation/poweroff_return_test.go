package simulation

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// kubeletReturns are the ways in which the kubelet of node-1 can return.
var kubeletReturns = map[string]func(*world){
	"same boot":           func(w *world) { w.kubelets["node-1"].running = true },
	"same boot, NotReady": func(w *world) { w.kubelets["node-1"].running, w.kubelets["node-1"].notReady = true, true },
	"new boot":            func(w *world) { w.boot("node-1") },
	"new boot, NotReady":  func(w *world) { w.boot("node-1"); w.kubelets["node-1"].notReady = true },
}

// A node that returns or is deleted during a slow final safety check is not powered off (S5).
func TestNodeReturnsDuringTheFinalCheck(t *testing.T) {
	t.Parallel()
	changes := maps.Clone(kubeletReturns)
	changes["deleted"] = func(w *world) { w.remove(nodesResource, "", "node-1") }
	changes["new boot, no heartbeat yet"] = func(w *world) {
		w.changeNode("node-1", func(n *corev1.Node) { n.Status.NodeInfo.BootID = bootID("node-1", w.kubelets["node-1"].boots+1) })
		w.scheduleIn(15*time.Second, func() { w.boot("node-1") })
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = noBootWaitConfig
				checks := 0
				w.callLatency = func(c call) time.Duration {
					if c.verb == "get" && c.namespace == "medik8s-leases" {
						checks++
						return 8 * time.Second
					}
					return 0
				}
				w.start()
				w.run(30 * time.Second)
				w.hang("node-1")
				w.await(3*time.Minute, "at the final safety check", func() bool { return checks > 0 })
				change(w)
				w.run(time.Minute)
				if n := w.machine("node-1").timesPoweredOff(); n != 0 || checks != 1 {
					t.Errorf("got %d power-offs and %d final safety checks, want 0 and 1", n, checks)
				}
			})
		})
	}
}

// awaitSlowPowerOff hangs node-1, and returns once its BMC has received a power-off, which it accepts but does not execute.
func (w *world) awaitSlowPowerOff() *process {
	w.config = strings.Replace(w.config, "  mode: Fence\n", "  mode: Fence\n  powerOff: {recover: PowerOn, startWithin: 1m}\n", 1)
	leader, m := w.startSettled(), w.machine("node-1")
	m.set(func(m *machine) { m.ignoresCommands = true })
	w.hang("node-1")
	w.await(3*time.Minute, "a power-off", func() bool { return m.timesPoweredOff() == 1 })
	return leader
}

func TestNodeThatReturnsDuringItsPowerOffIsStartedAgain(t *testing.T) {
	t.Parallel()
	stops := []struct {
		reads     fencing.PowerState
		takes     time.Duration
		newLeader bool
	}{{fencing.On, 2 * time.Second, false}, {fencing.On, 29 * time.Second, false}, {fencing.PoweringOff, 100 * time.Second, false}, {fencing.On, 2 * time.Second, true}}
	for name, returns := range kubeletReturns {
		for _, stop := range stops {
			t.Run(fmt.Sprintf("%s/%s for %s/new leader=%t", name, stop.reads, stop.takes, stop.newLeader), func(t *testing.T) {
				withShippedSettings(t, "Fence", func(w *world) {
					leader := w.awaitSlowPowerOff()
					returns(w)
					w.machine("node-1").set(func(m *machine) { m.reportedPower, m.reportedUntil = stop.reads, time.Now().Add(stop.takes) })
					w.run(stop.takes)
					w.crash("node-1")
					w.machine("node-1").set(func(m *machine) { m.ours, m.ignoresCommands = true, false })
					if stop.newLeader {
						w.run(8 * time.Second)
						leader.kill()
						w.start()
					}
					w.await(90*time.Second, "tainted", func() bool { return w.tainted("node-1") })
					w.kubelets["node-1"].notReady = false
					w.await(5*time.Minute, "back in service", func() bool { return !w.tainted("node-1") })
					w.expectNoCriticalAlert()
					w.expectNoWarningsFor(fencing.ReasonOffByWhom, fencing.ReasonPowerOffFailed, fencing.ReasonPowerOnFailed)
				})
			})
		}
	}
}

func TestNodeThatOutlivesItsPowerOffIsLeftAlone(t *testing.T) {
	t.Parallel()
	for name, returns := range kubeletReturns {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Fence", func(w *world) {
				w.awaitSlowPowerOff()
				returns(w)
				w.await(45*time.Second, "the end of the power-off", func() bool { return w.state("node-1") != "PoweringOff" })
				w.run(5 * time.Minute)
				if got := w.machine("node-1").timesPoweredOff(); got != 1 || w.tainted("node-1") {
					w.t.Errorf("got %d power-offs and tainted=%t, want 1 and no taint", got, w.tainted("node-1"))
				}
			})
		})
	}
}

// The proof after a power-off fits between two heartbeats, if the second is slow but not yet late.
func TestNodeThatReturnsIsNotTaintedOnAFalseOff(t *testing.T) {
	t.Parallel()
	for name, returns := range kubeletReturns {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Fence", func(w *world) {
				w.awaitSlowPowerOff()
				w.run(3 * time.Second)
				returns(w)
				w.run(time.Second)
				w.hang("node-1")
				w.scheduleIn(13*time.Second, func() { w.kubelets["node-1"].running = true })
				w.machine("node-1").set(func(m *machine) { m.reportedPower = fencing.Off })
				if w.until(2*time.Minute, func() bool { return w.tainted("node-1") }) {
					w.t.Error("got a taint, want none")
				}
			})
		})
	}
}

// withQueuedPowerOff disconnects node-1, and returns once its provider has accepted a power-off. Like Metal3 while it cannot reach the
// BMC, the provider carries the command out after the delay, and reports PoweringOff until then.
func withQueuedPowerOff(t *testing.T, delay time.Duration, scenario func(*product)) {
	withProduct(t, site{size: 6, mode: guideMode, followsManual: true, exactTiming: true}, func(p *product) {
		p.setFirmwareFaults("node-1", redfishbmc.QueuedForceOff(delay))
		p.victim().isolated = true
		p.await(3*time.Minute, "a power-off", func() bool { c := p.newestCase("node-1"); return c != nil && c.Status.PowerOff != nil })
		p.run(2 * time.Second)
		p.setFirmwareFaults("node-1", redfishbmc.QueuedForceOff(delay), redfishbmc.PowerStateText("PoweringOff"))
		scenario(p)
	})
}

// reconnectVictim ends the isolation of node-1, and returns 2 minutes after the node is healthy again.
func reconnectVictim(p *product) {
	p.victim().isolated = false
	p.await(5*time.Minute, "Ready", func() bool { return p.healthy("node-1") })
	p.run(2 * time.Minute)
}

// The node recovers, but nodefence's command is still going to stop it.
func TestCaseThatClosesBeforeItsQueuedPowerOffPages(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*product){
		"one leader": func(*product) {},
		"new leader": (*product).stopLeaderAndWait,
		"the provider stops responding": func(p *product) {
			p.setEndpointDown(p.endpoint(), true)
			p.run(5 * time.Minute)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withQueuedPowerOff(t, 30*time.Minute, func(p *product) {
				p.run(5 * time.Minute)
				meanwhile(p)
				reconnectVictim(p)
				if !p.pagedAbout("node-1", "PowerOffPending") {
					t.Errorf("got the open pages %v after the provider last reported PoweringOff, want PowerOffPending", openPagesAbout(p, "node-1"))
				}
			})
		})
	}
}

func TestCancelledPowerOffPagesNoMore(t *testing.T) {
	t.Parallel()
	withQueuedPowerOff(t, 50*time.Minute, func(p *product) {
		p.run(5 * time.Minute)
		p.setFirmwareFaults("node-1", redfishbmc.QueuedForceOff(50*time.Minute))
		p.run(20 * time.Second)
		reconnectVictim(p)
		if got := openPagesAbout(p, "node-1"); len(got) > 0 {
			t.Errorf("got the open pages %v about a healthy node whose machine reads On, want none", got)
		}
	})
}
