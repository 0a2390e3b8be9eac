package simulation

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/view/inspect"
)

const volcanoAPIVersion, kruiseAPIVersion = "batch.volcano.sh/v1alpha1", "apps.kruise.io/v1beta1"

func withOwnerAPIVersion(apiVersion string) func(*corev1.Pod) {
	return func(p *corev1.Pod) { p.OwnerReferences[0].APIVersion = apiVersion }
}

// Each of these owners gives a replacement the name of the old pod.
func TestForeignOwnersKeepTheirReplacements(t *testing.T) {
	t.Parallel()
	type owner struct {
		apiVersion, kind string
		claim            bool
	}
	forEach(t, map[string]owner{
		"Volcano's Job":            {volcanoAPIVersion, "Job", true},
		"a foreign ReplicaSet":     {"example.com/v1", "ReplicaSet", true},
		"OpenKruise's StatefulSet": {kruiseAPIVersion, "StatefulSet", false},
	}, func(w *world, o owner) {
		w.startWithFullNode()
		changes := []func(*corev1.Pod){withOwnerAPIVersion(o.apiVersion)}
		if o.claim {
			changes = append(changes, mountClaim)
		}
		for i := range 4 {
			w.addApp("node-1", "train", fmt.Sprint(i), o.kind, changes...)
		}
		w.crashUntilTainted()
		w.awaitEffect(30*time.Second, corev1.TaintEffectNoExecute)
		if p := w.podNamed(appsNamespace, "train-0"); p != nil && p.Spec.NodeName == "node-1" {
			w.t.Error("train-0 was left to the eviction, want it to move first")
		}
		w.run(3 * time.Minute)
		if len(w.deletedReplacements) > 0 {
			w.t.Errorf("the replacements %v were deleted on a healthy node, want none", w.deletedReplacements)
		}
	})
}

// Kubernetes' own Job needs the condition that only an eviction sets, and no DaemonSet's pod can move.
func TestJobsAndDaemonSetsWaitForTheirEviction(t *testing.T) {
	t.Parallel()
	type owner struct{ apiVersion, kind string }
	forEach(t, map[string]owner{
		"Kubernetes' Job":        {"batch/v1", "Job"},
		"OpenKruise's DaemonSet": {kruiseAPIVersion, "DaemonSet"},
	}, func(w *world, o owner) {
		w.startWithFullNode()
		w.addApp("node-1", "report", "bcdfg", o.kind, mountClaim, withOwnerAPIVersion(o.apiVersion))
		var early atomic.Bool
		w.interceptResponses(func(c call) error {
			if c.verb == "delete" && c.name == "report-bcdfg" && w.taintEffect("node-1") != corev1.TaintEffectNoExecute {
				early.Store(true)
			}
			return nil
		})
		w.crashUntilTainted()
		w.run(time.Minute)
		if early.Load() {
			w.t.Error("nodefence deleted the pod before its eviction")
		}
	})
}

// A foreign workload is absent from the usual API group of its kind, which does not show that it was deleted.
func TestForeignWorkloadIsFollowedUntilItRuns(t *testing.T) {
	t.Parallel()
	type workload struct {
		apiVersion, kind string
		// filter is a value of --workload that selects it.
		filter    string
		newLeader bool
	}
	forEach(t, map[string]workload{
		"OpenKruise's StatefulSet": {kruiseAPIVersion, "StatefulSet", "sts/shop", false},
		"under a new leader":       {kruiseAPIVersion, "StatefulSet", "statefulsets.apps.kruise.io/shop", true},
		"Volcano's Job":            {volcanoAPIVersion, "Job", "job.batch.volcano.sh/shop", true},
		"a foreign Deployment":     {"example.com/v1", "Deployment", "deployment/shop", false},
		"a foreign VirtualMachine": {"example.com/v1", "VirtualMachine", "shop", false},
	}, func(w *world, k workload) {
		runOn := func(node string) {
			w.readyPod(node, "shop-0", k.kind, "shop", nil)
			w.changePod("shop-0", withOwnerAPIVersion(k.apiVersion))
		}
		runOn("node-1")
		leader := w.startSettled()
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		if k.newLeader {
			leader.kill()
			w.start()
		}
		w.run(3 * time.Minute) // Its controller creates no replacement yet.
		outages := inspect.OutagesIn("default", time.Now(), inspect.OutagesOf(w.newestCase("node-1")))
		for filter, want := range map[string]int{k.filter: 1, k.kind + ".example.org/shop": 0} {
			if down := outages.Only(inspect.OutageFilter{Workload: filter}).Down; len(down) != want {
				w.t.Errorf("%s selects %d workloads that are down, want %d", filter, len(down), want)
			}
		}
		runOn("node-3")
		w.run(time.Minute)
		w.expectWorkloadMessage(k.kind, "shop", "RunsAgain", "running on node-3")
	})
}
