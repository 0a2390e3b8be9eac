package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func powerOffOf(node string) func(call) bool {
	return func(c call) bool { return c.verb == "poweroff" && c.name == addressOf(node) }
}

func powerOnOf(node string) func(call) bool {
	return func(c call) bool { return c.verb == "poweron" && c.name == addressOf(node) }
}

// A leader starts no action that could outlast its Lease (S8), even before its connection counts as lost (S6).
func TestLeaseTooShortForTheAction(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		config string
		lease  time.Duration
		fail   func(*world)
		match  func(call) bool
		// left is the longest time that remains of the Lease when the action is due.
		left time.Duration
		sent func(*world) int
	}{
		"taint":     {baseConfig, 14 * time.Second, func(w *world) { w.crash("node-1") }, patchOf("node-1"), 6900 * time.Millisecond, func(w *world) int { return w.taints }},
		"power-off": {fenceConfig + "  powerOff: {startWithin: 0s, timeout: 22s}\n", 30 * time.Second, func(w *world) { w.hang("node-1") }, powerOffOf("node-1"), 23900 * time.Millisecond, func(w *world) int { return w.machine("node-1").timesPoweredOff() }},
		"power-on":  {strings.Replace(powerOnConfig, "powerOff: {", "powerOff: {timeout: 22s, ", 1), 30 * time.Second, func(w *world) { w.hang("node-1") }, powerOnOf("node-1"), 23900 * time.Millisecond, func(w *world) int { return w.machine("node-1").timesPoweredOn() }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			moment := timeOfFirstCall(t, tt.config, tt.fail, tt.match)
			inWorld(t, func(w *world) {
				w.config = tt.config
				// The leader tries to renew until just before the lease ends.
				w.election.LeaseDuration, w.election.RenewDeadline = tt.lease, tt.lease-time.Second
				begin := time.Now()
				cut := moment + tt.left - w.election.LeaseDuration
				heal := moment + 2*time.Second
				w.intercept(func(c call) error {
					if since := time.Since(begin); c.election() && c.writes() && since > cut && since < heal {
						return errors.New("connection refused")
					}
					return nil
				})
				p := w.start()
				w.run(30 * time.Second)
				tt.fail(w)
				w.until(moment-time.Since(begin)+time.Second, func() bool { return false })
				if n := tt.sent(w); n != 0 {
					t.Errorf("got %d actions, want none", n)
				}
				if p.ended() || w.logged("the leader's lease expires before") == 0 {
					t.Errorf("got ended %v, want a running leader that has logged its refusal", p.ended())
				}
				w.await(2*time.Minute, "done once the lease is renewed", func() bool { return tt.sent(w) == 1 })
			})
		})
	}
}

// A leader that cannot renew its Lease stops writing, and continues as a standby. The next leader completes its case.
func TestLeadershipIsLost(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		first := w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(time.Minute, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		w.intercept(func(c call) error {
			if c.election() && c.process == first.name {
				return errors.New("connection refused")
			}
			return nil
		})
		w.awaitEndOfTerm(first)
		before := len(w.callsOf(first))
		w.run(time.Minute)
		for _, c := range w.callsOf(first)[before:] {
			if c.writes() && !c.election() {
				t.Errorf("got the call %s after the term, want no write", c)
			}
		}
		if first.ended() || first.metric("nodefence_cases") != 0 {
			t.Errorf("got ended %t and %v cases in the metrics, want a running standby without cases", first.ended(), first.metric("nodefence_cases"))
		}
		w.start()
		w.await(2*time.Minute, "tainted by the next leader", func() bool { return w.tainted("node-1") })
		if w.taints != 1 || len(w.cases()) != 1 {
			t.Errorf("got %d taints and %d cases, want 1 of each", w.taints, len(w.cases()))
		}
	})
}

// Only one of two controllers acts. The other takes over immediately when the first stops.
func TestOneOfTwoActs(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		first := w.start()
		w.run(3 * time.Second)
		second := w.start()
		w.failOverAndRecover("node-1")
		for _, c := range w.callsOf(second) {
			if c.writes() || c.resource == "machine" {
				t.Errorf("the standby made the call %s, want no write or reading", c)
			}
		}
		if err := first.stop(); err != nil {
			t.Errorf("got the error %v from stopping the leader, want none", err)
		}
		w.await(10*time.Second, "taken over", func() bool { return w.holder() == second.name })
		w.failOverAndRecover("node-2")
		if w.taints != 2 || w.untaints != 2 {
			t.Errorf("got %d taints and %d removals, want 2 of each", w.taints, w.untaints)
		}
	})
}

// A stopping leader keeps its Lease while a power-off that ignores cancellation is in progress (S8).
func TestLeadershipIsKeptDuringAPowerOff(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		w.machine("node-1").set(func(m *machine) { m.latency, m.ignoresContext = 6*time.Second, true })
		first := w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "powered off", func() bool { return w.machine("node-1").timesPoweredOff() == 1 })
		second := w.start()
		w.run(time.Second)
		if w.machine("node-1").state() != fencing.On {
			t.Fatal("the power-off has finished, want it still in progress")
		}
		first.cancel()
		for w.machine("node-1").state() == fencing.On {
			if h := w.holder(); h != first.name {
				t.Fatalf("got the leader %q during the power-off, want the first replica", h)
			}
			time.Sleep(100 * time.Millisecond)
			synctest.Wait()
		}
		w.await(time.Minute, "taken over", func() bool { return w.holder() == second.name })
	})
}

