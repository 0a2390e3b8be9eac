package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

func (v *viewer) wantDoubt(paths ...string) {
	v.w.t.Helper()
	for _, path := range paths {
		if heading := v.read(path).heading; isCalm(heading) {
			v.w.t.Errorf("%s: got %q, want a heading that reports the trouble", path, heading)
		}
	}
}

func (v *viewer) wantAllClear(paths ...string) {
	v.w.t.Helper()
	for _, path := range paths {
		if heading := v.read(path).heading; !isCalm(heading) {
			v.w.t.Errorf("%s: got %q, want a heading that reports no trouble", path, heading)
		}
	}
}

func (v *viewer) wantHeading(path, want string) {
	v.w.t.Helper()
	if got := v.read(path).heading; got != want {
		v.w.t.Errorf("%s: got the heading %q, want %q", path, got, want)
	}
}

// evictReplica starts the deletion of the first pod from placeDeployment, and creates its replacement. That is Ready on the given node,
// or fits no node if that is "".
func (w *world) evictReplica(namespace, name, replacedOn string) {
	old := w.podNamed(namespace, name+"-7d9c6b5f4-bcdfb").DeepCopy()
	beginGracePeriod(old, 30*time.Second)
	w.update(podsResource, old)
	replacement := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name + "-7d9c6b5f4-x2x2x", Namespace: namespace, Labels: old.Labels, OwnerReferences: old.OwnerReferences},
		Spec:       corev1.PodSpec{NodeName: replacedOn},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podReadiness(true)},
	}
	if replacedOn == "" {
		replacement.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: "0/3 nodes are available"},
		}}
	}
	w.create(podsResource, replacement)
}

func TestViewsNoAllClearBeforeTheNodesAreListed(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.placeDeployment("shop", "web", "node-1")
		w.startSettled().kill()
		v.hangWithoutWarning(w.nodes[:1])
		w.failAPICalls(func(c call) bool { return c.resource == "nodes" && (c.verb == "list" || c.verb == "watch") })
		w.start()
		w.run(5 * time.Second)
		v.wantDoubt("/fleet", "/namespaces/shop")
		v.want("/fleet/nodes", "", `0 nodes found`)
		w.intercept(nil)
		w.run(3 * time.Minute)
		v.want("/namespaces/shop", `1 workload down`, "")
	})
}

func TestViewsNoAllClearWhileAKubeletReportsNotReady(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.placeDeployment("blog", "web", "node-1")
		w.placeDeployment("shop", "web", "node-2")
		w.startSettled()
		w.kubelets["node-1"].notReady = true
		w.run(100 * time.Second)
		v.wantDoubt("/namespaces/blog")
		w.kubelets["node-1"].notReady = false
		w.run(time.Minute)
		v.wantAllClear("/fleet", "/namespaces/blog", "/namespaces/shop")
	})
}

// A warning that never ends teaches its readers to ignore it.
func TestViewsDeadNodeInNoGroupWarnsOnlyItsOwnNamespaces(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.label("node-3", poolLabel, "other")
		w.placeDeployment("shop", "web", "node-1")
		w.placeDeployment("blog", "web", "node-3")
		w.startSettled()
		w.crash("node-3")
		w.run(2 * time.Minute)
		v.wantDoubt("/fleet", "/namespaces/blog")
		w.deletePods("node-3")
		w.placeDeployment("blog", "web", "node-2")
		w.run(2 * time.Hour)
		v.wantAllClear("/fleet", "/namespaces/shop", "/namespaces/blog")
		v.want("/fleet", `node-3 \(NotReady\)`, "")
	})
}

func TestViewsUntidyClusterGetsItsAllClear(t *testing.T) {
	inViewer(t, "Confirm", 6, func(w *world, v *viewer) {
		w.label("node-3", poolLabel, "other")
		w.cordon("node-4", true)
		w.placeDeployment("shop", "web", "node-1", "node-3", "node-4")
		w.placeDeployment("default", "rollout", "node-1")
		w.ownedPod("node-1", "crashing", "StatefulSet", "crashing", nil)
		w.ownedPod("node-5", "backup", "Job", "backup", nil)
		w.changePod("backup", func(p *corev1.Pod) { p.Status.Phase = corev1.PodSucceeded })
		w.startSettled()
		w.crash("node-5")
		w.run(2 * time.Hour)
		w.evictReplica("default", "rollout", "node-2")
		w.run(5 * time.Second)
		v.wantHeading("/fleet", "5 of 6 nodes are Ready, and 1 case is open")
		v.wantHeading("/namespaces/shop", "shop: 3 of 3 pods are Ready")
		v.wantHeading("/namespaces/default", "default: 1 of 2 pods are Ready")
		for _, path := range []string{"/fleet", "/namespaces/shop", "/namespaces/default"} {
			if page := v.read(path); page.attention() != "" || strings.Contains(page.markup, `class="notice"`) {
				t.Errorf("%s has a warning: %s", path, page.text)
			}
		}
	})
}

