package simulation

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
)

// intents maps each state that announces an action to the failure that leads there and the number of actions sent.
var intents = map[string]struct {
	config string
	fail   func(*world)
	sent   func(*world) int
}{
	"Tainting":    {baseConfig, func(w *world) { w.crash("node-1") }, func(w *world) int { return w.taints }},
	"PoweringOff": {noBootWaitConfig, func(w *world) { w.hang("node-1") }, func(w *world) int { return w.machine("node-1").timesPoweredOff() }},
	"Untainting":  {baseConfig, crashAndReturn, func(w *world) int { return w.untaints }},
}

// No action is taken while its intent cannot be stored. The action follows once the write succeeds (S9).
func TestNothingIsDoneBeforeItsIntentIsStored(t *testing.T) {
	t.Parallel()
	for state, intent := range intents {
		for kind, failure := range writeFailures {
			t.Run(state+"/"+kind, func(t *testing.T) {
				t.Parallel()
				inWorld(t, func(w *world) {
					w.config = intent.config
					refused := 0
					w.intercept(func(c call) error {
						if storesState(c, state) {
							refused++
							return failure
						}
						return nil
					})
					w.start()
					w.run(30 * time.Second)
					intent.fail(w)
					w.run(150 * time.Second)
					if refused == 0 || intent.sent(w) != 0 {
						t.Fatalf("got %d rejected writes and %d actions, want at least 1 rejected write and no action", refused, intent.sent(w))
					}
					w.intercept(nil)
					w.await(2*time.Minute, "the action sent", func() bool { return intent.sent(w) > 0 })
				})
			})
		}
	}
}

// An intent is stored, but the response is lost. The action waits until the result of the write is known.
func TestResponseToTheIntentIsLost(t *testing.T) {
	t.Parallel()
	for state, intent := range intents {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(w *world) {
				w.config = intent.config
				lost := 0
				w.interceptResponses(func(c call) error {
					if storesState(c, state) && lost < 3 {
						lost++
						return errors.New("connection reset by peer")
					}
					return nil
				})
				w.start()
				w.run(30 * time.Second)
				intent.fail(w)
				w.await(4*time.Minute, "the action sent", func() bool { return intent.sent(w) > 0 })
				if lost == 0 {
					t.Error("got no lost response, want at least 1")
				}
				w.run(time.Minute)
				if n := intent.sent(w); n > 1 {
					t.Errorf("got %d actions, want 1", n)
				}
			})
		})
	}
}

// A node is not tainted while its case cannot be created, however often its machine is read.
func TestNoCaseNoTaint(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.intercept(func(c call) error {
			if c.verb == "create" && c.resource == "fencingcases" {
				return apierrors.NewInternalError(errors.New("etcd has no leader"))
			}
			return nil
		})
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.run(3 * time.Minute)
		if w.taints != 0 {
			t.Errorf("got %d taints, want none", w.taints)
		}
		w.intercept(nil)
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// A brief gap in the heartbeats of a running machine stores no case. The case of a longer gap covers it from the
// start.
func TestBriefHeartbeatGapStoresNoCase(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(time.Minute)
		began, before := time.Now(), w.machine("node-1").timesRead()
		w.hang("node-1")
		w.run(25 * time.Second) // Its Lease is late after 15 s, well before the node becomes NotReady.
		w.kubelets["node-1"].running = true
		w.run(time.Minute)
		if w.machine("node-1").timesRead() == before {
			t.Error("got no reading while the node was unresponsive, want at least 1")
		}
		if fc := w.newestCase("node-1"); fc != nil {
			t.Errorf("got the case %s, want none: %+v", fc.Name, fc.Status.Timeline)
		}
		w.hang("node-1")
		w.await(time.Minute, "a case", func() bool { return w.newestCase("node-1") != nil })
		first := w.newestCase("node-1").Status.Timeline[0]
		if first.Reason != string(fencing.ReasonOpened) || time.Since(first.At.Time) < 15*time.Second || first.At.Time.Before(began) {
			t.Errorf("after %s the case begins with %+v, want CaseOpened at least 15 s ago", time.Since(began), first)
		}
		if len(w.eventsOf("Node", "node-1", string(fencing.ReasonOpened))) != 1 {
			t.Error("got no CaseOpened Event or several, want 1")
		}
	})
}

