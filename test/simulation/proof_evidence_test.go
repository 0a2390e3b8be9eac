package simulation

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Kubelets stop one after another, as when their certificates expire, while every machine stays healthy. The machines that
// nodefence has powered off count against the limits, and a storm is raised (S6).
func TestTrickleOfFailuresStopsAtTheLimit(t *testing.T) {
	t.Parallel()
	type variant struct {
		nodes, zone, failing, limit int
		between                     func(*world)
	}
	forEach(t, map[string]variant{
		"in the cluster": {nodes: 5, failing: 4, limit: 2},
		"in a zone":      {nodes: 12, zone: 4, failing: 4, limit: 2},
		"with a new leader each time": {nodes: 5, failing: 4, limit: 2, between: func(w *world) {
			w.processes[len(w.processes)-1].kill()
			w.start()
		}},
		"with the cases deleted": {nodes: 5, failing: 4, limit: 2, between: func(w *world) {
			for _, fc := range w.cases() {
				w.remove(v1alpha1.FencingCases, "", fc.Name)
			}
		}},
	}, func(w *world, v variant) {
		w.config = fenceConfig
		w.addDomains(v.nodes, v.zone, zoneLabel)
		w.start()
		w.run(30 * time.Second)
		off := func() (n int) {
			for _, node := range w.nodes {
				n += w.machine(node).timesPoweredOff()
			}
			return n
		}
		for _, node := range w.nodes[:v.failing] {
			w.hang(node)
			w.run(7 * time.Minute)
			if v.between != nil {
				v.between(w)
			}
		}
		if off() != v.limit || len(w.stormEvents(fencing.ReasonStorm)) == 0 {
			w.t.Fatalf("got %d power-offs, want %d; got %d storm alerts, want at least 1", off(), v.limit, len(w.stormEvents(fencing.ReasonStorm)))
		}
		w.boot("node-1")
		w.remove(nodesResource, "", "node-2")
		w.boot("node-4")
		w.await(12*time.Minute, "powering off again once the nodes are back or retired", func() bool { return off() > v.limit })
	})
}

