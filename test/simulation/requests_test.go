package simulation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// A manual confirmation taints the node once and records the user, even if the leader is killed at any of its
// calls.
func TestConfirmOff(t *testing.T) {
	t.Parallel()
	for end := range 12 {
		t.Run(fmt.Sprintf("the controller ends at call %d", end), func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(w *world) {
				w.start()
				w.start()
				w.run(30 * time.Second)
				w.crashWithBMC("node-1")
				w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "Unreachable" })
				calls := 0
				w.intercept(func(c call) error {
					if calls++; end > 0 && calls == end && !c.election() {
						for _, p := range w.processes {
							if p.name == c.process {
								p.kill()
							}
						}
						return errNoNetwork
					}
					return nil
				})
				request := w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", NodeUID: string(w.node("node-1").UID)})
				w.await(time.Minute, "answered", func() bool { return w.requestStatus(request).Answer != "" })
				if a := w.requestStatus(request); a.Answer != v1alpha1.RequestGranted {
					t.Fatalf("got the status %+v, want Granted", a)
				}
				w.await(time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
				fc := w.newestCase("node-1")
				if len(fc.Status.Requests) != 1 || fc.Status.Requests[0].RequestedBy != "jane" || fc.Status.Verdict.Reason != "ConfirmedOff" {
					t.Errorf("got the requests %+v and the verdict %+v, want one request by jane and ConfirmedOff", fc.Status.Requests, fc.Status.Verdict)
				}
				if w.taints != 1 {
					t.Errorf("got %d taints, want 1", w.taints)
				}
			})
		})
	}
}

// A request for a healthy, unknown or replaced node is refused with a reason, and has no effect.
func TestRequestsRefused(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		for name, tt := range map[string]struct {
			spec v1alpha1.FencingRequestSpec
			why  string
		}{
			"healthy": {v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", Force: true}, "no open case"},
			"unknown": {v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-77"}, "the node does not exist"},
		} {
			request := w.createRequest(tt.spec)
			w.await(5*time.Second, "answered", func() bool { return w.requestStatus(request).Answer != "" })
			if a := w.requestStatus(request); a.Answer != v1alpha1.RequestRefused || !strings.Contains(a.Message, tt.why) {
				t.Errorf("%s: got the status %+v, want a refusal with %q", name, a, tt.why)
			}
		}
		w.crashWithBMC("node-1")
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") != "" })
		request := w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", NodeUID: "another"})
		w.run(time.Minute)
		if a := w.requestStatus(request); a.Answer != v1alpha1.RequestRefused || w.tainted("node-1") {
			t.Errorf("got the status %+v and tainted %t for another Node's UID, want a refusal and no taint", a, w.tainted("node-1"))
		}
	})
}

// A pause of the node, its group or all nodes holds the case until it expires, even if it is created just before the
// taint.
func TestPause(t *testing.T) {
	t.Parallel()
	for name, spec := range map[string]v1alpha1.FencingRequestSpec{
		"node": {NodeName: "node-1"}, "group": {Group: "workers"}, "all": {},
	} {
		for _, late := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, late %t", name, late), func(t *testing.T) {
				t.Parallel()
				inWorld(t, func(w *world) {
					pause := func() error {
						request := spec // The parallel subtests share spec.
						request.Action = v1alpha1.Pause
						request.Until = &metav1.Time{Time: time.Now().Add(10 * time.Minute)}
						w.createRequest(request)
						return nil
					}
					w.start()
					w.run(30 * time.Second)
					if late {
						w.once(intent("Tainting"), pause)
					} else if err := pause(); err != nil {
						t.Fatal(err)
					}
					w.crash("node-1")
					w.run(5 * time.Minute)
					if w.taints != 0 || w.heldFor("node-1") != "Paused" {
						t.Errorf("got %d taints and the hold %q, want none and Paused", w.taints, w.heldFor("node-1"))
					}
					w.await(7*time.Minute, "tainted after the pause", func() bool { return w.tainted("node-1") })
				})
			})
		}
	}
}

// A pause of another group or node does not prevent the failover.
func TestPauseOfOthers(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		until := &metav1.Time{Time: time.Now().Add(time.Hour)}
		w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, Group: "others", Until: until})
		w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: "node-2", Until: until})
		w.start()
		w.failOverAndRecover("node-1")
	})
}

