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
	allowTaint = w.failTaintPatches()
	w.run(time.Second)
	w.confirmFirstNode()
	w.await(2*time.Second, "the pod gone", func() bool { return !w.hasPod("shop-0") })
	return allowTaint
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
				w.await(time.Minute, "a critical alert", w.criticalAlertIsActive)
			})
		})
	}
}

func (w *world) criticalAlertIsActive() bool {
	active, _ := w.receiver.alerts("severity:critical")
	return active > 0
}

func reportMonthOldReset(m *machine) {
	m.reportsReset, m.resetAt = true, time.Now().Add(-30*24*time.Hour)
}

// A fallback path read the hung machine as On, minutes before an operator powered it off.
func TestOnReadingFromBeforeTheProofRefutesNothing(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.config = strings.Replace(secondProviderConfig, "combine: Any", "combine: Levels", 1) + initSettings + channels
		w.receiver = newReceiver()
		for _, node := range w.nodes {
			w.addToSecondProvider(node).set(reportMonthOldReset)
		}
		w.addShop()
		w.startSettled()
		w.hang("node-1")
		w.setReachable("node-1", false)
		w.run(2 * time.Minute)
		w.setReachable("node-1", true)
		w.run(4 * time.Minute)
		w.terminateShop()
		w.crash("node-1")
		w.machines["other-node-1"].set(func(m *machine) { m.power = fencing.Off })
		w.awaitEffect(3*time.Minute, corev1.TaintEffectNoExecute)
	})
}

func TestOnReadingWithAnOldResetRefutesADeletionBeforeTheTaint(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.taintExcused = func(string) bool { return true } // The confirmation is wrong.
		w.machine("node-1").set(reportMonthOldReset)
		w.deleteShopWithoutTaint(w.hang)
		w.setReachable("node-1", true)
		w.await(time.Minute, "an alarm that names the deletion", func() bool { return strings.Contains(w.holdMessage("node-1"), "nodefence's forced deletion") })
		w.await(3*time.Minute, "distrusted", func() bool { return w.state("node-1") == "Distrusted" })
	})
}

func TestNodeEmptiedBeforeItsTaintIsPoweredOnAgain(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world){
		"a pause":         interruptionsBeforeTheTaint["a pause"],
		"the leader dies": interruptionsBeforeTheTaint["the leader dies"],
		"a failed reading": func(w *world) {
			w.setReachable("node-1", false)
			w.run(20 * time.Second)
			w.setReachable("node-1", true)
		},
	}, func(w *world, interrupt func(*world)) {
		w.config = powerOnConfig + initSettings
		w.deletePods("node-1")
		w.deleteAttachments("node-1")
		w.addShop()
		w.startSettled()
		allowTaint := w.failTaintPatches()
		w.hang("node-1")
		w.terminateShop()
		w.await(5*time.Minute, "the pod gone", func() bool { return !w.hasPod("shop-0") })
		interrupt(w)
		allowTaint()
		w.await(5*time.Minute, "powered on", func() bool { return w.machine("node-1").state() == fencing.On })
	})
}

// failTaintPatches fails each attempt to apply the taint until allow is called.
func (w *world) failTaintPatches() (allow func()) {
	var allowed atomic.Bool
	w.intercept(func(c call) error {
		if strings.Contains(string(c.patch), "nodeshutdown") && !allowed.Load() {
			return errTooBusy
		}
		return nil
	})
	return func() { allowed.Store(true) }
}