func TestViewsNoAllClearWhileNodeIllPages(t *testing.T) {
	t.Parallel()
	withNodeProblems(t, func(w *world, _ *process) {
		v := w.newViewer()
		w.setKernelDeadlock("True", "node-1")
		w.run(4 * time.Minute)
		if active, _ := w.receiver.alerts("NodeIll"); active == 0 {
			t.Fatal("got no alert")
		}
		v.wantDoubt("/fleet")
		if !strings.Contains(v.read("/fleet").attention(), "node-1") {
			t.Error("the overview does not say that node-1 needs attention")
		}
		w.setKernelDeadlock("False", "node-1")
		w.run(time.Hour)
		v.wantAllClear("/fleet")
	})
}

// The Leases still arrive, so only the watch of the Nodes shows that the replica cannot see a kubelet's report.
func TestViewsNoAllClearWhileAWatchIsDown(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.placeDeployment("shop", "web", "node-1")
		p := w.startSettled()
		w.failAPICalls(func(c call) bool { return c.resource == "nodes" && (c.verb == "list" || c.verb == "watch") })
		w.api.breakWatches(p.name, true)
		w.kubelets["node-1"].notReady = true
		w.run(30 * time.Second)
		v.wantDoubt("/fleet", "/namespaces/shop")
	})
}

func TestViewsEarlyCountIsALowerBound(t *testing.T) {
	inViewer(t, "Confirm", 12, func(w *world, v *viewer) {
		w.placeDeployment("shop", "web", "node-1")
		for i := range 5 {
			w.placeDeployment("shop", fmt.Sprint("api", i), "node-2")
		}
		w.startSettled()
		w.hang("node-1")
		w.run(time.Minute)
		v.want("/fleet", `1 workload is down`, `At least`)
		w.hang("node-2")
		w.run(32 * time.Second)
		v.want("/fleet", `At least 1 workload is down`, "")
		v.want("/namespaces/shop", `^shop: at least 1 workload down`, "")
		w.run(time.Minute)
		v.want("/fleet", `6 workloads are down`, `At least`)
	})
}

// A new replica has seen no renewal yet, and its clock cannot date the last one.
func TestViewsNoAllClearFromANewReplicaWithASlowClock(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.placeDeployment("shop", "web", "node-1")
		w.placeDeployment("blog", "web", "node-2")
		w.startSettled().kill()
		w.hang("node-1")
		w.run(20 * time.Second)
		w.skew = -10 * time.Minute
		w.start()
		w.run(12 * time.Second)
		v.wantDoubt("/namespaces/shop")
		v.wantAllClear("/namespaces/blog")
	})
}

// An eviction does not end an outage: the old pod is still on the failed node, and nothing runs in its place.
func TestViewsCountAnEvictedPodOnANotReadyNode(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.placeDeployment("blog", "web", "node-1")
		w.startSettled()
		v.wantHeading("/namespaces/blog", "blog: 1 of 1 pod is Ready")
		w.kubelets["node-1"].notReady = true
		w.run(5 * time.Minute)
		w.evictReplica("blog", "web", "")
		for range 36 {
			w.run(5 * time.Second)
			v.want("/namespaces/blog", `^blog: (0 of 2 pods are Ready|1 workload down)`, "")
		}
	})
}

// Nothing removes an evicted pod from a dead node in no group.
func TestViewsEvictedPodTakesTheHeadingUntilItIsReplaced(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.label("node-3", poolLabel, "other")
		w.placeDeployment("default", "web", "node-3", "node-1")
		w.startSettled()
		w.crash("node-3")
		w.run(5 * time.Minute)
		w.evictReplica("default", "web", "")
		w.run(time.Minute)
		v.wantHeading("/fleet", "1 pod is on a failed node")
		w.changePod("web-7d9c6b5f4-x2x2x", func(p *corev1.Pod) {
			p.Spec.NodeName, p.Status = "node-2", corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podReadiness(true)}
		})
		w.run(5 * time.Second)
		v.want("/fleet", `^2 of 3 nodes are Ready, and no case is open 2 of 3 pods are Ready. 1 pod is on a failed node\.`, "node failure")
		v.want("/namespaces/default", `^default: 2 of 3 pods are Ready`, "node failure|node-3")
	})
}

