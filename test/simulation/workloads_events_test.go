package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// moveShop waits until shop-0 is deleted, and starts its replacement on node-3.
func (w *world) moveShop() {
	w.t.Helper()
	w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
	w.run(5 * time.Second)
	w.readyPod("node-3", "shop-0", "StatefulSet", "shop", nil)
	w.run(20 * time.Second)
}

// Events report why a StatefulSet is down, and when it runs again. The channel for its namespace is notified too, but not
// that of another namespace.
func TestOwnersOfAWorkloadThatMoves(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = baseConfig+channels+`- {name: team, kind: Alertmanager, url: 'http://team.example.com', namespaces: [default]}
- {name: others, kind: Webhook, url: 'http://others.example.com', namespaces: [elsewhere]}
`, newReceiver()
		w.addShop()
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		w.run(10 * time.Second)
		if active, _ := w.receiver.alerts("workload:StatefulSet shop"); active != 1 {
			t.Errorf("got %d active alerts for the workload, want 1", active)
		}
		w.moveShop()
		w.expectWorkloadReasons("shop", "Moves", "RunsAgain")
		for _, e := range w.workloadEvents("StatefulSet", "shop") {
			want := "shop-0 ran on node-1, which has been unresponsive since 12:00:"
			if e.Reason == "RunsAgain" {
				want = "shop-0 is running on node-3 with its volumes, "
			}
			if !strings.HasPrefix(e.Message, want) {
				t.Errorf("%s: got %s, want a message that starts with the pod and its node", e.Reason, e.Message)
			}
		}
		if active, ended := w.receiver.alerts("workload:StatefulSet shop"); active != 0 || ended != 1 {
			t.Errorf("got %d active and %d ended alerts for the workload, want 0 and 1", active, ended)
		}
		for id := range w.receiver.events {
			if strings.Contains(id, "StatefulSet shop") {
				t.Errorf("another namespace's channel got %s, want nothing", id)
			}
		}
	})
}

// A new leader repeats no Event.
func TestOwnersAndAnotherLeader(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addShop()
		first := w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "reported", func() bool { return len(w.workloadReasons("shop")) == 1 })
		first.kill()
		w.start()
		w.moveShop()
		w.run(time.Minute)
		w.expectWorkloadReasons("shop", "Moves", "RunsAgain")
	})
}

// The failover continues if Events are forbidden or a namespace is terminating.
func TestWorkloadEventsAreForbidden(t *testing.T) {
	t.Parallel()
	forbidden := apierrors.NewForbidden(eventsResource.GroupResource(), "", nil)
	ending := apierrors.NewForbidden(eventsResource.GroupResource(), "", nil)
	ending.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
	for name, tt := range map[string]struct {
		response   error
		logEntries int
	}{"no permission": {forbidden, 1}, "a terminating namespace": {ending, 0}} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.addShop()
				tried := 0
				w.intercept(func(c call) error {
					if c.resource != "events" {
						return nil
					}
					tried++
					return tt.response
				})
				p := w.start()
				w.failOverAndRecover("node-1")
				w.run(time.Hour)
				if logEntries := p.logs.FilterMessageSnippet("nodefence manifests rbac/owners.yaml").Len(); logEntries != tt.logEntries {
					t.Errorf("got %d log entries about the permission, want one only if it is missing", logEntries)
				}
				if tried == 0 || tried > 10 {
					t.Errorf("got %d attempts, want 1 to 10", tried)
				}
			})
		})
	}
}

// letters returns a five-letter suffix like those of generated pod names.
func letters(n int) string {
	const from = "bcdfghjklm"
	out := make([]byte, 5)
	for i := range out {
		out[i] = from[n%10]
		n /= 10
	}
	return string(out)
}

