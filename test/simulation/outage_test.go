package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/message"
)

// Every machine that loses power fails over in time, whatever the size and order of the outage.
func TestPowerLossOfAnyShape(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		nodes, size int
		label       string
		lost        int
		apart       time.Duration
		bound       time.Duration
	}{
		"two of three":                   {3, 0, "", 2, 0, singleFailoverBound},
		"two of three, in a row":         {3, 0, "", 2, 20 * time.Second, singleFailoverBound},
		"a rack of 20 of 200":            {200, 20, rackLabel, 20, 0, domainFailoverBound},
		"most of a rack":                 {60, 20, rackLabel, 19, 0, singleFailoverBound},
		"a zone within a second":         {30, 10, zoneLabel, 10, 100 * time.Millisecond, domainFailoverBound},
		"a zone, one by one":             {30, 10, zoneLabel, 10, 7 * time.Second, domainFailoverBound},
		"a zone in a slow cascade":       {30, 10, zoneLabel, 10, 50 * time.Second, domainFailoverBound},
		"two of three zones, one by one": {30, 10, zoneLabel, 20, 11 * time.Second, domainFailoverBound},
		"all but one, without zones":     {12, 0, "", 11, 0, singleFailoverBound},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				if k.label == rackLabel {
					w.config += rackBudget
				}
				w.addDomains(k.nodes, k.size, k.label)
				l := w.followLosses()
				w.start()
				w.run(40 * time.Second)
				l.cutPower(k.apart, w.nodes[:k.lost]...)
				l.check(k.bound)
				for _, node := range w.nodes[k.lost:] {
					if w.tainted(node) {
						t.Errorf("got a taint on the running %s, want none", node)
					}
				}
			})
		})
	}
}

// The leader loses power together with other nodes. Its successor repeats every proof.
func TestPowerLossTakesTheLeader(t *testing.T) {
	t.Parallel()
	for name, k := range map[string]struct {
		nodes, size, lost int
		// standby is the node of the other replica.
		standby string
		// restartAfter is the time until Kubernetes starts a new replica if both have failed, and otherwise zero.
		restartAfter time.Duration
		bound        time.Duration
	}{
		"two of three, and the standby survives":   {3, 0, 2, "node-3", 0, singleFailoverBound + time.Minute},
		"a zone, and the standby survives":         {30, 10, 10, "node-25", 0, domainFailoverBound + time.Minute},
		"a zone with both, and one is started":     {30, 10, 10, "node-9", 90 * time.Second, 5 * time.Minute},
		"two of three with both, and one returns":  {3, 0, 2, "node-2", 2 * time.Minute, 5 * time.Minute},
		"two zones with both, and one is started":  {30, 10, 20, "node-19", 2 * time.Minute, 5 * time.Minute},
		"a part of a zone, and the standby is new": {30, 10, 9, "node-10", 0, singleFailoverBound + time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.addDomains(k.nodes, k.size, zoneLabel)
				l := w.followLosses()
				replicas := []*process{w.startOn("node-1")}
				w.run(10 * time.Second)
				replicas = append(replicas, w.startOn(k.standby))
				w.run(40 * time.Second)
				l.cutPower(0, w.nodes[:k.lost]...)
				replicas[0].kill()
				if k.restartAfter > 0 {
					replicas[1].kill()
					w.run(k.restartAfter)
					w.startOn(w.nodes[k.nodes-1])
				}
				l.check(k.bound)
			})
		})
	}
}

