package simulation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// readings returns the address of each reading that the process has taken.
func (w *world) readings(p *process) (addresses []string) {
	for _, c := range w.callsOf(p) {
		if c.resource == "machine" {
			addresses = append(addresses, c.name)
		}
	}
	return addresses
}

// The offsets cover the phases of the kubelet's heartbeat, the leader's renewals and the standby's polls.
func TestStandbyTaintsInTime(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		config string
		skew   time.Duration
		// leaderLasts is how long the leader outlives the machine. third adds a second standby.
		leaderLasts time.Duration
		third       bool
	}{
		"one BMC for each machine":    {config: baseConfig + initSettings},
		"a shared server":             {config: managerConfig + initSettings},
		"readings every second":       {config: baseConfig + strings.Replace(initSettings, "5s", "5s, interval: 1s", 1)},
		"three replicas":              {config: baseConfig + initSettings, third: true},
		"a clock ahead":               {config: baseConfig + initSettings, skew: time.Hour, leaderLasts: 6 * time.Second},
		"a clock behind":              {config: baseConfig + initSettings, skew: -time.Hour, leaderLasts: 6 * time.Second},
		"a leader that stored a case": {config: baseConfig + initSettings, leaderLasts: 12 * time.Second},
	} {
		for offset := time.Duration(0); offset < 30*time.Second; offset += 7 * time.Second {
			t.Run(fmt.Sprint(name, " at ", offset), func(t *testing.T) {
				inWorld(t, func(w *world) {
					w.config = k.config
					r := w.startReplicas(k.skew)
					if k.third {
						w.start()
					}
					w.run(10*time.Second + offset)
					w.crash("node-1")
					w.run(k.leaderLasts)
					r.killLeader()
					r.awaitTakeover()
					r.awaitTaint()
					if took := time.Since(r.died); took > takeoverBound {
						t.Errorf("tainted %s after the leader died, want at most %s\n%s", took, takeoverBound, w.describe())
					}
				})
			})
		}
	}
}

// In each of these, the new leader must measure a whole window after the takeover.
func TestStandbyProofStartsAgain(t *testing.T) {
	t.Parallel()
	reportPower := func(r *replicas, p fencing.PowerState) {
		r.machine("node-1").set(func(m *machine) { m.reportedPower = p })
	}
	for name, k := range map[string]struct {
		// before runs before the leader dies together with the machine, and after runs afterwards.
		before, after func(*replicas)
		window        time.Duration
	}{
		"the leader stored an On": {window: proofWindow, before: func(r *replicas) { r.hang("node-1"); r.run(time.Minute) }},
		"the leader stored a failure": {window: proofWindow, before: func(r *replicas) {
			r.hang("node-1")
			r.setReachable("node-1", false)
			r.run(time.Minute)
			r.setReachable("node-1", true)
		}},
		"the standby reads On": {window: proofWindow, after: func(r *replicas) {
			r.run(15 * time.Second)
			reportPower(r, fencing.On)
			r.run(6 * time.Second)
			reportPower(r, fencing.Unknown)
		}},
		"the standby's reading fails": {window: 2 * time.Minute, after: func(r *replicas) {
			r.setReachable("node-1", false)
			r.run(20 * time.Second)
			r.setReachable("node-1", true)
		}},
		// The node seems to have outlived the leader, so the gap in the power watch counts as trouble.
		"a delayed renewal arrives": {window: 2 * time.Minute, after: func(r *replicas) {
			r.run(15 * time.Second)
			r.renewLease("node-1", r.died)
		}},
		"another node fails too":   {window: proofWindow, after: func(r *replicas) { r.crash("node-3") }},
		"another node fails later": {window: proofWindow, after: func(r *replicas) { r.run(10 * time.Second); r.hang("node-3") }},
		"another node is tainted":  {window: proofWindow, before: func(r *replicas) { r.crash("node-3"); r.run(time.Minute) }},
		"the standby is frozen": {window: proofWindow - time.Second, after: func(r *replicas) {
			r.run(22 * time.Second)
			r.standby.freeze()
			r.run(time.Minute)
			r.standby.thaw()
		}},
		// The BMC has not failed, so the window stays short.
		"the standby cannot read the Secret": {window: proofWindow, after: func(r *replicas) {
			r.intercept(func(c call) error {
				if c.resource == "secrets" && time.Since(r.died) < 20*time.Second {
					return errors.New("connection refused")
				}
				return nil
			})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = baseConfig + initSettings
				w.addNodes(10)
				r := w.startReplicas(time.Minute)
				if k.before != nil {
					k.before(r)
				}
				w.crash("node-1")
				r.killLeader()
				if k.after != nil {
					k.after(r)
				}
				led := r.awaitTakeover()
				r.awaitTaint()
				took := time.Since(led)
				if took < k.window-time.Second || k.before == nil && took > k.window+15*time.Second {
					t.Errorf("tainted %s after the takeover, want a window of %s\n%s", took, k.window, w.describe())
				}
			})
		})
	}
}

