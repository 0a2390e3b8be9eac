package simulation

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

func (w *world) addTerminatingShop() {
	w.addShop()
	w.terminateShop()
}

func (w *world) terminateShop() {
	w.changePod("shop-0", func(p *corev1.Pod) { beginGracePeriod(p, 30*time.Second) })
}

func TestLateConfirmationCostsNoReplacement(t *testing.T) {
	t.Parallel()
	variants := map[string]int64{}
	for ahead := range int64(3) {
		variants[fmt.Sprintf("the collector runs in %d s", ahead+1)] = ahead + 1
	}
	forEach(t, variants, func(w *world, ahead int64) {
		w.delayPodDeletions(900 * time.Millisecond)
		w.startWithFullNode()
		w.crashWithBMC("node-1")
		w.run(7 * time.Minute)
		w.awaitCollection(ahead)
		if got := w.statefulPodsOn("node-1"); got != 7 {
			w.t.Errorf("got %d stateful pods before the proof, want all 7", got)
		}
		w.intercept(func(c call) error {
			if patchOf("node-1")(c) && w.statefulPodsOn("node-1") > 0 {
				w.violate("the taint exposes terminating stateful pods to the garbage collector")
			}
			return nil
		})
		w.confirmFirstNode()
		w.expectStatefulPodsFirst(4 * time.Second)
		w.expectNoCriticalAlert()
	})
}

func TestTaintWaitsASecondForTerminatingPods(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig+initSettings, func(w *world) {
		w.delayDeletionWrites(4 * time.Second)
		w.startSettled()
		w.addTerminatingShop()
		w.readyPod("node-1", "shop-1", "StatefulSet", "shop", nil)
		w.crashUntilTainted()
		taint := w.newestCase("node-1").Status.Taint
		if got := taint.AppliedAt.Sub(taint.IntendedAt.Time); got != time.Second {
			t.Errorf("the taint has waited for %s, want 1 s", got)
		}
		w.await(5*time.Second, "both pods gone", func() bool { return !w.hasPod("shop-0") && !w.hasPod("shop-1") })
	})
}

// deleteShopWithoutTaint confirms that node-1 is off while its BMC is unreachable. Its taint fails until allowTaint is called.
func (w *world) deleteShopWithoutTaint(fail func(node string)) (allowTaint func()) {
	w.useDefaults("Confirm", initSettings)
	w.addShop()
	w.putOwner(statefulSetsResource, "shop", map[string]any{"replicas": int64(1)}, nil)
	w.startSettled()
	fail("node-1")
	w.setReachable("node-1", false)
	w.run(2 * time.Minute)
	w.terminateShop()
	var allowed atomic.Bool
	w.intercept(func(c call) error {
		if strings.Contains(string(c.patch), "nodeshutdown") && !allowed.Load() {
			return errTooBusy
		}
		return nil
	})
	w.run(time.Second)
	w.confirmFirstNode()
	w.await(2*time.Second, "the pod gone", func() bool { return !w.hasPod("shop-0") })
	return func() { allowed.Store(true) }
}

// interruptionsBeforeTheTaint may follow the deletions.
var interruptionsBeforeTheTaint = map[string]func(*world){
	"the taint fails":          func(*world) {},
	"the leader dies":          func(w *world) { w.processes[0].kill(); w.start(); w.run(time.Minute) },
	"a pause":                  func(w *world) { w.pauseByAnnotation(true); w.run(time.Minute); w.pauseByAnnotation(false) },
	"the confirmation expires": func(w *world) { w.run(fencing.RequestLasts + time.Minute) },
}

func TestPodsDeletedBeforeTheTaintAreFollowed(t *testing.T) {
	t.Parallel()
	forEach(t, interruptionsBeforeTheTaint, func(w *world, interrupt func(*world)) {
		allowTaint := w.deleteShopWithoutTaint(w.crash)
		interrupt(w)
		w.readyPod("node-2", "shop-0", "StatefulSet", "shop", nil)
		w.run(time.Minute)
		allowedAt := time.Now()
		allowTaint()
		w.confirmFirstNode()
		w.awaitEffect(time.Minute, corev1.TaintEffectNoExecute)
		got := w.workload("node-1", "shop")
		followed := got != nil && got.RunsSince != nil && got.RunsSince.Time.Before(allowedAt)
		if !followed || got.TwiceSince != nil {
			w.t.Errorf("got the workload %+v, want it running again before the taint, and never twice", got)
		}
		if got := fmt.Sprint(w.newestCase("node-1").Status.Disruption.Pods); !strings.Contains(got, "shop-0") {
			w.t.Errorf("got the disruption %s, want it to name shop-0", got)
		}
		w.boot("node-1")
		w.await(5*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.expectNoCriticalAlert()
	})
}

func TestRebootAfterADeletionIsNoSplitBrain(t *testing.T) {
	t.Parallel()
	forEach(t, interruptionsBeforeTheTaint, func(w *world, interrupt func(*world)) {
		w.deleteShopWithoutTaint(w.crash)
		interrupt(w)
		w.boot("node-1")
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.expectNoCriticalAlert()
	})
}

func TestSignOfLifeAfterADeletionPages(t *testing.T) {
	t.Parallel()
	for name, sign := range map[string]func(*world){
		"Ready":    func(w *world) { w.kubelets["node-1"].running = true },
		"NotReady": func(w *world) { w.kubelets["node-1"].running, w.kubelets["node-1"].notReady = true, true },
		"On":       func(w *world) { w.setReachable("node-1", true) },
	} {
		t.Run(name, func(t *testing.T) {
			forEach(t, interruptionsBeforeTheTaint, func(w *world, interrupt func(*world)) {
				w.taintExcused = func(string) bool { return true } // The confirmation is wrong.
				w.deleteShopWithoutTaint(w.hang)
				interrupt(w)
				w.expectNoCriticalAlert()
				sign(w)
				w.await(time.Minute, "a critical alert", func() bool {
					active, _ := w.receiver.alerts("severity:critical")
					return active > 0
				})
			})
		})
	}
}