// Power returns while part of a zone is tainted and the rest is being proved off. No running node is tainted, and
// all are clean within 10 minutes.
func TestPowerReturnsDuringTheFailover(t *testing.T) {
	t.Parallel()
	for name, leaderDies := range map[string]bool{"under one leader": false, "and the leader changes": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.addDomains(30, 10, zoneLabel)
				l := w.followLosses()
				p := w.start()
				w.run(40 * time.Second)
				zone := w.nodes[:10]
				l.cutPower(0, zone[:5]...)
				w.run(40 * time.Second)
				l.cutPower(0, zone[5:9]...)
				w.await(domainFailoverBound, "half of the nodes tainted", func() bool { return len(l.taintedAt) >= 5 })
				if len(l.taintedAt) == len(l.lostAt) {
					t.Fatal("all nodes are already tainted, want some proofs still in progress")
				}
				if leaderDies {
					p.kill()
					w.start()
				}
				for _, node := range zone[:9] {
					w.boot(node)
				}
				before := w.taints
				w.run(10 * time.Minute)
				if w.taints != before {
					t.Errorf("got %d taints after the power returned, want none", w.taints-before)
				}
				for _, node := range w.nodes {
					if err := w.clean(node); err != nil || w.state(node) != "" && w.state(node) != "Closed" {
						t.Errorf("%s: got the state %q and the error %v, want no open case and a clean node", node, w.state(node), err)
					}
				}
			})
		})
	}
}

// After the whole cluster loses power, all but two machines restart. Those two fail over.
func TestTwoMachinesStayOffAfterABlackout(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addDomains(20, 5, zoneLabel)
		l := w.followLosses()
		p := w.startOn("node-1")
		w.run(40 * time.Second)
		w.nodeControllerDown = true // the control plane is off, too
		w.crashAll(w.nodes)
		p.kill()
		w.run(10 * time.Minute)
		w.nodeControllerDown = false
		for _, node := range w.nodes[2:] {
			w.boot(node)
		}
		w.run(20 * time.Second)
		w.startOn("node-9")
		l.cutPower(0, w.nodes[:2]...)
		l.check(singleFailoverBound + time.Minute)
	})
}

// A taint needs three sequential round trips: storing the intent, the concurrent reads of the final safety check,
// and the patch.
func TestTaintTakesThreeRoundTrips(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		const roundTrip = 400 * time.Millisecond
		var patched time.Time
		w.intercept(func(c call) error {
			if c.resource != "machine" {
				time.Sleep(roundTrip)
			}
			if c.resource == "nodes" && c.verb == "patch" {
				patched = time.Now()
			}
			return nil
		})
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		intended := w.casesOf("node-1")[0].Status.Taint.IntendedAt
		if took := patched.Sub(intended.Time); took <= 0 || took > 3*roundTrip+100*time.Millisecond {
			t.Errorf("got %s from the intent to the taint, want at most three round trips", took)
		}
	})
}

// Readings continue while a case takes 11 s to store. Otherwise each gap would restart the proof.
func TestReadingsContinueDuringASlowWrite(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.intercept(func(c call) error {
			if c.resource == "fencingcases" && c.subresource == "status" {
				time.Sleep(11 * time.Second)
			}
			return nil
		})
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// serializeRequests makes the API server serve one request at a time, each taking the given duration. Leases are exempt.
func (w *world) serializeRequests(took time.Duration) {
	var mu sync.Mutex
	next := time.Now()
	w.intercept(func(c call) error {
		if c.resource == "machine" || c.resource == "leases" {
			return nil
		}
		mu.Lock()
		if next.Before(time.Now()) {
			next = time.Now()
		}
		next = next.Add(took)
		wait := time.Until(next)
		mu.Unlock()
		time.Sleep(wait)
		return nil
	})
}

// With one worker, the next reconcile starts as soon as the previous one ends.
func TestWorkerIsReusedImmediately(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.workers, w.config = 1, noBootWaitConfig+"budget: {maxConcurrent: 1000, maxUnhealthy: 100%}\n"
		w.addDomains(100, 0, "")
		l := w.followLosses()
		w.start()
		w.run(time.Minute)
		l.cutPower(0, w.nodes[:10]...)
		l.check(time.Minute)
		first, last := time.Now(), time.Time{}
		for _, at := range l.taintedAt {
			if at.Before(first) {
				first = at
			}
			if at.After(last) {
				last = at
			}
		}
		if apart := last.Sub(first); apart > 10*time.Second {
			t.Errorf("the last taint came %s after the first, want at most 10 s", apart)
		}
	})
}

