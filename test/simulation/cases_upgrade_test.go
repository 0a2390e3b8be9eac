package simulation

import (
	"encoding/json"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// The baseline's first case is Tainting, and records a deletion before the taint in exposure.cause.
func TestDeletionThatAnEarlierVersionStoredStillPages(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../promises/testdata/0a059e83/stored/fencingcases.json")
	if err != nil {
		t.Fatal(err)
	}
	var stored []*unstructured.Unstructured
	if err := json.Unmarshal(text, &stored); err != nil {
		t.Fatal(err)
	}
	forEach(t, map[string]func(*world){
		"the boot returns before the takeover": func(*world) {},
		"after it":                             func(w *world) { w.run(time.Minute) },
		"after another one":                    func(w *world) { w.run(time.Minute); interruptionsBeforeTheTaint["the leader dies"](w) },
	}, func(w *world, meanwhile func(*world)) {
		w.useDefaults("Confirm", initSettings)
		w.run(25 * time.Second)
		w.hang("node-1")
		w.setReachable("node-1", false)
		w.run(130 * time.Second)
		w.create(v1alpha1.FencingCases, stored[0].DeepCopy())
		w.start()
		meanwhile(w)
		w.expectNoCriticalAlert()
		w.kubelets["node-1"].running = true
		w.await(time.Minute, "a critical alert", w.criticalAlertIsActive)
		if s := w.newestCase("node-1").Status; s.State != "Distrusted" || s.Taint.EarlyDeletionAt == nil || s.Taint.AppliedAt != nil {
			w.t.Errorf("got the state %s and %+v, want Distrusted after a deletion without a taint", s.State, s.Taint)
		}
	})
}

func TestCRDWithoutTheDeletionFieldsStallsNoFailover(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]bool{"one leader": false, "a takeover": true}, func(w *world, takeover bool) {
		w.useDefaults("Confirm", initSettings)
		w.refusesEarlyDeletion.Store(true)
		w.readyPod("node-1", "shop-1", "StatefulSet", "shop", nil)
		dropped := map[string]*atomic.Bool{"earlyDeletionAt": {}, "deletionIncomplete": {}}
		w.intercept(func(c call) error {
			u, custom := c.object.(*unstructured.Unstructured)
			if !custom {
				return nil
			}
			for field, was := range dropped {
				if _, set, _ := unstructured.NestedFieldNoCopy(u.Object, "status", "taint", field); set {
					unstructured.RemoveNestedField(u.Object, "status", "taint", field)
					was.Store(true)
				}
			}
			return nil
		})
		w.delayDeletionWrites(time.Second)
		leader := w.startSettled()
		w.addTerminatingShop()
		w.crash("node-1")
		w.await(time.Minute, "the intent to delete", dropped["earlyDeletionAt"].Load)
		within := 10 * time.Second
		if takeover {
			leader.kill()
			w.start()
			within = 90 * time.Second
		}
		w.awaitEffect(within, corev1.TaintEffectNoExecute)
		w.await(time.Minute, "both pods gone", func() bool { return !w.hasPod("shop-0") && !w.hasPod("shop-1") })
		if got := w.undeletedEntries(); len(got) != 1 || !dropped["deletionIncomplete"].Load() {
			w.t.Errorf("got the entries %q, want one whose field the CRD has dropped", got)
		}
		w.expectNoCriticalAlert()
	})
}

// storeUnknownReasons edits node-1's case as a later version could have left it before a rollback.
func (w *world) storeUnknownReasons(state, verdict string) {
	now := metav1.NowMicro().UTC().Format(metav1.RFC3339Micro)
	w.editCase(w.newestCase("node-1").Name, func(o map[string]any) {
		status, _ := o["status"].(map[string]any)
		timeline, _ := status["timeline"].([]any)
		status["state"], status["provedOffAt"] = state, now
		status["verdict"] = map[string]any{"kind": verdict, "reason": "TooCold", "since": now}
		status["hold"] = map[string]any{"reason": "TooHot", "message": "it is too hot", "since": now, "alertedAt": now}
		status["timeline"] = append(timeline, map[string]any{"at": now, "severity": "Warning", "reason": "TooHot", "message": "held: it is too hot"})
		if state == "Tainting" {
			status["taint"] = map[string]any{"intendedAt": now}
		}
	})
}

func TestCaseWithUnknownReasonsContinuesOnFreshEvidence(t *testing.T) {
	t.Parallel()
	type stored struct{ state, verdict, wantHold string }
	forEach(t, map[string]stored{
		"a proof":                {"Suspected", "Off", "Unreachable"},
		"a proof and its intent": {"Tainting", "Off", "Unreachable"},
		"a running machine":      {"Suspected", "Running", "Unreachable"},
		"a contradiction":        {"Distrusted", "Contradicted", "Contradiction"},
	}, func(w *world, s stored) {
		w.useDefaults("Fence", initSettings)
		leader := w.startSettled()
		w.hang("node-1")
		w.setReachable("node-1", false)
		w.run(time.Minute)
		leader.kill()
		w.storeUnknownReasons(s.state, s.verdict)
		p := w.start()
		w.await(3*time.Minute, "a hold that this version knows", func() bool { return w.heldFor("node-1") == s.wantHold })
		w.run(5 * time.Minute)
		if w.tainted("node-1") || p.metric("nodefence_unusable_cases") != 0 || w.newestCase("node-1").Status.ProvedOffAt != nil {
			w.t.Fatalf("got a taint, a proof or an unusable case, want none:\n%s", w.describe())
		}
		w.expectNotPoweredOff("node-1")
		if s.state != "Distrusted" {
			w.crash("node-1")
			w.setReachable("node-1", true)
			w.await(5*time.Minute, "the taint", func() bool { return w.tainted("node-1") })
		}
		if !slices.ContainsFunc(w.newestCase("node-1").Status.Timeline, func(e v1alpha1.TimelineEntry) bool { return e.Reason == "TooHot" }) {
			w.t.Error("the timeline has lost the unknown reason")
		}
	})
}