// A confirmation that could not be processed does not apply to a later incident, because the machine has run
// since.
func TestStaleConfirmation(t *testing.T) {
	t.Parallel()
	for name, hinder := range map[string]func(w *world, heal *func()){
		"the case cannot be read": func(w *world, heal *func()) {
			name := w.newestCase("node-1").Name
			w.editCase(name, invalidCaseEdits["state"])
			w.run(10 * time.Second)
			*heal = func() { w.remove(v1alpha1.FencingCases, "", name) }
		},
		"the request's status cannot be written": func(w *world, heal *func()) {
			w.intercept(func(c call) error {
				if c.resource == "fencingrequests" && c.writes() {
					return errNoNetwork
				}
				return nil
			})
			*heal = func() {}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inWorld(t, func(w *world) {
				heal := func() {}
				w.config = largeBudgetConfig
				w.start()
				w.run(30 * time.Second)
				w.crashWithBMC("node-1")
				w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == "Unreachable" })
				hinder(w, &heal)
				w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1", NodeUID: string(w.node("node-1").UID)})
				w.run(time.Minute)
				w.boot("node-1")
				w.run(5 * time.Minute)
				before := w.taints
				w.hang("node-1") // The machine is running, and its BMC is still unreachable.
				w.run(90 * time.Second)
				heal()
				w.run(3 * time.Minute)
				if w.taints != before {
					t.Errorf("got a taint on a stale confirmation, want none: %s", w.describe())
				}
			})
		})
	}
}

// A refusal is reported once, even if the request's status cannot be written.
func TestRefusalIsNotedOnce(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(4*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
		forbidden := true
		w.intercept(func(c call) error {
			if forbidden && c.resource == "fencingrequests" && c.writes() {
				return errNoNetwork
			}
			return nil
		})
		request := w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1"})
		w.run(10 * time.Minute)
		if n := len(w.eventsOf("Node", "node-1", "RequestRefused")); n != 1 {
			t.Errorf("got %d RequestRefused Events, want 1", n)
		}
		forbidden = false
		w.await(time.Minute, "answered", func() bool { return w.requestStatus(request).Answer == v1alpha1.RequestRefused })
	})
}

// Manually removing a failed node's taint does not prevent other nodes from being fenced.
func TestRemovedTaintFreesTheBudget(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = baseConfig + "budget: {maxConcurrent: 1, maxUnhealthy: 9}\n"
		w.keepPods = true
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(2*time.Minute, "tainted", func() bool { return w.state("node-1") == "Tainted" })
		w.changeNode("node-1", func(n *corev1.Node) { n.Spec.Taints = n.Spec.Taints[:1] })
		w.run(10 * time.Second)
		w.crash("node-2")
		w.await(3*time.Minute, "the other node tainted", func() bool { return w.tainted("node-2") })
	})
}

// The Node of a retired machine is deleted once the machine is proved off and empty, and
// not before (S15).
func TestRetire(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = noBootWaitConfig
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(time.Minute, "suspected", func() bool { return w.state("node-1") == "Suspected" })
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "Retire", NodeName: "node-1"})
		deleted := 0
		w.intercept(func(c call) error {
			if c.verb == "delete" && c.resource == "nodes" && !c.dryRun {
				deleted++
				if p, left := w.machine("node-1").state(), w.leftOn("node-1"); p != fencing.Off || left > 0 || !w.tainted("node-1") {
					w.violate("S15: the Node is deleted with its machine %s and %d pods and volumes left, want it off, empty and tainted", p, left)
				}
			}
			return nil
		})
		w.await(5*time.Minute, "deleted", func() bool { return w.node("node-1") == nil })
		w.await(10*time.Second, "closed", func() bool { return w.state("node-1") == "Closed" })
		if deleted != 1 {
			t.Errorf("got %d deletions, want 1", deleted)
		}
	})
}

var errNodeForbidden = apierrors.NewForbidden(nodesResource.GroupResource(), "node-1", errors.New("the account lacks the verb"))

// failNodeVerb makes one verb on Nodes fail.
func (w *world) failNodeVerb(verb string, err error) {
	w.intercept(func(c call) error {
		if c.resource == "nodes" && c.verb == verb {
			return err
		}
		return nil
	})
}