// Finding the taint already applied, after a lost response or with a stale watch, causes no warning.
func TestTaintIsAlreadyApplied(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		sent, lost := false, false
		w.intercept(func(c call) error {
			if c.resource == "nodes" && c.verb == "patch" && !sent {
				sent = true
				w.api.delayWatches("controller-1", time.Now().Add(time.Hour))
			}
			return nil
		})
		w.interceptResponses(func(c call) error {
			if c.resource == "nodes" && c.verb == "patch" && !lost {
				lost = true
				return errTooBusy
			}
			return nil
		})
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(25 * time.Second)
		if n := w.logged("reconcile failed") + w.logged("blocked by the final safety check"); n != 1 || !lost {
			t.Errorf("got %d warnings in the log and a lost response: %t; want 1 and true", n, lost)
		}
	})
}

// overloadedServer is an overloaded API server. It serves one request at a time, writes cases slowly, and sometimes
// stalls.
type overloadedServer struct {
	// read is the duration of a read. A write takes twice as long, and the write of a case eight times as long.
	read, stall time.Duration

	mu            sync.Mutex
	free, stalled time.Time
	calls         map[string]int
	patched       map[string]time.Time
}

func (s *overloadedServer) serve(c call) error {
	if c.resource == "machine" || c.election() {
		return nil
	}
	took := s.read
	if c.writes() {
		took *= 2
	}
	if c.writes() && c.resource == "fencingcases" {
		took *= 4
	}
	s.mu.Lock()
	if c.verb == "patch" && time.Since(s.stalled) > 20*time.Second { // in the middle of a wave
		s.stalled = time.Now()
		took += s.stall
	}
	wait := max(0, time.Until(s.free)) + took
	s.free = time.Now().Add(wait)
	s.calls[c.verb+" "+c.resource]++
	if c.verb == "patch" {
		s.patched[c.name] = s.free
	}
	s.mu.Unlock()
	if c.resource == "secrets" {
		wait = min(wait, time.Second) // The caller then uses its cached Secret.
	}
	time.Sleep(wait)
	return nil
}

func failoversInWaves(t *testing.T, stall, within time.Duration) {
	t.Helper()
	inWorld(t, func(w *world) {
		const dead = 200
		w.workers, w.config = 32, noBootWaitConfig+"budget: {maxConcurrent: 1000, maxUnhealthy: 100%}\n"
		w.addDomains(250, 0, "")
		l := w.followLosses()
		p := w.start()
		w.run(35 * time.Second)
		api := &overloadedServer{read: 2 * time.Millisecond, stall: stall, calls: map[string]int{}, patched: map[string]time.Time{}}
		w.intercept(api.serve)
		began := time.Now()
		notReady := map[string]time.Time{}
		follow := w.everySecond
		w.everySecond = func() {
			follow()
			w.nodeControllerDown = time.Now().Unix()%5 != 0
			for node := range l.lostAt {
				if !w.nodeControllerDown && notReady[node].IsZero() && time.Since(w.kubelets[node].renewed) >= gracePeriod {
					notReady[node] = time.Now()
				}
			}
		}
		for some := range slices.Chunk(w.nodes[50:50+dead], 25) {
			l.cutPower(0, some...)
			w.run(3 * time.Second)
		}
		l.check(singleFailoverBound)
		api.mu.Lock()
		defer api.mu.Unlock()
		var took []time.Duration
		for node, at := range notReady {
			took = append(took, api.patched[node].Sub(at))
		}
		slices.Sort(took)
		quick, all := p.observationsWithin("nodefence_taint_own_duration_seconds", .25)
		t.Logf("%d of %d taints took nodefence itself 250 ms at most; not Ready → taint: median %s, p99 %s; calls: %v", quick, all, took[dead/2], took[dead*99/100], api.calls)
		if quick != dead || took[dead*99/100] > within {
			t.Error("got slow taints (see the figures above), want all within their bounds")
		}
		selfChecks := 1 + int(time.Since(began)/(20*time.Second)) // Each one reads a Node too.
		reads := api.calls["get nodes"]
		if within < kube.PatchDeadline && (reads < dead || reads > dead+selfChecks || api.calls["update fencingcases"] > 5*dead) { // After the deadline, some attempts are repeated.
			t.Error("got other request counts (see above), want one final safety check and at most 5 case writes per taint")
		}
	})
}