// The machine keeps running in each of these, and the standby reads Off.
func TestStandbyRejectsAFalseOff(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		config string
		// before runs before the leader dies. It ends with the kubelet's failure.
		before func(*replicas)
	}{
		"a path that is known to be wrong": {surveying("1m") + initSettings, func(r *replicas) {
			r.reportFalseOff(0, "node-1")
			r.run(5 * time.Minute)
			r.hang("node-1")
		}},
		"another machine at the address": {baseConfig + initSettings, func(r *replicas) {
			r.redirectBMC("node-1", &machine{power: fencing.Off, uuid: uuidOf("node-9"), latency: 50 * time.Millisecond})
			r.hang("node-1")
		}},
		"a machine other than the recorded one": {surveying("1m") + initSettings, func(r *replicas) {
			r.run(2 * time.Minute)
			r.changeNode("node-1", func(n *corev1.Node) { n.Status.NodeInfo.SystemUUID = uuidOf("node-9") })
			r.redirectBMC("node-1", &machine{power: fencing.Off, uuid: uuidOf("node-9"), latency: 50 * time.Millisecond})
			r.hang("node-1")
		}},
		// The proof is complete at the takeover, before the node counts as unresponsive.
		"a shared server that reports everything as off": {managerConfig + "  proof: {hold: 2s, interval: 1s}\n  taint: {fast: true}\n", func(r *replicas) {
			r.reportFalseOff(0, r.nodes...)
			r.due = append(r.due, scheduledFunc{time.Now().Add(9 * time.Second), func() { r.hang("node-1") }})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = k.config
				r := w.startReplicas(0)
				k.before(r)
				r.killLeader()
				w.run(26 * time.Second)
				if len(w.readings(r.standby)) == 0 {
					t.Error("got no reading by the standby, want at least 1")
				}
				w.run(3 * time.Minute)
				if w.taints > 0 {
					t.Errorf("got a taint, want none\n%s", w.describe())
				}
			})
		})
	}
}

// The standby's readings are judged by the configuration in effect at the takeover.
func TestStandbyFollowsTheConfiguration(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		config   string
		earliest time.Duration
	}{
		"a longer window":    {baseConfig + strings.Replace(initSettings, "5s", "5s, hold: 2m", 1), 2 * time.Minute},
		"a renamed provider": {strings.ReplaceAll(baseConfig, "bmcs", "idrac") + initSettings, 20*time.Second + proofWindow},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = baseConfig + initSettings
				r := w.startReplicas(0)
				w.crash("node-1")
				r.killLeader()
				w.run(20 * time.Second)
				r.standby.config.Set(r.standby.parse(k.config))
				r.standby.ctl.Requeue()
				r.awaitTaint()
				if took := time.Since(r.died); took < k.earliest {
					t.Errorf("tainted after %s, want at least %s\n%s", took, k.earliest, w.describe())
				}
			})
		})
	}
}

