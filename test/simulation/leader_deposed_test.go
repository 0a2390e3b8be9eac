package simulation

import (
	"cmp"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// A leader is paused at each of its calls in turn, and resumes after a successor has taken over. The world checks every
// write and every report. The incident must end as if the first leader had died.
func TestPauseAtEveryCall(t *testing.T) {
	t.Parallel()
	for name, incident := range incidents {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := surveyed(incident.config) + channels
			pauses := sampledPauses(name)
			if *longSamples {
				for i := range callsOfIncident(t, config, incident.fail) {
					pauses = append(pauses, pause{at: i + 1})
				}
			}
			for _, p := range pauses {
				p.lasts = 80 * time.Second
				for _, p.unaware = range []bool{false, true} {
					t.Run(fmt.Sprintf("%s %d, unaware %t", cmp.Or(p.only, "call"), p.at, p.unaware), func(t *testing.T) {
						inWorld(t, func(w *world) {
							w.config, w.receiver, w.everySecond = config, newReceiver(), w.deliverWatches
							first := w.start()
							first.pauseSoon(p)
							w.run(time.Second)
							w.start()
							w.runIncident(incident.fail)
							w.run(90 * time.Second)
							w.checkEnd(first)
							if p.only != "" && first.pausePending() {
								t.Error("the leader never made that call, want a pause at it")
							}
						})
					})
				}
			}
		})
	}
}

// sampledPauses returns a fixed sample of an incident's writes. It counts each verb and resource separately, because the order of
// concurrent calls differs between runs.
func sampledPauses(incident string) (all []pause) {
	add := func(only string, numbers ...int) {
		for _, at := range numbers {
			all = append(all, pause{only: only, at: at})
		}
	}
	add("create fencingcases", 1)
	add("patch nodes", 1, 2, 3)
	switch incident {
	case "Confirm":
		add("create events", 1)
		add("create fencingmachines", 1)
		add("update fencingmachines", 1, 4, 5)
		add("update fencingcases", 1, 3, 5, 7, 9)
	case "Fence":
		add("poweroff machine", 1)
		add("patch nodes", 4, 5)
		add("update fencingcases", 2, 4, 6, 8, 10, 12)
	case "PowerOn":
		add("poweron machine", 1)
		add("update fencingcases", 3, 5, 7, 9, 11, 13)
	}
	return all
}

// checkEnd checks that the incident left nothing behind, and that a deposed leader has left its term.
func (w *world) checkEnd(first *process) {
	w.t.Helper()
	if err := w.clean("node-1"); err != nil {
		w.t.Error(err)
	}
	for _, fc := range w.cases() {
		if fc.Status.State != "Closed" {
			w.t.Errorf("got case %s in state %q, want Closed", fc.Name, fc.Status.State)
		}
	}
	w.mu.Lock()
	led := w.writers.terms[first.name] > 0 // A process that was paused during its startup becomes a standby.
	w.mu.Unlock()
	if led && w.holder() != first.name && !first.isFrozen() && !first.leftItsTerm() {
		w.t.Errorf("%s was deposed and is still in its term, want it to exit or stand by", first.name)
	}
}

// leftItsTerm reports whether a former leader has exited or become a standby. Which it does after a pause depends on whether it
// first notices its successor or the expiry of its Lease.
func (p *process) leftItsTerm() bool {
	return p.ended() || p.logs.FilterMessageSnippet("continuing as a standby").Len() > 0
}

// A leader sleeps through a storm. On waking it must neither take over its successor's cases nor end the storm.
func TestDeposedLeaderLeavesAStormAlone(t *testing.T) {
	t.Parallel()
	for _, unaware := range []bool{false, true} {
		t.Run(fmt.Sprintf("unaware %t", unaware), func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver, w.everySecond = surveyed(fenceConfig)+channels, newReceiver(), w.deliverWatches
				w.addNodes(6)
				first := w.start()
				w.run(time.Second)
				second := w.start()
				w.run(30 * time.Second)
				first.pauseSoon(pause{at: 1, lasts: 2 * time.Minute, unaware: unaware})
				w.hangAll(w.nodes[:4])
				w.await(2*time.Minute, "taken over", func() bool { return w.holder() == second.name })
				w.await(3*time.Minute, "resumed", func() bool { return !first.isFrozen() })
				w.await(noticeBound+5*time.Second, "the end of its term", first.leftItsTerm)
			})
		})
	}
}