// Missing heartbeats open a case even if Kubernetes never marks the node NotReady.
func TestCaseOpensWithoutNotReady(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.nodeControllerDown = true
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(2*time.Minute, "a case", func() bool { return w.state("node-1") == "Suspected" })
	})
}

// A case inherits nothing from an earlier gap in the heartbeats, and loses no entry if its first write fails.
func TestProvisionalCaseIsNotMixedUp(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(25 * time.Second)
		w.kubelets["node-1"].running = true
		w.run(30 * time.Second)
		w.ownedPod("node-1", "late-0", "StatefulSet", "late", nil)
		refused := 0
		w.intercept(func(c call) error {
			if c.resource == "fencingcases" && c.subresource == "status" && refused == 0 {
				refused++
				return apierrors.NewTooManyRequests("later", 1)
			}
			return nil
		})
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(10 * time.Second)
		fc := w.newestCase("node-1")
		if first := fc.Status.Timeline[0]; refused != 1 || first.Reason != string(fencing.ReasonOpened) {
			t.Errorf("got %d rejected writes and the first entry %+v, want 1 and CaseOpened", refused, first)
		}
		if len(w.eventsOf("Node", "node-1", string(fencing.ReasonOpened))) != 1 {
			t.Error("got no CaseOpened Event or several, want 1")
		}
		if d := fc.Status.Disruption; d == nil || !strings.Contains(fmt.Sprintf("%+v", *d), "late") {
			t.Errorf("got the disruption %+v, want it to include the StatefulSet late", d)
		}
	})
}

// In Fence mode, a hung machine is powered off once and its node is tainted. The case closes when the node returns.
func TestFailoverInFenceMode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		w.start()
		w.run(30 * time.Second)
		w.hang("node-3")
		w.await(5*time.Minute, "evacuated", func() bool {
			fc := w.newestCase("node-3")
			return fc != nil && fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
		})
		if n := w.machine("node-3").timesPoweredOff(); n != 1 || w.machine("node-3").state() != fencing.Off {
			t.Errorf("got %d power-offs and the power state %s, want 1 and Off", n, w.machine("node-3").state())
		}
		w.boot("node-3")
		w.await(2*time.Minute, "closed", func() bool { return w.state("node-3") == "Closed" })
		if err := w.clean("node-3"); err != nil {
			t.Error(err)
		}
	})
}

// A case whose status could never be written is closed when the node returns, by the same leader or the next.
func TestCaseWithoutAStatusIsClosed(t *testing.T) {
	t.Parallel()
	for name, ends := range map[string]func(*world){
		"the same controller": func(*world) {},
		"the next controller": func(w *world) { w.processes[0].kill() },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.restarts = true
				refused := 0
				w.intercept(func(c call) error {
					if c.resource == "fencingcases" && c.subresource == "status" {
						refused++
						return errTooBusy
					}
					return nil
				})
				w.start()
				w.run(5 * time.Second)
				w.hang("node-1")
				w.await(time.Minute, "created", func() bool { return len(w.cases()) == 1 && refused > 0 })
				w.kubelets["node-1"].running = true
				w.run(15 * time.Second)
				ends(w)
				w.intercept(nil)
				w.await(2*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
				if n := len(w.cases()); n != 1 {
					t.Errorf("got %d cases, want 1", n)
				}
			})
		})
	}
}

// A case whose state was removed is unusable, not new.
func TestEmptiedStateBlocks(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		p := w.start()
		w.run(5 * time.Second)
		w.hang("node-1")
		w.await(time.Minute, "opened", func() bool { return w.state("node-1") == "Suspected" })
		if err := p.stop(); err != nil {
			t.Fatal(err)
		}
		w.editCase(w.newestCase("node-1").Name, func(o map[string]any) { delete(o["status"].(map[string]any), "state") })
		w.start()
		w.run(5 * time.Minute)
		if w.machine("node-1").timesPoweredOff() != 0 || w.taints != 0 {
			t.Error("got a taint or a power-off, want neither")
		}
		if len(w.eventsOf("FencingCase", w.cases()[0].Name, "CaseUnusable")) == 0 {
			t.Error("got no warning Event, want one")
		}
	})
}