// The proof is complete in the decision that opens the case, which does not know the workloads yet.
func TestStandbySparesAnEmptyNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + strings.Replace(initSettings, "5s", "5s, hold: 10s", 1)
		r := w.startReplicas(0)
		w.deletePods("node-1")
		w.deleteAttachments("node-1")
		w.crash("node-1")
		r.killLeader()
		w.run(39 * time.Second)
		if ready(w.node("node-1")) != corev1.ConditionTrue {
			t.Errorf("the empty node was marked NotReady, want it to stay Ready\n%s", w.describe())
		}
		w.await(time.Minute, "held", func() bool { return w.heldFor("node-1") == string(fencing.ReasonNothingToMove) })
	})
}

// Each failure ends before the leader's Lease expires.
func TestStandbyAddsLittleLoad(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		fail func(*replicas)
		// limit is how many readings the standby may take, all of node-1's machine.
		limit int
	}{
		"a healthy leader":        {func(r *replicas) { r.crash("node-1"); r.run(2 * time.Minute) }, 0},
		"no node fails":           {func(r *replicas) { r.killLeader(); r.run(26 * time.Second) }, 0},
		"a mass outage":           {func(r *replicas) { r.crashAll(r.nodes[2:]); r.killLeader(); r.run(26 * time.Second) }, 0},
		"a machine that is on":    {func(r *replicas) { r.hang("node-1"); r.killLeader(); r.run(26 * time.Second) }, 5},
		"a machine that goes off": {func(r *replicas) { r.crash("node-1"); r.killLeader(); r.run(26 * time.Second) }, 5},
		"a refused password": {func(r *replicas) {
			r.changeSecret(func(s *corev1.Secret) { s.Data["password"] = []byte("an old one") })
			r.crash("node-1")
			r.killLeader()
			r.run(26 * time.Second)
		}, 1},
		"a stalled watch": {func(r *replicas) {
			r.crash("node-1")
			r.run(20 * time.Second)
			r.api.delayWatches(r.standby.name, time.Now().Add(time.Hour))
			r.run(time.Minute)
		}, 0},
		"no API server": {func(r *replicas) {
			r.crash("node-1")
			r.api.delayWatches(r.standby.name, time.Now().Add(time.Hour))
			r.intercept(func(c call) error {
				if c.process == r.standby.name && c.election() {
					return errors.New("connection refused")
				}
				return nil
			})
			r.run(time.Minute)
		}, 0},
		"a leader that recovers": {func(r *replicas) {
			r.crash("node-1")
			r.leader.freeze()
			r.run(14 * time.Second)
			r.leader.thaw()
			r.run(2 * time.Minute)
		}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config = baseConfig + initSettings
				w.addNodes(10)
				r := w.startReplicas(0)
				k.fail(r)
				got := w.readings(r.standby)
				if len(got) > k.limit || k.limit > 0 && len(got) == 0 || slices.ContainsFunc(got, func(a string) bool { return a != addressOf("node-1") }) {
					t.Errorf("the standby read %v, want node-1's machine at most %d times", got, k.limit)
				}
				if w.holder() != r.leader.name || slices.ContainsFunc(w.callsOf(r.standby), call.writes) {
					t.Errorf("the standby has taken over or written, want neither: %v", w.callsOf(r.standby))
				}
			})
		})
	}
}