// Renewals that were sent before a power loss arrive after the BMC has reported it. They contradict nothing (S11).
func TestLateRenewalsContradictNothing(t *testing.T) {
	t.Parallel()
	variants := map[string]int{}
	for late := 1; late <= 4; late++ {
		variants[fmt.Sprintf("%d late", late)] = late
	}
	forEach(t, variants, func(w *world, late int) {
		w.config, w.everySecond = surveyed(baseConfig)+"  proof: {watch: 5s}\n  taint: {fast: true}\n", w.deliverWatches
		w.run(2 * time.Second)
		p := w.start()
		w.run(38 * time.Second)
		w.api.delayWatches(p.name, time.Now().Add(time.Duration(late)*leasePeriod))
		w.run(time.Duration(late-1)*leasePeriod + time.Second)
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// wrongProofs contains functions that each get the running node-1 tainted.
var wrongProofs = map[string]func(*world){
	"a BMC that still reports Off": func(w *world) { w.reportFalseOff(0, "node-1") },
	"a BMC that no longer responds": func(w *world) {
		w.reportFalseOff(0, "node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.disconnectBMCs("node-1")
	},
	"a manual confirmation": func(w *world) {
		w.disconnectBMCs("node-1")
		w.run(time.Minute)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1"})
	},
}

// Renewals from the boot that was proved to have ended refute the proof, whatever the Ready condition says (S11).
func TestRenewalsFromTheSameBootRefuteAnyProof(t *testing.T) {
	t.Parallel()
	for ready, bound := range map[string]time.Duration{"True": 5 * time.Second, "False": 15 * time.Second, "Unknown": 65 * time.Second} {
		t.Run("Ready "+ready, func(t *testing.T) {
			forEach(t, wrongProofs, func(w *world, prove func(*world)) {
				w.taintExcused = func(string) bool { return true }
				w.start()
				w.run(30 * time.Second)
				w.hang("node-1")
				prove(w)
				w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.run(time.Minute)
				k := w.kubelets["node-1"]
				k.running, k.notReady = true, ready == "False"
				if ready == "Unknown" {
					k.postsFrom = time.Now().Add(time.Hour)
				}
				w.await(bound, "refuted", func() bool { return w.heldFor("node-1") == "Contradiction" && w.pages("node-1") > 0 })
			})
		})
	}
}

// A rebooted kubelet renews its Lease for a while before it reports its new boot ID. That refutes nothing.
func TestRenewalsOfAnUnreportedBootRefuteNothing(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"proved by the BMC": false, "confirmed manually": true}, func(w *world, manual bool) {
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		if manual {
			wrongProofs["a manual confirmation"](w)
		}
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.disconnectBMCs("node-1")
		w.run(time.Minute)
		w.boot("node-1")
		w.kubelets["node-1"].postsFrom = time.Now().Add(45 * time.Second)
		w.await(3*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if w.pages("node-1") > 0 {
			w.t.Errorf("got a contradiction after an ordinary reboot, want none\n%s", w.describe())
		}
	})
}

// A provider fails in any way, and then reports a running machine as off for a minute (S1).
func TestAnyFailureNeedsTheLongWindow(t *testing.T) {
	t.Parallel()
	kinds := map[string]fencing.FailureKind{}
	for _, k := range []fencing.FailureKind{fencing.Busy, fencing.Failed, fencing.Malformed, fencing.Unauthorized, fencing.Untrusted, fencing.NotFound} {
		kinds[k.String()] = k
	}
	forEach(t, kinds, func(w *world, kind fencing.FailureKind) {
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(time.Minute)
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{Kind: kind, Message: "the service is starting"} })
		w.run(7 * time.Second)
		w.reportFalseOff(time.Minute, "node-1")
		w.run(2 * time.Minute)
		if w.taints > 0 {
			w.t.Errorf("got a taint on a running machine, want none\n%s", w.describe())
		}
	})
}

// One BMC is reached by two protocols. While it restarts, one of them fails and the other reports Off (S1).
func TestRestartOnOnePathCountsForTheWholeBMC(t *testing.T) {
	t.Parallel()
	config := strings.Replace(baseConfig, "groups:", "- name: ipmi\n  driver: scripted\n  credentials:\n    secret: {namespace: nodefence, name: bmc}\ngroups:", 1) +
		"  combine: Any\n  also:\n  - provider: ipmi\n    machine: {template: '{{ index .Annotations \"example.com/bmc\" }}:6230'}\n"
	forEach(t, map[string]bool{"during the case": false, "before the case": true}, func(w *world, before bool) {
		w.config = surveyed(config)
		for _, node := range w.nodes {
			w.machines[addressOf(node)+":6230"] = &machine{power: fencing.On, uuid: uuidOf(node), latency: 50 * time.Millisecond}
		}
		ipmi := w.machines[addressOf("node-1")+":6230"]
		w.start()
		w.run(2 * time.Minute)
		if before {
			ipmi.set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Busy} })
			w.run(2 * time.Minute)
			w.hang("node-1")
			ipmi.set(func(m *machine) {
				m.failure, m.reportedPower, m.reportedUntil = fencing.Failure{}, fencing.Off, time.Now().Add(90*time.Second)
			})
			w.reportFalseOff(90*time.Second, "node-1")
		} else {
			w.hang("node-1")
			w.run(30 * time.Second)
			ipmi.set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Unreachable} })
			w.reportFalseOff(90*time.Second, "node-1")
		}
		w.run(3 * time.Minute)
		if w.taints > 0 {
			w.t.Errorf("got a taint on a running machine, want none\n%s", w.describe())
		}
	})
}

// A management server is verified against a healthy machine even if only one node fails (S6).
func TestSharedServerIsVerifiedForASingleFailure(t *testing.T) {
	t.Parallel()
	type variant struct {
		fail func(*world)
		// within is how soon the node is tainted; zero for never.
		within time.Duration
	}
	forEach(t, map[string]variant{
		"a power loss is no slower": {func(w *world) { w.crash("node-1") }, 51 * time.Second},
		"the server reports everything as off": {func(w *world) {
			w.hang("node-1")
			w.reportFalseOff(0, w.nodes...)
		}, 0},
		"the first reference machines cannot be read": {func(w *world) {
			w.disconnectBMCs(w.nodes[1:7]...)
			w.crash("node-1")
		}, 51 * time.Second},
		"no other machine can be read": {func(w *world) {
			w.disconnectBMCs(w.nodes[1:]...)
			w.crash("node-1")
		}, 150 * time.Second},
	}, func(w *world, v variant) {
		w.config = managerConfig
		w.addNodes(8)
		w.start()
		w.run(31 * time.Second)
		v.fail(w)
		if tainted := w.until(cmp.Or(v.within, 5*time.Minute), func() bool { return w.tainted("node-1") }); tainted != (v.within > 0) {
			w.t.Errorf("got tainted %t, want the opposite; %s", tainted, w.describe())
		}
	})
}