// The next leader reports a hold that its predecessor stored just before it crashed (S14).
func TestHoldIsReportedAfterACrash(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.restarts = true
		w.start()
		w.run(5 * time.Second)
		killed := false
		w.interceptResponses(func(c call) error {
			if c.resource == "fencingcases" && c.subresource == "status" && !killed && w.heldFor("node-1") != "" {
				killed = true
				w.processes[0].kill()
				return errDead
			}
			return nil
		})
		w.hang("node-1")
		w.await(3*time.Minute, "killed as it stores the hold", func() bool { return killed })
		if n := len(w.eventsOf("Node", "node-1", "PoweredOn")); n != 0 {
			t.Fatalf("got %d Events before the crash, want none", n)
		}
		w.await(time.Minute, "reported", func() bool { return len(w.eventsOf("Node", "node-1", "PoweredOn")) > 0 })
	})
}

// An intent whose response was lost keeps its budget slot until the result of the write is known (S6).
func TestLostResponseKeepsItsBudgetSlot(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig + "budget: {maxConcurrent: 1, maxUnhealthy: 100%}\n"
		usesBudget, peak, lost := map[string]bool{}, 0, false
		w.interceptResponses(func(c call) error {
			if c.resource != "fencingcases" || c.subresource != "status" {
				return nil
			}
			usesBudget[c.name] = storesState(c, "PoweringOff") || storesState(c, "Tainting")
			busy := 0
			for _, is := range usesBudget {
				if is {
					busy++
				}
			}
			peak = max(peak, busy)
			if !lost && storesState(c, "PoweringOff") {
				lost = true
				return errors.New("connection reset by peer")
			}
			return nil
		})
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.hang("node-2")
		w.await(15*time.Minute, "both tainted", func() bool { return w.tainted("node-1") && w.tainted("node-2") })
		if peak != 1 || !lost {
			t.Errorf("got %d concurrent actions and a lost response: %v; want 1 and true", peak, lost)
		}
	})
}

// The response to storing a hold is lost, and the API server then fails. The hold is reported when it recovers
// (S14).
func TestHoldIsReportedAfterAnOutage(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		lost := time.Time{}
		w.intercept(func(c call) error {
			if c.resource == "fencingcases" && !lost.IsZero() && time.Since(lost) < 20*time.Second {
				return errTooBusy
			}
			return nil
		})
		w.interceptResponses(func(c call) error {
			if lost.IsZero() && c.subresource == "status" && w.heldFor("node-1") != "" {
				lost = time.Now()
				return errTooBusy
			}
			return nil
		})
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		w.await(40*time.Second, "reported", func() bool { return len(w.eventsOf("Node", "node-1", "PoweredOn")) > 0 })
	})
}

// The response to creating a case is lost, and the node returns. The controller finds the case and closes it.
func TestLostCaseIsClosed(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		lost := 0
		w.interceptResponses(func(c call) error {
			if c.resource == "fencingcases" && c.verb == "create" {
				lost++
				w.boot("node-1")
				return errors.New("connection reset by peer")
			}
			return nil
		})
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(time.Minute, "lost", func() bool { return lost > 0 })
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if n := len(w.cases()); n != 1 || lost != 1 {
			t.Errorf("got %d cases and %d lost responses, want 1 of each", n, lost)
		}
	})
}

// A case in which nothing changes is not written at each reading.
func TestSteadyCaseIsSeldomWritten(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		writes, readings := 0, w.machine("node-1").timesRead()
		w.intercept(func(c call) error {
			if c.resource == "fencingcases" && c.writes() {
				writes++
			}
			return nil
		})
		w.run(10 * time.Minute)
		readings = w.machine("node-1").timesRead() - readings
		if writes < 5 || writes > 9 || readings < 110 {
			t.Errorf("got %d writes and %d readings in 10 minutes, want 5 to 9 and at least 110", writes, readings)
		}
	})
}

