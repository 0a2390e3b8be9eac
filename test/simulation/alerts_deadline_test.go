package simulation

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// Each disturbance keeps restarting the proof or a wait, but not the deadline (S14).
func TestNothingRestartsTheDeadline(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*product){
		"the leader's link fails for 13 s every minute": func(p *product) {
			leader := p.servers[p.leaderNode()]
			flap := func() bool {
				leader.isolated = true
				p.scheduleIn(13*time.Second, func() { leader.isolated = false })
				return true
			}
			flap()
			p.repeat(time.Minute, flap)
		},
		"the leader restarts every 25 s": func(p *product) {
			p.repeat(25*time.Second, func() bool {
				if r := p.replicaOn(p.leaderNode()); r != nil && r.process != nil {
					r.process.cancel()
					r.backoff = 0
				}
				return true
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{size: 6}, func(p *product) {
				disturb(p)
				p.losePower()
				p.await(2*time.Minute, "NotReady", func() bool { return ready(p.node("node-1")) != corev1.ConditionTrue })
				p.await(3*time.Minute, "a taint or a page about the node", func() bool {
					return p.tainted("node-1") || slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.pages() && a.concerns("node-1") })
				})
			})
		})
	}
}

// A machine and its BMC are dead, and on-call has been paged. The page ends with the taint, and only then.
func TestPageStaysOpenUntilTheTaint(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]apiState{"restarts": apiUnreachable, "rejects writes": apiReadOnly} {
		t.Run("the API server "+name, func(t *testing.T) {
			withProduct(t, site{size: 6}, func(p *product) {
				p.losePower()
				p.net.SetDown(managementHost(1), true)
				p.await(holdAlert, "a page", p.pagerRings)
				p.scheduleIn(30*time.Second, func() { p.apiFault = fault })
				p.scheduleIn(65*time.Second, func() { p.apiFault = apiUp })
				p.scheduleIn(4*time.Minute, func() { p.net.SetDown(managementHost(1), false) })
				p.await(8*time.Minute, "the end of the page", func() bool { return !p.pagerRings() })
				p.await(2*time.Second, "tainted", func() bool { return p.tainted("node-1") })
			})
		})
	}
}

// The outage outlasts the leader's Lease, and no node becomes NotReady.
func TestLateLeasesAfterRejectedWritesPageNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{size: 6}, func(p *product) {
		p.apiFault = apiReadOnly
		p.scheduleIn(35*time.Second, func() { p.apiFault = apiUp })
		if p.until(4*time.Minute, p.pagerRings) {
			p.t.Errorf("got a page, want none:\n%s", p.alertmanager)
		}
	})
}

// Two of three nodes are switched off, which would be a storm without the pause.
func TestPausedNodePagesOnlyWhileWorkloadsAreDown(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		leader := w.startSettled()
		for _, node := range nodeNames(1, 2) {
			w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: node, Until: &metav1.Time{Time: time.Now().Add(time.Hour)}})
			w.deletePods(node)
			w.deleteAttachments(node)
			w.remove(podsResource, "kube-system", "agent-"+node)
		}
		w.run(10 * time.Second)
		w.crashWithBMC("node-1")
		w.crashWithBMC("node-2")
		w.runQuietly(leader, 10*time.Minute)

		w.ownedPod("node-1", "db-9", "StatefulSet", "db", nil)
		w.await(5*time.Second, "a page", func() bool { return w.pagedFor(string(fencing.ReasonPaused)) })
		w.remove(podsResource, "default", "db-9")
		w.await(5*time.Second, "no workload", func() bool { return w.heldFor("node-1") == string(fencing.ReasonNothingToMove) })
	})
}