// The leader is killed while a hung node's BMC is unreachable. The standby fences the node once the BMC responds, and
// resolves the alert that the first leader sent.
func TestStandbyFencesAfterABMCOutage(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		leader, standby := w.startLeaderAndStandby()
		m := w.machine("node-1")
		w.hang("node-1")
		w.setReachable("node-1", false)
		outageEnds := time.Now().Add(3 * time.Minute)
		w.await(2*time.Minute, "alerted", func() bool {
			active, _ := w.receiver.alerts("FencingHeld")
			return active == 1
		})

		leader.kill()
		w.run(time.Until(outageEnds))
		if got := w.holder(); got != standby.name {
			w.t.Fatalf("got the leader %q, want %q", got, standby.name)
		}
		w.expectNotPoweredOff(w.nodes...)
		if w.taints != 0 {
			w.t.Errorf("got %d taints, want none while the BMC is unreachable\n%s", w.taints, w.describe())
		}
		if got := w.heldFor("node-1"); got != "Unreachable" {
			w.t.Errorf("got the hold %q, want Unreachable", got)
		}
		w.expectAlerts("FencingHeld", 1)

		w.setReachable("node-1", true)
		w.await(10*time.Minute, "powered off", func() bool { return m.state() == fencing.Off })
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(time.Minute)
		w.expectAlerts("NodeFenced", 1)

		w.boot("node-1")
		w.await(2*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.checkIncident(1)
		w.await(time.Minute, "all alerts resolved", func() bool {
			active, ended := w.receiver.alerts("node-1")
			return active == 0 && ended > 0
		})
	})
}

// Only the standby sees the BMC restart. The kubelet is back at the takeover, so the new leader's first decision opens no case.
// It then hangs again, while the BMC still reports Off.
func TestStandbyTroubleOutlastsTheFirstDecision(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.discardCalls = false
		r := w.startReplicas(0)
		r.killLeader()
		w.hang("node-1")
		w.setReachable("node-1", false)
		w.await(25*time.Second, "read by the standby", func() bool { return len(w.readings(r.standby)) > 0 })
		w.run(time.Second)
		w.kubelets["node-1"].running = true
		w.setReachable("node-1", true)
		w.reportFalseOff(0, "node-1")
		w.await(time.Minute, "taken over", func() bool { return w.holder() == r.standby.name })
		w.run(time.Second)
		w.hang("node-1")
		w.run(90 * time.Second)
		if w.taints > 0 {
			w.t.Errorf("got a taint, want none\n%s", w.describe())
		}
	})
}

// The BMC restarts while there is no leader, and then reports the running machine as off for longer than the proof window.
func TestBMCRestartsDuringATakeover(t *testing.T) {
	t.Parallel()
	const second = time.Second
	// The times count from the leader's death.
	for _, hangsAt := range []time.Duration{-60 * second, 0, 10 * second, 20 * second, 28 * second} {
		for _, restartsAt := range []time.Duration{0, 4 * second, 8 * second, 10 * second} {
			t.Run(fmt.Sprint("hang at ", hangsAt, ", restart at ", restartsAt), func(t *testing.T) {
				inWorld(t, func(w *world) {
					w.config = baseConfig + initSettings
					r := w.startReplicas(0)
					dies := time.Now().Add(70 * second)
					w.due = append(w.due,
						scheduledFunc{dies.Add(hangsAt), func() { w.hang("node-1") }},
						scheduledFunc{dies.Add(restartsAt), func() { w.setReachable("node-1", false) }},
						scheduledFunc{dies.Add(restartsAt + 20*second), func() {
							w.reportFalseOff(0, "node-1")
							w.setReachable("node-1", true)
						}})
					w.run(time.Until(dies))
					r.killLeader()
					r.awaitTakeover()
					w.run(100 * second)
					if w.taints > 0 {
						t.Errorf("got a taint, want none\n%s", w.describe())
					}
				})
			})
		}
	}
}

// The new leader's first On ends the doubt about a path that nobody watched during the takeover.
func TestPowerLossAfterATakeoverGetsTheShortWindow(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + initSettings
		r := w.startReplicas(0)
		r.killLeader()
		r.awaitTakeover()
		w.run(2 * time.Second)
		w.crash("node-1")
		w.await(proofWindow+10*time.Second, "tainted", func() bool { return w.tainted("node-1") })
	})
}