// A path that has reported a running machine as off stays contradicted, however the configuration names it (S11).
func TestContradictionStaysWithThePath(t *testing.T) {
	t.Parallel()
	rename := func(config string) string { return strings.ReplaceAll(config, "bmcs", "idrac") }
	restart := func(w *world, p *process) {
		p.kill()
		w.config = rename(w.config)
		w.start()
	}
	type variant struct {
		notReady, duringCase bool
		change               func(*world, *process)
	}
	forEach(t, map[string]variant{
		"renamed":                                              {change: func(w *world, p *process) { p.reload(rename(w.config)) }},
		"renamed during the case":                              {duringCase: true, change: func(w *world, p *process) { p.reload(rename(w.config)) }},
		"renamed with a new leader":                            {change: restart},
		"renamed with a new leader during the case":            {duringCase: true, change: restart},
		"found while the node was NotReady":                    {notReady: true, change: func(*world, *process) {}},
		"found while NotReady, then renamed with a new leader": {notReady: true, change: restart},
		"moved to another group": {change: func(w *world, p *process) {
			p.reload(strings.Replace(rename(w.config), "name: workers", "name: storage", 1))
		}},
	}, func(w *world, v variant) {
		w.config = surveyed(baseConfig)
		p := w.start()
		w.run(90 * time.Second)
		w.kubelets["node-1"].notReady = v.notReady
		w.run(20 * time.Second)
		w.reportFalseOff(0, "node-1")
		w.run(4 * time.Minute)
		w.hang("node-1")
		if v.duringCase {
			w.run(90 * time.Second)
		}
		v.change(w, p)
		w.run(4 * time.Minute)
		if w.taints > 0 || w.heldFor("node-1") != string(fencing.ReasonOffWhileReady) {
			w.t.Errorf("got %d taints, want none and the hold OffWhileReady: %s", w.taints, w.describe())
		}
	})
}

// A contradicted path is read again within a minute, so that it can prove a real failure once it has recovered.
func TestContradictedPathIsReadAgainWithinAMinute(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world, *process){
		"while the node is Ready":    func(*world, *process) {},
		"while the node is NotReady": func(w *world, _ *process) { w.kubelets["node-1"].notReady = true },
		"after the node was unresponsive": func(w *world, _ *process) {
			w.hang("node-1")
			w.run(time.Minute)
			w.kubelets["node-1"].running = true
		},
		"by the next leader": func(w *world, p *process) {
			p.kill()
			w.start()
			w.run(30 * time.Second)
		},
		"without the periodic check": func(_ *world, p *process) { p.reload(baseConfig) },
	}, func(w *world, change func(*world, *process)) {
		w.config = surveying("15m")
		w.reportFalseOff(0, "node-1")
		p := w.start()
		w.run(3 * time.Minute)
		change(w, p)
		w.run(15 * time.Second)
		w.reportFalseOff(time.Second, "node-1")
		w.run(61 * time.Second)
		w.crash("node-1")
		w.await(singleFailoverBound, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A machine whose kubelet announced a shutdown gets twice powerOff.startWithin, even if its BMC reports no restart (S5).
func TestAnnouncedShutdownGetsTheLongWait(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"seen by the leader": false, "seen only by the standby": true}, func(w *world, leaderDies bool) {
		w.config = surveyed(fenceConfig)
		m := w.machine("node-1")
		m.set(func(m *machine) { m.reportsReset, m.resetAt = true, time.Now().Add(-time.Hour) })
		p := w.start()
		w.run(2 * time.Minute)
		m.set(func(m *machine) { m.resetAt = time.Now() }) // The BMC is seen to report a restart.
		w.boot("node-1")
		w.run(3 * time.Minute)
		w.election.After = time.Minute // It becomes the leader only after Ready was set to Unknown.
		w.start()
		if w.run(time.Second); leaderDies {
			p.kill()
		}
		w.hang("node-1")
		w.postShutdownCondition("node-1")
		poweredOff := func() bool { return m.timesPoweredOff() > 0 }
		if w.until(9*time.Minute, poweredOff) {
			w.t.Errorf("got a power-off during the shutdown, want none for 9 minutes\n%s", w.describe())
		}
		w.await(3*time.Minute, "powered off after the wait", poweredOff)
	})
}