// loseEvery loses the response to every nth write of a case's status. It returns a counter of the lost responses.
func (w *world) loseEvery(n int) *int {
	writes, lost := 0, new(int)
	w.interceptResponses(func(c call) error {
		if c.resource != "fencingcases" || c.subresource != "status" {
			return nil
		}
		writes++
		if writes%n != 0 {
			return nil
		}
		*lost++
		return errors.New("connection reset by peer")
	})
	return lost
}

// Each step is reported once, although some responses are lost.
func TestEachStepIsReportedOnce(t *testing.T) {
	t.Parallel()
	for n := 2; n <= 4; n++ {
		inWorld(t, func(w *world) {
			lost := w.loseEvery(n)
			w.start()
			w.failOverAndRecover("node-1")
			w.run(time.Second) // The last response may have been lost too.
			w.checkTimeline("node-1")
			if *lost < 2 {
				t.Errorf("got %d lost responses, want at least 2", *lost)
			}
		})
	}
}

// A hold is reported immediately, even if the response to storing it is lost (S14).
func TestAlertAfterALostResponse(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(time.Minute, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		w.loseEvery(2)
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		w.run(5 * time.Second)
		if n := len(w.eventsOf("Node", "node-1", "PoweredOn")); n != 2 {
			t.Errorf("got %d Events about the hold, want 2", n)
		}
		if n := w.processes[0].metric("nodefence_alerts_total", "reason", "PoweredOn"); n != 1 {
			t.Errorf("got %v alerts, want 1", n)
		}
	})
}

// A failed patch is repeated only after another final safety check. A patch whose response was lost is not repeated.
func TestPatchFails(t *testing.T) {
	t.Parallel()
	for name, failure := range writeFailures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(w *world) {
				failed := w.once(patchOf("node-1"), func() error { return failure })
				w.start()
				w.failOverAndRecover("node-1")
				w.expectCheckBeforeEachPatch("node-1")
				if *failed != 1 || w.taints != 1 || w.untaints != 1 {
					t.Errorf("got %d failed patches, %d taints and %d removals, want 1 of each", *failed, w.taints, w.untaints)
				}
			})
		})
	}
	t.Run("response lost", func(t *testing.T) {
		t.Parallel()
		inWorld(t, func(w *world) {
			lost := 0
			w.interceptResponses(func(c call) error {
				if !patchOf("node-1")(c) {
					return nil
				}
				lost++
				return errors.New("connection reset by peer")
			})
			w.start()
			w.failOverAndRecover("node-1")
			if lost != 2 || w.taints != 1 || w.untaints != 1 {
				t.Errorf("got %d lost responses, %d taints and %d removals, want 2, 1 and 1", lost, w.taints, w.untaints)
			}
		})
	})
}

// TestFirstWriteToAReusedCaseFails opens a case whose name belongs to a closed object, which happens
// if the Lease has not been renewed since. The node must fail over even if the first write fails.
func TestFirstWriteToAReusedCaseFails(t *testing.T) {
	t.Parallel()
	for name, inject := range map[string]func(*world, func(call) error){
		"the request is lost":  (*world).intercept,
		"the response is lost": (*world).interceptResponses,
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				first := w.start()
				w.run(30 * time.Second)
				w.crash("node-1")
				w.await(time.Minute, "opened", func() bool { return w.state("node-1") == "Suspected" })
				first.kill()
				w.editCase(w.newestCase("node-1").Name, func(fc map[string]any) {
					fc["status"] = map[string]any{"state": "Closed", "closedAt": time.Now().UTC().Format(metav1.RFC3339Micro)}
				})
				failed := false
				inject(w, func(c call) error {
					if failed || !storesState(c, "Suspected") {
						return nil
					}
					failed = true
					return errors.New("connection reset by peer")
				})
				w.start()
				w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				if n := len(w.cases()); n != 1 || !failed {
					t.Errorf("got %d cases and an injected failure: %t; want 1 case and true", n, failed)
				}
			})
		})
	}
}