// prepareOutage starts a controller in a cluster of which the returned nodes are to fail. Kubernetes marks nodes NotReady
// every 5 seconds, as it does by default.
func (w *world) prepareOutage(failing int) (*process, *losses, []string) {
	w.workers, w.config = 32, baseConfig+"budget: {maxUnhealthy: 100%}\n"
	w.addDomains(failing+20, 0, "")
	l := w.followLosses()
	follow := w.everySecond
	w.everySecond = func() {
		follow()
		w.nodeControllerDown = time.Now().Unix()%5 != 0
	}
	p := w.start()
	w.run(35 * time.Second)
	return p, l, w.nodes[20:]
}

var nodeInName = regexp.MustCompile(`node-\d+`)

// checkNothingIsLost checks that each node's case records its workloads and every step, and that each timeline entry has
// its Events: exactly once, with a journal that replays, if there was only one leader.
func (w *world) checkNothingIsLost(nodes []string, oneLeader bool) {
	w.t.Helper()
	for _, node := range nodes {
		fc := w.newestCase(node)
		if d := fc.Status.Disruption; d == nil || !strings.Contains(fmt.Sprintf("%+v", *d), node) {
			w.t.Errorf("%s: got the disruption %+v, want the node's workloads", node, d)
		}
		entries := map[fencing.Reason]int{}
		for _, e := range fc.Status.Timeline {
			entries[fencing.Reason(e.Reason)]++
		}
		for _, step := range []fencing.Reason{fencing.ReasonOpened, fencing.ReasonVerdict, fencing.ReasonNodeNotReady, fencing.ReasonTaintIntended, fencing.ReasonTaintApplied} {
			onNode, onCase := w.eventsOf("Node", node, string(step)), w.eventsOf("FencingCase", fc.Name, string(step))
			if n := entries[step]; n == 0 || len(onNode) < n || len(onCase) != len(onNode) || oneLeader && len(onNode) != n || onCase[0].uid != string(fc.UID) {
				w.t.Errorf("%s: %d entries for %s have the Events %v and %v, want at least one entry, each with an Event on the Node and on the case", node, n, step, onNode, onCase)
			}
		}
		decisions, err := journal.Read(fc.Status.ZippedJournal)
		if err != nil {
			w.t.Fatal(err)
		}
		var reasons []fencing.Reason
		for _, d := range decisions {
			reasons = append(reasons, d.Outcome.NewEntries...)
			if again := journal.OutcomeOf(d.Decide()); !again.Same(d.Outcome) {
				w.t.Errorf("%s: the decision %s replays as %s, want the same outcome", node, d.Outcome, again)
			}
		}
		if !slices.Contains(reasons, fencing.ReasonNodeNotReady) {
			w.t.Errorf("%s: got the reasons %v in the journal, want NodeNotReady among them", node, reasons)
		}
	}
}

// The leader is killed while it is deferring decisions and Events. Its successor completes the cases and records the Events.
func TestCrashDuringAnOutageLosesNothing(t *testing.T) {
	t.Parallel()
	delays := []time.Duration{20 * time.Second, 36 * time.Second, 42 * time.Second, 47 * time.Second, 62 * time.Second}
	for _, after := range delays[:sampleSize(1, len(delays), len(delays))] {
		t.Run(after.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				p, l, nodes := w.prepareOutage(40)
				for some := range slices.Chunk(nodes, 4) {
					l.cutPower(0, some...)
					w.run(time.Second)
				}
				w.run(after)
				p.kill()
				w.start()
				l.check(4 * time.Minute)
				w.run(3 * time.Minute)
				w.checkNothingIsLost(nodes, false)
			})
		})
	}
}