// Someone deletes the Node of a failed machine before Kubernetes has marked it NotReady. Its pods stay until they are collected.
func TestViewsRecordTheOutageOfANodeThatIsDeletedEarly(t *testing.T) {
	for name, fail := range map[string]func(*world, string){"power loss": (*world).crash, "hang": (*world).hang} {
		t.Run(name, func(t *testing.T) {
			inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
				w.placeDeployment("shop", "web", "node-1")
				w.startSettled()
				failed := time.Now()
				fail(w, "node-1")
				w.run(25 * time.Second)
				w.remove(nodesResource, "", "node-1")
				w.run(15 * time.Second)
				v.wantDoubt("/fleet")
				v.wantHeading("/namespaces/shop", "shop: 1 workload down")
				w.deletePods("node-1")
				w.placeDeployment("shop", "web", "node-2")
				w.run(3 * time.Minute)
				o := v.outages("shop")
				if len(o.Down) != 0 || len(o.Over) != 1 || o.Over[0].Node != "node-1" || o.Over[0].DownSince.Sub(failed).Abs() > 15*time.Second {
					w.t.Errorf("got the history %+v, want one outage on node-1 that began at about %s, and is over", o, failed)
				}
			})
		})
	}
}

// An autoscaler stops a drained machine, and deletes its Node soon afterwards.
func TestEmptyNodeThatIsDeletedEarlyLeavesNoCase(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, _ *viewer) {
		w.startSettled()
		w.hang("node-1")
		w.run(25 * time.Second)
		w.remove(nodesResource, "", "node-1")
		w.run(time.Minute)
		if got := len(w.cases()); got != 0 {
			t.Errorf("got %d cases, want none", got)
		}
	})
}

func TestViewsShowABlockedWorkloadBehindManyClosedCases(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.placeDeployment("shop", "web", "node-1")
		w.placeDeployment("shop", "api", "node-2")
		w.startSettled()
		w.crash("node-1")
		w.run(30 * time.Second)
		w.evictReplica("shop", "web", "")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(time.Minute)
		w.boot("node-1")
		w.run(5 * time.Minute)
		w.hang("node-2")
		w.run(80 * time.Second)
		w.boot("node-2")
		w.run(20 * time.Minute)
		blocked, resolved := w.newestCase("node-1"), w.newestCase("node-2")
		if !blocked.Status.Unresolved || resolved.Status.Unresolved || resolved.Status.ClosedAt == nil {
			t.Fatalf("want two closed cases, of which only the first is unresolved:\n%s", w.describe())
		}
		original := w.rawCases()[slices.IndexFunc(w.rawCases(), func(u *unstructured.Unstructured) bool { return u.GetName() == resolved.Name })]
		for i := range 45 {
			later := original.DeepCopy()
			later.SetName(fmt.Sprint("later-", i))
			later.SetUID("")
			w.create(v1alpha1.FencingCases, later)
		}
		w.run(5 * time.Second)
		v.want("/namespaces/shop", `^shop: 1 workload down.*deployment/web.*outages from 6 more node failures`, "")
	})
}

// Nothing recreates a pod without a controller, and nobody is paged for it.
func TestViewsDeletedBarePodCanWait(t *testing.T) {
	inViewer(t, "Confirm", 3, func(w *world, v *viewer) {
		w.readyPod("node-1", "debug", "", "", nil)
		w.changePod("debug", func(p *corev1.Pod) { p.OwnerReferences = nil })
		w.startSettled()
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(30 * time.Minute)
		v.want("/fleet", `^2 of 3 nodes are Ready, and 1 case is open 1 workload is down.*Can wait until working hours.*pod/debug`, "Needs attention")
		v.want("/namespaces/default", `^default: 1 workload down.*you to recreate it`, "")
		if got := v.status().Counts; got.NeedAttention != 0 || got.CanWait != 1 || got.WorkloadsDown != 1 {
			t.Errorf("status counts %+v, want one case that can wait, and one workload that is down", got)
		}
	})
}