// The leader's Lease connection fails, so all nodes seem unresponsive. It loses the leadership before it reports a
// storm.
func TestLeaderLosesItsLeaseConnection(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		first := w.start()
		w.run(5 * time.Second)
		second := w.start()
		w.run(30 * time.Second)
		w.api.delayWatches(first.name, time.Now().Add(time.Hour))
		w.intercept(func(c call) error {
			if c.election() && c.process == first.name {
				return context.DeadlineExceeded
			}
			return nil
		})
		w.crash("node-1")
		w.await(2*time.Minute+30*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		if w.holder() != second.name || first.leads() {
			t.Errorf("got the leader %s, want only the second replica", w.holder())
		}
		if events := w.stormEvents(fencing.ReasonStorm); len(events) > 0 {
			t.Errorf("got the alert %s, want no storm", events[0].message)
		}
	})
}

// A standby replaces a stopped leader within 2 s, without waiting for the Lease to expire or for its own next attempt.
func TestHandOver(t *testing.T) {
	t.Parallel()
	for offset := range 8 { // Covers the phases of the standby's attempts.
		inWorld(t, func(w *world) {
			first := w.start()
			w.run(3 * time.Second)
			second := w.start()
			w.run(20*time.Second + time.Duration(offset)*500*time.Millisecond)
			begin := time.Now()
			if err := first.stop(); err != nil {
				t.Error(err)
			}
			for w.holder() != second.name && time.Since(begin) < time.Minute {
				time.Sleep(10 * time.Millisecond)
			}
			if took := time.Since(begin); took > 2*time.Second {
				t.Errorf("got a new leader after %s, want at most 2 s", took)
			}
		})
	}
}

// A leader whose own node is unresponsive steps down, and its successor fences that node.
func TestLeaderOnTheUnresponsiveNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		first := w.startOn("node-1")
		w.run(10 * time.Second)
		second := w.startOn("node-2")
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "fenced", func() bool { return w.tainted("node-1") })
		if w.holder() != second.name || first.ended() {
			t.Errorf("got the leader %s and ended %v for the first replica, want the second replica and false", w.holder(), first.ended())
		}
		for _, c := range w.callsOf(first) {
			if c.verb == "poweroff" || c.verb == "patch" {
				t.Errorf("the controller on node-1 made the call %s, want no power-off or patch", c)
			}
		}
	})
}

// The machine has booted and runs the only replica, which leads just before the kubelet reports.
func TestLeaderOnANodeThatIsReturningPagesNobody(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		first := w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "powering off", func() bool { return w.state("node-1") == "PoweringOff" })
		first.kill()
		w.run(time.Minute)
		w.machine("node-1").set(func(m *machine) { m.power, m.latency = fencing.On, 8*time.Second })
		second := w.startOn("node-1")
		w.await(2*time.Minute, "elected", func() bool { return w.holder() == second.name })
		w.run(5 * time.Second)
		w.boot("node-1")
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if events := w.eventsOf("Node", "node-1", "OwnNode"); len(events) > 0 {
			t.Errorf("got %+v, want no warning about a node that is returning", events)
		}
	})
}

// Without a standby, the leader keeps handling other nodes and reports its own.
func TestOnlyReplicaOnTheUnresponsiveNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig + "budget: {maxUnhealthy: 90%}\n"
		w.startOn("node-1")
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(5*time.Minute, "reported", func() bool { return len(w.eventsOf("Node", "node-1", "OwnNode")) > 0 })
		w.crash("node-2")
		w.await(5*time.Minute, "the other node tainted", func() bool { return w.tainted("node-2") })
		if n := w.machine("node-1").timesPoweredOff(); n != 0 || w.tainted("node-1") {
			t.Errorf("got %d power-offs and tainted %t for the controller's own node, want neither", n, w.tainted("node-1"))
		}
	})
}

// The controller ends at each of its calls in turn. The taint is still applied and removed once, the power-offs
// stay within their limit, and the case closes.
func TestEndAtEveryCall(t *testing.T) {
	t.Parallel()
	for name, incident := range incidents {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			calls := callsOfIncident(t, incident.config, incident.fail)
			t.Logf("%d calls", len(calls))
			step := 1
			if !*longSamples {
				step = 7
			}
			for i := 0; i < len(calls); i += step {
				for how, title := range map[ending]string{killedBefore: "killed before", killedAfter: "killed after", stopped: "stopped at"} {
					if how == killedAfter && !calls[i].writes() {
						continue // the same as killed before the next one
					}
					t.Run(fmt.Sprintf("%s call %d, %s %s", title, i+1, calls[i].verb, calls[i].resource), func(t *testing.T) {
						inWorld(t, func(w *world) {
							w.config, w.restarts = incident.config, true
							w.ends = func(process int) (int, ending) {
								if process > 1 {
									return 0, 0
								}
								return i + 1, how
							}
							w.start()
							w.runIncident(incident.fail)
							w.checkIncident(incident.powerOffs)
							// The number of calls differs from run to run, by some readings.
							if len(w.processes) != 2 && i < len(calls)*9/10 {
								t.Errorf("got %d processes, want 2", len(w.processes))
							}
						})
					})
				}
			}
		})
	}
}

// An incident also ends correctly if six successive controllers each end at a random call.
func TestRepeatedControllerCrashes(t *testing.T) {
	t.Parallel()
	seeds := uint64(20)
	if !*longSamples {
		seeds = 4
	}
	for seed := range seeds {
		for name, incident := range incidents {
			t.Run(fmt.Sprintf("%s seed %d", name, seed), func(t *testing.T) {
				t.Parallel()
				random := rand.New(rand.NewPCG(seed, 1))
				inWorld(t, func(w *world) {
					w.config, w.restarts = incident.config, true
					w.ends = func(process int) (int, ending) {
						if process > 6 {
							return 0, 0
						}
						return 5 + random.IntN(25), ending(random.IntN(3))
					}
					w.start()
					w.runIncident(incident.fail)
					w.checkIncident(3) // the policy's attempts
				})
			})
		}
	}
}