// The finished launcher pod of an earlier migration does not count as a replica, so one new Ready pod ends the outage.
func TestAVirtualMachineThatWasMigratedBeforeRunsAgain(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls = true
		w.readyPod("node-1", "launcher-erp-x2x4k", "VirtualMachineInstance", "erp", nil)
		w.ownedPod("node-2", "launcher-erp-bbbbb", "VirtualMachineInstance", "erp", nil)
		w.changePod("launcher-erp-bbbbb", func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded })
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("launcher-erp-x2x4k") })
		w.remove(podsResource, "default", "launcher-erp-bbbbb")
		w.run(10 * time.Second)
		w.readyPod("node-3", "launcher-erp-ccccc", "VirtualMachineInstance", "erp", nil)
		w.run(30 * time.Minute)
		if o := w.workload("node-1", "erp"); o.RunsSince == nil {
			t.Errorf("got no runsSince after 30 minutes and ranElsewhere %d, want a running workload", o.RanElsewhere)
		}
	})
}

// Nothing recreates a pod without a controller, so its owner must not read that it fails over.
func TestAPodWithoutAControllerIsNotSaidToMove(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.discardCalls = true
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.run(10 * time.Minute)
		events := w.workloadEvents("Pod", "db-node-1")
		if len(events) == 0 {
			t.Error("got no Event for the pod, want at least one")
		}
		for _, e := range events {
			if e.Reason == "Moves" || strings.Contains(e.Message, "failing over") {
				t.Errorf("got the Event %q for a bare pod, want no mention of a failover", e.Message)
			}
		}
	})
}

// A running replacement and a new leader do not end the warning about a pod that was removed from a
// running machine. Only a proof or the node's return does.
func TestOwnersOfAPodRemovedWithoutProof(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*world, string){"proved off": (*world).crash, "the node returns": (*world).boot} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.config, w.receiver = baseConfig+channels+teamChannel, newReceiver()
				w.addShop()
				first := w.start()
				w.run(30 * time.Second)
				w.hang("node-1")
				w.await(5*time.Minute, "held", func() bool { return w.heldFor("node-1") == "PoweredOn" })
				w.run(10 * time.Second)
				w.remove(podsResource, "default", "shop-0")
				w.readyPod("node-3", "shop-0", "StatefulSet", "shop", nil)
				w.run(time.Minute)
				if e := w.workloadMessage("StatefulSet", "shop", "MayRunTwice"); e == "" || claimsOff.MatchString(e) {
					t.Errorf("got the MayRunTwice message %q, want one that does not report the machine as off", e)
				}
				first.kill()
				w.start()
				w.run(20 * time.Minute)
				w.expectWorkloadReasons("shop", "WaitsForPerson", "MayRunTwice")
				w.expectAlerts("workload:StatefulSet shop", 1)

				end(w, "node-1")
				w.run(5 * time.Minute)
				w.expectWorkloadReasons("shop", "WaitsForPerson", "MayRunTwice", "RunsAgain")
				w.expectWorkloadMessage("StatefulSet", "shop", "RunsAgain", "It may have run twice between ")
				w.expectAlerts("workload:StatefulSet shop", 0)
			})
		})
	}
}

// Owners of a pod that will not fail over learn that while it still exists, and never read otherwise.
func TestOwnersOfPodsThatStayDown(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addShop()
		w.changePod("shop-0", func(p *corev1.Pod) { p.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} })
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(2 * time.Minute)
		w.expectWorkloadMessage("StatefulSet", "shop", "StaysDown", "tolerates the out-of-service taint")
		w.expectWorkloadMessage("Pod", "db-node-1", "StaysDown", "no controller manages it")
		w.crash("node-1")
		w.run(20 * time.Minute)
		w.expectWorkloadReasons("shop", "StaysDown")
		if events := w.workloadEvents("Pod", "db-node-1"); w.hasPod("db-node-1") || len(events) != 1 {
			t.Errorf("the bare pod has %d Events, want a deleted pod with 1 Event", len(events))
		}
	})
}