// A taint's patch is delayed in transit. Meanwhile the BMC stops reporting Off, and the intent is withdrawn. The patch must
// fail when it arrives, although nothing else has changed the Node.
func TestWithdrawnTaintCannotArrive(t *testing.T) {
	t.Parallel()
	for name, leaderDies := range map[string]bool{"the same leader": false, "the next leader": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				sent := make(chan struct{}, 100)
				w.callLatency = func(c call) time.Duration {
					if c.verb != "patch" || c.revokes() {
						return time.Millisecond
					}
					sent <- struct{}{}
					return 55 * time.Second
				}
				p := w.start()
				w.run(30 * time.Second)
				w.hang("node-1")
				w.reportFalseOff(0, "node-1")
				w.await(2*time.Minute, "sent", func() bool { return len(sent) > 0 })
				w.reportFalseOff(time.Second, "node-1")
				if leaderDies {
					p.kill()
					w.start()
				}
				if w.until(3*time.Minute, func() bool { return w.tainted("node-1") }) {
					t.Errorf("the withdrawn taint was applied, want its patch rejected\n%s", w.describe())
				}
				if n := w.node("node-1"); len(n.Annotations) != 1 {
					t.Errorf("got the annotations %v, want only the BMC's address", n.Annotations)
				}
			})
		})
	}
}

// The leader's patch of the taint fails, so it tries again without storing anything. Meanwhile it is deposed, and its clock
// shows nothing of that. Only the API server can stop it.
func TestFinalCheckConfirmsTheLeadership(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		p := w.start()
		w.run(30 * time.Second)
		var deposed atomic.Bool
		w.intercept(func(c call) error {
			if c.verb == "patch" && !deposed.Load() {
				return errTooBusy
			}
			if c.election() && c.verb == "update" && deposed.Load() {
				time.Sleep(5 * time.Second) // The renewal that would reveal it is slow.
			}
			return nil
		})
		w.crash("node-1")
		w.await(2*time.Minute, "intended", func() bool { return w.state("node-1") == "Tainting" })
		w.deposeFor("another")
		deposed.Store(true)
		w.await(time.Minute, "exited", p.ended)
		if w.taints > 0 {
			t.Error("got a taint from the deposed leader, want none")
		}
	})
}

// deposeFor transfers the leader's Lease to another process.
func (w *world) deposeFor(holder string) {
	o, err := w.api.get(leasesResource, electionNamespace, w.election.Name)
	if err != nil {
		w.t.Fatal(err)
	}
	l := ownCopy(o).(*coordinationv1.Lease)
	l.Spec.HolderIdentity = &holder
	w.update(leasesResource, l)
}

// An earlier leader's open case arrives after this leader has listed the cases. It is continued, not replaced.
func TestLateCaseIsContinued(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		first := w.start()
		w.run(30 * time.Second)
		w.crashWithBMC("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") != "" })
		first.kill()
		stored := w.rawCases()[0]
		opened := w.newestCase("node-1").Status.OpenedAt
		w.remove(v1alpha1.FencingCases, "", stored.GetName())
		w.once(func(c call) bool { return c.verb == "create" && c.name == stored.GetName() }, func() error {
			_, err := w.api.create(v1alpha1.FencingCases, stored.DeepCopy())
			return err
		})
		alerts := func() int { return len(w.eventsOf("Node", "node-1", "Unreachable")) }
		before := alerts()
		w.start()
		w.run(3 * time.Minute)
		if alerts() <= before {
			t.Errorf("got no alert for the hold from the new leader, want one\n%s", w.describe())
		}
		if got := w.newestCase("node-1").Status.OpenedAt; !got.Equal(opened) {
			t.Errorf("got openedAt %s, want the original %s", got, opened)
		}
	})
}