// After a manual confirmation the BMC responds again, and reports On. A reset time that changed across failed readings may
// be that of the BMC, so it only gives the machine its time to boot.
func TestPowerReturnsAfterAManualConfirmation(t *testing.T) {
	t.Parallel()
	type variant struct {
		// surveyed is set if the periodic check has seen a reset time of a day ago.
		reportsReset, surveyed bool
		// resetAgo is the age of the last reset, and pagesAfter when the critical alert is due.
		resetAgo, pagesAfter time.Duration
	}
	forEach(t, map[string]variant{
		"the BMC reports the start":        {reportsReset: true, surveyed: true, pagesAfter: 5 * time.Minute},
		"a start without a baseline":       {reportsReset: true, pagesAfter: 5 * time.Minute},
		"the BMC reports no reset time":    {pagesAfter: 5 * time.Minute},
		"an old reset without a baseline":  {reportsReset: true, resetAgo: time.Hour, pagesAfter: 5 * time.Minute},
		"the BMC reports the same reset":   {reportsReset: true, surveyed: true, resetAgo: 24*time.Hour + 210*time.Second, pagesAfter: time.Minute},
		"the reset is in the future":       {reportsReset: true, resetAgo: -6 * time.Hour, pagesAfter: 5 * time.Minute},
		"a slow clock reports a new reset": {reportsReset: true, surveyed: true, resetAgo: 6 * time.Hour, pagesAfter: 5 * time.Minute},
		"a fast clock reports a new reset": {reportsReset: true, surveyed: true, resetAgo: -6 * time.Hour, pagesAfter: 5 * time.Minute},
	}, func(w *world, v variant) {
		if v.surveyed {
			w.config = surveyed(w.config)
			w.machine("node-1").set(func(m *machine) { m.reportsReset, m.resetAt = true, time.Now().Add(-24*time.Hour) })
		}
		w.start()
		w.run(30 * time.Second)
		w.crashWithBMC("node-1")
		w.run(time.Minute)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1"})
		w.run(2 * time.Minute)
		w.machine("node-1").set(func(m *machine) {
			m.failure, m.power, m.reportsReset, m.resetAt = fencing.Failure{}, fencing.On, v.reportsReset, time.Now().Add(-v.resetAgo)
		})
		back := time.Now()
		paged := w.until(8*time.Minute, func() bool { return w.pages("node-1") > 0 })
		if after := time.Since(back); !paged || after < v.pagesAfter || after > v.pagesAfter+40*time.Second {
			w.t.Errorf("got paged %t after %s, want a page after %s\n%s", paged, after, v.pagesAfter, w.describe())
		}
	})
}

const powerWatch = "  proof: {watch: 5s}\n"