// Many proofs are in progress for minutes. A hold is stored and reported without delay, and deferred work does not wait
// for the taints.
func TestDeferralIsBounded(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + "  proof: {hold: 5m, holdDomain: 5m}\nbudget: {maxUnhealthy: 100%}\n"
		w.addDomains(30, 0, "")
		w.start()
		w.run(35 * time.Second)
		w.followLosses().cutPower(0, w.nodes[10:]...)
		w.crashWithBMC("node-1")
		w.run(gracePeriod + 17*time.Second)
		if w.heldFor("node-1") != "Unreachable" || len(w.eventsOf("Node", "node-1", "Unreachable")) == 0 {
			t.Errorf("the hold is late, want Unreachable stored and reported by now\n%s", w.describeNode("node-1"))
		}
		for _, node := range w.nodes[10:] {
			if w.newestCase(node).Status.NotReadySince == nil {
				t.Errorf("%s: got no notReadySince, want the deferred decision stored by now", node)
			}
		}
		if early := w.eventsOf("Node", "node-30", string(fencing.ReasonNodeNotReady)); len(early) > 0 {
			t.Errorf("got the routine Events %v, want them deferred", early)
		}
		w.run(2 * time.Minute)
		late := w.eventsOf("Node", "node-30", string(fencing.ReasonNodeNotReady))
		if when := w.newestCase("node-30").Status.NotReadySince.UTC().Format(time.TimeOnly); len(late) != 1 || !strings.Contains(late[0].message, when) || w.taints > 0 {
			t.Errorf("after %d taints, the Events for NotReady at %s are %v, want no taint and one Event with that time", w.taints, when, late)
		}
	})
}

// A deposed leader's write of a hold arrives after its successor has loaded the cases. The successor notifies the channels
// as soon as it finds the hold, however old that is.
func TestLateHoldIsNotified(t *testing.T) {
	t.Parallel()
	for _, age := range []time.Duration{0, 2 * time.Minute} {
		t.Run(age.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				first := w.start()
				w.run(30 * time.Second)
				w.crashWithBMC("node-1")
				w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") != "" })
				first.kill()
				stored := w.rawCases()[0]
				w.remove(v1alpha1.FencingCases, "", stored.GetName())
				w.run(age)
				w.once(func(c call) bool { return c.verb == "create" && c.name == stored.GetName() }, func() error {
					_, err := w.api.create(v1alpha1.FencingCases, stored.DeepCopy())
					return err
				})
				w.config, w.receiver = baseConfig+channels, newReceiver()
				w.start()
				w.await(2*time.Minute, "loaded", func() bool { return w.heldFor("node-1") != "" })
				w.run(10 * time.Second)
				if active, _ := w.receiver.alerts("Unreachable"); active != 1 || len(w.receiver.events) == 0 {
					t.Errorf("got %d active alerts, want 1 and a webhook event; the channels got %s", active, w.receiver.allBodies())
				}
				if !slices.ContainsFunc(w.receiver.notices, func(n message.Notice) bool { return n.Kind == message.Held && !n.Quiet && !n.Again }) {
					t.Error("got only quiet notices or reminders of the hold, want a first notification")
				}
			})
		})
	}
}

// A machine that has just failed is read as a reference machine. That reading also counts towards its own proof.
func TestReferenceReadingCountsTowardsAProof(t *testing.T) {
	t.Parallel()
	for _, apart := range []time.Duration{3 * time.Second, 7 * time.Second, 10 * time.Second, 16 * time.Second} {
		t.Run(apart.String(), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.addDomains(12, 0, "")
				w.discardCalls = true
				l := w.followLosses()
				w.start()
				w.run(40 * time.Second)
				l.cutPower(apart, w.nodes[:8]...)
				l.check(65 * time.Second)
			})
		})
	}
}