// The manual's installation may not delete Nodes. The requester must learn that, and nobody is paged, because no workload is down.
func TestRetireNeedsThePermission(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"failed over": false, "drained": true}, func(w *world, drained bool) {
		w.useDefaults("Confirm", "")
		w.failNodeVerb("delete", errNodeForbidden)
		if drained {
			w.changeNode("node-1", func(n *corev1.Node) { n.Spec.Unschedulable = true })
			w.deletePods("node-1")
			w.deleteAttachments("node-1")
		}
		w.startSettled()
		w.crash("node-1")
		w.run(3 * time.Minute)
		retire := v1alpha1.FencingRequestSpec{Action: "Retire", NodeName: "node-1"}
		request := w.createRequest(retire)
		w.run(3 * time.Minute)
		if got := w.requestStatus(request); got.Answer != v1alpha1.RequestRefused || !strings.Contains(got.Message, "Helm value retire") {
			w.t.Errorf("got %s (%s), want a refusal that names the Helm value", got.Answer, got.Message)
		}
		if w.operatorsWarned("node-1", fencing.Warning) || strings.Contains(w.receiver.allBodies(), "confirm-off") {
			w.t.Errorf("got a page or the advice to run confirm-off, want neither:\n%s", w.receiver.allBodies())
		}
		w.intercept(nil)
		w.expectAnswer(retire, v1alpha1.RequestGranted)
		w.await(3*time.Minute, "deleted", func() bool { return w.node("node-1") == nil })
	})
}

// Only a denial refuses the request. If the deletion is then forbidden after all, the alert has the remedy.
func TestRetireIsGrantedIfThePermissionIsUnknown(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]error{"timeout": context.DeadlineExceeded, "overload": errTooBusy}, func(w *world, err error) {
		w.useDefaults("Confirm", "")
		w.failNodeVerb("delete", err)
		w.startSettled()
		w.crash("node-1")
		w.run(3 * time.Minute)
		w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "Retire"}, v1alpha1.RequestGranted)
		w.failNodeVerb("delete", errNodeForbidden)
		w.await(3*time.Minute, "held with the remedy", func() bool { return strings.Contains(w.holdMessage("node-1"), "Helm value retire") })
	})
}

// Unlike a forbidden deletion, a forbidden taint leaves workloads down.
func TestMissingPermissionToTaintPages(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.startSettled()
		w.failNodeVerb("patch", errNodeForbidden)
		w.crash("node-1")
		w.await(3*time.Minute, "paged", func() bool { return w.operatorsWarned("node-1", fencing.Warning) })
	})
}

// A pause applies to a node that joins later, so its answer must not be a refusal.
func TestPauseBeforeTheNodeJoins(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startSettled()
		request := w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: "node-9", Until: &metav1.Time{Time: time.Now().Add(time.Hour)}})
		w.run(30 * time.Second)
		if got := w.requestStatus(request); got.Answer != v1alpha1.RequestGranted || !strings.Contains(got.Message, "no node with that name") {
			t.Errorf("got %s (%s), want a grant that reports the unknown name", got.Answer, got.Message)
		}
	})
}

// TestRequestWaitsForANewControllerToDateTheLease checks that the first sight of a Lease does not count as a heartbeat, and
// that a real heartbeat during the wait does.
func TestRequestWaitsForANewControllerToDateTheLease(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{"stays off": "Granted", "returns": "Refused"}, func(w *world, want string) {
		p := w.startSettled()
		w.crashWithBMC("node-1")
		w.run(2 * time.Minute)
		if err := p.stop(); err != nil {
			w.t.Fatal(err)
		}
		w.start()
		w.run(6 * time.Second)
		if want == "Refused" {
			w.scheduleIn(2*time.Second, func() { w.boot("node-1") })
		}
		w.expectAnswer(v1alpha1.FencingRequestSpec{Action: "ConfirmOff"}, want)
	})
}

// restoreFenceRequest creates a request of nodefence fence --despite-heartbeats from that long ago, as a backup tool does: with a
// new creation time, and without its answer.
func (w *world) restoreFenceRequest(node string, age time.Duration) {
	n := w.node(node)
	w.createRequest(v1alpha1.FencingRequestSpec{
		Action: "PowerOff", NodeName: node, NodeUID: string(n.UID), LiveBootID: n.Status.NodeInfo.BootID,
		LeaseRenewedAt: new(metav1.NewMicroTime(time.Now().Add(-age))),
	})
}

func TestRequestDespiteHeartbeatsAgesFromItsRecordedHeartbeat(t *testing.T) {
	t.Parallel()
	type variant struct {
		age       time.Duration
		powerOffs int
	}
	forEach(t, map[string]variant{
		"recent":  {fencing.RequestLasts - time.Minute, 1},
		"expired": {fencing.RequestLasts + time.Minute, 0},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", "")
		w.startSettled()
		w.restoreFenceRequest("node-1", v.age)
		w.run(2 * time.Minute)
		w.expectTotalPowerOffs(v.powerOffs)
	})
}
