package simulation

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

func expectNotFencedFor(w *world, d time.Duration) {
	w.t.Helper()
	began := time.Now()
	if w.until(d, func() bool { return w.tainted("node-1") || w.machine("node-1").timesPoweredOff() > 0 }) {
		w.t.Errorf("after %s, the running node-1 has the taint: %t, and its machine got %d power-offs; want neither",
			time.Since(began).Round(time.Second), w.tainted("node-1"), w.machine("node-1").timesPoweredOff())
	}
}

// etcdBackup holds the Nodes and the Leases of the kubelets and the watchdog agents.
type etcdBackup struct {
	w       *world
	objects map[schema.GroupVersionResource][]object
}

func backUpEtcd(w *world) etcdBackup {
	b := etcdBackup{w, map[schema.GroupVersionResource][]object{}}
	add := func(r schema.GroupVersionResource, namespace string) {
		all, _ := w.api.list(r, namespace, "")
		for _, o := range all {
			b.objects[r] = append(b.objects[r], ownCopy(o))
		}
	}
	add(nodesResource, "")
	add(leasesResource, corev1.NamespaceNodeLease)
	add(leasesResource, protocol.Namespace)
	return b
}

// restore puts the objects back, and erases the requests and cases. The replicas restart, unless they survive.
func (b etcdBackup) restore(survive bool) {
	w := b.w
	for _, p := range w.processes {
		if !survive {
			p.kill()
		}
	}
	for _, r := range []schema.GroupVersionResource{v1alpha1.FencingRequests, v1alpha1.FencingCases} {
		all, _ := w.api.list(r, "", "")
		for _, o := range all {
			w.remove(r, "", o.GetName())
		}
	}
	for _, r := range []schema.GroupVersionResource{nodesResource, leasesResource} {
		for _, o := range b.objects[r] {
			now, err := w.api.get(r, o.GetNamespace(), o.GetName())
			if err != nil {
				w.t.Fatal(err)
			}
			o.SetResourceVersion(now.GetResourceVersion())
			w.update(r, o)
		}
	}
	if !survive {
		w.start()
		w.start()
	}
	restartNodeController(w)
}

// restartNodeController gives each stopped kubelet a new grace period, and then dates its Node's transition as Kubernetes does.
func restartNodeController(w *world) {
	for node, k := range w.kubelets {
		if k.running {
			continue
		}
		k.renewed = time.Now()
		w.scheduleIn(gracePeriod-time.Second, func() {
			if !k.running && ready(w.node(node)) != corev1.ConditionUnknown {
				w.changeNode(node, func(n *corev1.Node) {
					setReady(n, corev1.ConditionUnknown)
					n.Status.Conditions[0].LastTransitionTime = metav1.Now()
				})
			}
		})
	}
}

// The replicas either restart with the cluster, or see the Leases go back in time.
func TestRestoreThatErasesAPauseCausesNoPowerOff(t *testing.T) {
	t.Parallel()
	for name, survive := range map[string]bool{"new replicas": false, "surviving replicas": true} {
		t.Run(name, func(t *testing.T) {
			withConfig(t, shippedSettings("Fence")["defaults"], func(w *world) {
				w.start()
				w.start()
				w.run(2 * time.Minute)
				backup := backUpEtcd(w)
				w.run(30 * time.Minute)
				w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, NodeName: "node-1", Until: &metav1.Time{Time: time.Now().Add(2 * time.Hour)}})
				w.hang("node-1") // Its kubelet is stopped for the restore.
				w.run(3 * time.Minute)
				backup.restore(survive)
				expectNotFencedFor(w, 20*time.Minute)
			})
		})
	}
}

// The watchdogs are disarmed for a restore, which brings back Leases that say "armed".
func TestRestoredWatchdogLeaseIsNoProof(t *testing.T) {
	withWatchdogs(t, shippedSettings("Confirm")["defaults"], func(c *watchdogCluster) {
		backup := backUpEtcd(c.world)
		c.run(15 * time.Minute)
		h := c.hosts[0]
		c.each(c.hosts[:1], func(h *watchdogHost) { h.agent.terminate() })
		c.run(3 * time.Second)
		c.each(c.hosts[:1], func(h *watchdogHost) {
			if !h.firesAt.IsZero() {
				t.Fatal("the watchdog is still armed")
			}
			h.agent, h.hung = nil, true // The kubelet and the agent are stopped, and the machine keeps running.
		})
		h.setBMC(false)
		c.run(2 * time.Second)
		backup.restore(false)
		expectNotFencedFor(c.world, 10*time.Minute)
		if got := c.heldFor("node-1"); got != "FailureUnseen" {
			t.Errorf("got the hold %q, want FailureUnseen", got)
		}
	})
}

// The restored node is not powered off by itself, so someone must be paged, and their request must work.
func TestUnseenFailurePagesAndObeysARequest(t *testing.T) {
	withConfig(t, shippedSettings("Fence")["defaults"]+channels, func(w *world) {
		w.receiver = newReceiver()
		w.start()
		w.run(2 * time.Minute)
		backup := backUpEtcd(w)
		w.run(30 * time.Minute)
		w.hang("node-1")
		backup.restore(false)
		expectNotFencedFor(w, 4*time.Minute)
		if w.heldFor("node-1") != "FailureUnseen" || !strings.Contains(w.receiver.allBodies(), "node-1") {
			w.t.Error("got no FailureUnseen about node-1 within 4 minutes, want one")
		}
		expectNotFencedFor(w, 15*time.Minute)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "PowerOff", NodeName: "node-1"})
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}