// A standby's watch stalls, the machine dies, and the standby takes over. Its first renewal of the term arrives late.
func TestLateRenewalAtTakeoverContradictsNothing(t *testing.T) {
	t.Parallel()
	type variant struct {
		config string
		stall  time.Duration
	}
	variants := map[string]variant{}
	for stall := 40 * time.Second; stall <= 70*time.Second; stall += 15 * time.Second {
		variants[stall.String()] = variant{baseConfig, stall}
		variants[stall.String()+" with the power watch"] = variant{baseConfig + powerWatch, stall}
	}
	forEach(t, variants, func(w *world, v variant) {
		w.config, w.everySecond = v.config, w.deliverWatches
		first := w.start()
		w.run(time.Second)
		second := w.start()
		w.run(39 * time.Second)
		w.api.delayWatches(second.name, time.Now().Add(v.stall))
		w.run(10 * time.Second)
		w.crash("node-1")
		if err := first.stop(); err != nil {
			w.t.Fatal(err)
		}
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A watch that stalls for almost 2 minutes delivers many renewals at once, after the machine has died.
func TestLongWatchStallContradictsNothing(t *testing.T) {
	t.Parallel()
	variants := map[string]time.Duration{}
	for late := time.Duration(9); late <= 11; late++ {
		variants[fmt.Sprintf("%d renewals", late)] = late * leasePeriod
	}
	forEach(t, variants, func(w *world, stall time.Duration) {
		w.config, w.everySecond = surveyed(baseConfig)+powerWatch, w.deliverWatches
		w.run(2 * time.Second)
		p := w.start()
		w.run(38 * time.Second)
		w.api.delayWatches(p.name, time.Now().Add(stall+5*time.Second))
		w.run(stall - leasePeriod + time.Second)
		last := w.kubelets["node-1"].renewed
		w.await(leasePeriod+time.Second, "renewed", func() bool { return !w.kubelets["node-1"].renewed.Equal(last) })
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		if n := w.pages("node-1"); n > 0 {
			w.t.Errorf("got %d critical alerts, want none\n%s", n, w.describe())
		}
	})
}

// A BMC reports a running machine as off, and then the node hangs. Whatever else happens, the node is not tainted (S11).
func TestContradictionIsNotLost(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world){
		"another provider at the same address reports On": func(w *world) {
			w.config = surveyed(strings.Replace(baseConfig, "groups:",
				"- name: ipmi\n  driver: scripted\n  credentials:\n    secret: {namespace: nodefence, name: bmc}\ngroups:", 1)) +
				"  combine: Any\n  also:\n  - provider: ipmi\n    machine: {template: '{{ index .Annotations \"example.com/bmc\" }}:623'}\n"
			for _, node := range w.nodes {
				w.machines[addressOf(node)+":623"] = &machine{power: fencing.On, uuid: uuidOf(node), latency: 50 * time.Millisecond}
			}
			w.start()
			w.run(2 * time.Minute)
			w.reportFalseOff(0, "node-1")
			w.run(5 * time.Minute)
			w.hang("node-1")
			w.machines[addressOf("node-1")+":623"].set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.Unreachable} })
		},
		"the leader changes, without the periodic check": func(w *world) {
			w.config = baseConfig + powerWatch
			p := w.start()
			w.run(time.Minute)
			w.reportFalseOff(0, "node-1")
			w.run(10 * time.Minute)
			p.kill()
			w.hang("node-1")
			w.start()
		},
		"the kubelet's clock was set back": func(w *world) {
			w.config = surveyed(baseConfig) + powerWatch
			w.start()
			w.run(time.Minute)
			w.hang("node-1")
			for i := range 9 {
				w.renewLease("node-1", time.Now().Add(-100*time.Second))
				w.kubelets["node-1"].renewed = time.Now()
				if i == 2 {
					w.reportFalseOff(0, "node-1")
				}
				w.run(leasePeriod)
			}
		},
	}, func(w *world, scenario func(*world)) {
		w.taintExcused = func(string) bool { return true }
		scenario(w)
		w.run(6 * time.Minute)
		if w.taints > 0 {
			w.t.Errorf("got a taint on a running machine, want none\n%s", w.describe())
		}
	})
}

// Without the periodic check, a stored contradiction still ends when the path reports On.
func TestStoredContradictionEndsWithoutThePeriodicCheck(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + powerWatch
		p := w.start()
		w.run(time.Minute)
		w.reportFalseOff(3*time.Minute, "node-1")
		w.run(5 * time.Minute)
		p.kill()
		w.crash("node-1")
		w.start()
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A wrong manual confirmation pages, even if the BMC's unchanged reset time is in the future (S11).
func TestWrongConfirmationPagesWhateverTheBMCsClock(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{"with the periodic check": surveyed(baseConfig), "without": baseConfig}, func(w *world, config string) {
		w.config, w.taintExcused = config, func(string) bool { return true }
		m := w.machine("node-1")
		m.set(func(m *machine) { m.reportsReset, m.resetAt = true, time.Now().Add(6*time.Hour) })
		w.start()
		w.run(2 * time.Minute)
		w.hang("node-1")
		w.disconnectBMCs("node-1")
		w.run(time.Minute)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1"})
		w.run(2 * time.Minute)
		m.set(func(m *machine) { m.failure, m.hangs = fencing.Failure{}, false })
		w.await(7*time.Minute, "a critical alert", func() bool { return w.pages("node-1") > 0 })
	})
}

// A tainted machine behind a shared server is started, and stopped again before its kubelet reports. It is proved off again.
func TestRelapseBehindASharedServer(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = managerConfig
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(time.Minute)
		w.machine("node-1").set(func(m *machine) { m.power = fencing.On })
		w.await(time.Minute, "recovering", func() bool { return w.state("node-1") == "Recovering" })
		w.machine("node-1").set(func(m *machine) { m.power = fencing.Off })
		w.await(3*time.Minute, "proved off again", func() bool { return w.state("node-1") == "Tainted" })
	})
}

// A provider rejects requests for 5 s in every 90 s. A rate limit does not suggest a restart, but other failures do (S1).
func TestRateLimitDoesNotLengthenTheProof(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"rate limit": true, "unavailable": false}, func(w *world, throttled bool) {
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		second := 0
		w.everySecond = func() {
			second++
			w.machine("node-1").set(func(m *machine) {
				m.failure = fencing.Failure{}
				if second%90 >= 40 && second%90 < 45 {
					m.failure = fencing.Failure{Kind: fencing.Busy, Message: "try again", Throttled: throttled}
				}
			})
		}
		if tainted := w.until(2*time.Minute, func() bool { return w.tainted("node-1") }); tainted != throttled {
			w.t.Errorf("got tainted %t, want the opposite; %s", tainted, w.describe())
		}
	})
}

// A case keeps its readings when the provider is renamed.
func TestCaseFollowsARenamedProvider(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		p := w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(time.Minute)
		renamed := time.Now()
		p.reload(strings.ReplaceAll(w.config, "bmcs", "idrac"))
		w.disconnectBMCs("node-1")
		w.run(20 * time.Second)
		histories := w.newestCase("node-1").Status.Witnesses
		if len(histories) != 1 || histories[0].Provider != "idrac" || !histories[0].Readings[0].AskedAt.Time.Before(renamed) {
			t.Errorf("want one history for idrac with readings from before %s, got %+v", renamed, histories)
		}
	})
}

// Without FencingMachines, only the open case has the contradiction. The next leader keeps it after the case has closed.
func TestContradictionOutlastsItsCase(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.taintExcused = surveyed(baseConfig), func(string) bool { return true }
		w.intercept(func(c call) error {
			if c.resource == v1alpha1.FencingMachines.Resource {
				return apierrors.NewNotFound(v1alpha1.FencingMachines.GroupResource(), "")
			}
			return nil
		})
		p := w.start()
		w.run(time.Minute)
		w.reportFalseOff(0, "node-1")
		w.run(4 * time.Minute)
		w.hang("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == string(fencing.ReasonOffWhileReady) })
		p.kill()
		w.config = baseConfig
		w.start()
		w.run(time.Minute)
		w.kubelets["node-1"].running = true
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.hang("node-1")
		w.run(5 * time.Minute)
		if w.taints > 0 {
			t.Errorf("got a taint on a running machine, want none\n%s", w.describe())
		}
	})
}

// Renaming the provider does not grant further attempts to power a machine off.
func TestAttemptsFollowARenamedProvider(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		p := w.start()
		w.run(30 * time.Second)
		m := w.machine("node-1")
		m.set(func(m *machine) { m.ignoresCommands = true })
		w.hang("node-1")
		w.await(5*time.Minute, "an attempt", func() bool { return m.timesPoweredOff() == 1 })
		w.run(5 * time.Second)
		p.reload(strings.ReplaceAll(w.config, "bmcs", "idrac"))
		w.run(30 * time.Minute)
		if n := m.timesPoweredOff(); n != 3 {
			t.Errorf("%d attempts, want 3: %s", n, w.describe())
		}
	})
}

// A slow API server delays both the intent and the final safety check. The case records the attempt as lost meanwhile, so
// the command must not be sent any more (S9).
func TestLostAttemptIsNotSent(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = fenceConfig + "  powerOff: {startWithin: 0s, timeout: 5s}\n"
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(2*time.Minute, "NotReady", func() bool { return ready(w.node("node-1")) == corev1.ConditionUnknown })
		w.run(55 * time.Second)
		w.intercept(func(c call) error {
			if storesState(c, "PoweringOff") && w.state("node-1") == "Suspected" || c.resource == "nodes" && c.verb == "get" {
				time.Sleep(4 * time.Second)
			}
			return nil
		})
		w.await(time.Minute, "lost", func() bool { return len(w.eventsOf("Node", "node-1", string(fencing.ReasonPowerOffLost))) > 0 })
		w.run(5 * time.Second)
		if n := w.machine("node-1").timesPoweredOff(); n > 0 {
			t.Errorf("got %d power-offs, want none: %s", n, w.describe())
		}
	})
}

// A machine is started again right after its power-off, and its kubelet stays away. The long wait for it is reported (S14).
func TestWaitForARestartedMachineIsHeld(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = fenceConfig
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		m := w.machine("node-1")
		w.await(10*time.Minute, "powered off", func() bool { return m.timesPoweredOff() == 1 })
		w.run(3 * time.Second)
		m.set(func(m *machine) { m.power = fencing.On })
		w.await(150*time.Second, "held", func() bool { return w.heldFor("node-1") != "" })
		if w.state("node-1") != "PoweringOff" || m.timesPoweredOff() != 1 {
			t.Errorf("got %d power-offs, want 1 and state PoweringOff: %s", m.timesPoweredOff(), w.describe())
		}
	})
}
