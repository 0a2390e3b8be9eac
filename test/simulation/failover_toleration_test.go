package simulation

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// confirmAfterUnreachable fails a full node and its BMC, and confirms it off at the given time after Kubernetes' unreachable taint.
func (w *world) confirmAfterUnreachable(after time.Duration) {
	w.startWithFullNode()
	w.crashWithBMC("node-1")
	w.await(2*time.Minute, "unreachable", func() bool { return hasTaint(w.node("node-1"), corev1.TaintNodeUnreachable) })
	w.run(after)
	w.confirmFirstNode()
}

// The proof arrives as the default toleration expires. Kubernetes' own eviction ends 15 s after that.
func TestProofAsTheTolerationExpires(t *testing.T) {
	t.Parallel()
	variants := map[string]time.Duration{}
	for _, s := range []time.Duration{299, 303, 307} {
		variants[fmt.Sprint(s*time.Second)] = s * time.Second
	}
	forEach(t, variants, func(w *world, after time.Duration) {
		w.confirmAfterUnreachable(after)
		if !w.until(318*time.Second-after, func() bool { return w.statefulPodsOn("node-1") == 0 }) {
			w.t.Errorf("got %d stateful pods 18 s after their toleration, want none", w.statefulPodsOn("node-1"))
		}
		w.run(time.Minute)
		if len(w.deletedReplacements) > 0 {
			w.t.Errorf("got the deleted replacements %v, want none", w.deletedReplacements)
		}
	})
}

// An eviction that fails must delay the taint only briefly, and not at all if it failed long ago.
func TestFailedEvictionBlocksNoTaint(t *testing.T) {
	t.Parallel()
	type variant struct{ after, within time.Duration }
	forEach(t, map[string]variant{
		"not due":  {280 * time.Second, 2 * time.Second},
		"just now": {300 * time.Second, 28 * time.Second},
		"long ago": {8 * time.Minute, 2 * time.Second},
	}, func(w *world, v variant) {
		w.podWebhookDown.Store(true)
		w.confirmAfterUnreachable(v.after)
		w.await(v.within, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// After a power loss, the proof precedes Kubernetes' unreachable taint, so no toleration has begun.
func TestShortTolerationDelaysNoPowerLoss(t *testing.T) {
	t.Parallel()
	variants := map[string]int64{}
	for _, seconds := range []int64{0, 5, 10, 30} {
		variants[fmt.Sprint(seconds, "s")] = seconds
	}
	forEach(t, variants, func(w *world, seconds int64) {
		w.useDefaults("Confirm", initSettings)
		w.fillNode("node-1")
		w.addApp("node-1", "queue", "0", "StatefulSet", mountClaim, func(p *corev1.Pod) { p.Spec.Tolerations = nodeFailures(&seconds) })
		w.startSettled()
		w.crash("node-1")
		w.await(usualFailover, "NotReady", func() bool { return ready(w.node("node-1")) != corev1.ConditionTrue })
		w.await(2*time.Second, "tainted", func() bool { return w.tainted("node-1") })
	})
}

// The takeover moves the end of the default wait for a boot into Kubernetes' eviction.
func TestHangOfTheLeadersFullNodeKeepsItsReplacements(t *testing.T) {
	t.Parallel()
	delays := []time.Duration{6, 9, 3, 12, 0, 15}
	for seed, seconds := range delays[:sampleSize(1, 3, len(delays))] {
		t.Run(fmt.Sprint("the power-off takes ", seconds*time.Second), func(t *testing.T) {
			withProduct(t, site{mode: fenceMode, leaderFails: true, followsManual: true, seed: uint64(seed)}, func(p *product) {
				p.setFirmwareFaults("node-1", redfishbmc.QueuedForceOff(seconds*time.Second))
				p.judged()
				rowNamed("full-node-hang").inject(p)
				p.await(fencesAfterWait.deadline+takeoverTime, "tainted", func() bool { return p.tainted("node-1") })
				p.await(2*time.Second, "the stateful pods gone", func() bool { return p.statefulPodsOn("node-1") == 0 })
				p.run(time.Minute)
			})
		})
	}
}

func TestTaintThatWaitsForAnEvictionStillNeedsItsProof(t *testing.T) {
	t.Parallel()
	type variant struct {
		event  func(*world)
		taints bool
	}
	forEach(t, map[string]variant{
		"the machine starts":       {func(w *world) { w.boot("node-1") }, false},
		"the BMC fails":            {func(w *world) { w.setReachable("node-1", false) }, false},
		"a new leader":             {func(w *world) { w.processes[0].kill(); w.start() }, true},
		"a new leader without BMC": {func(w *world) { w.processes[0].kill(); w.setReachable("node-1", false); w.start() }, false},
	}, func(w *world, v variant) {
		w.podWebhookDown.Store(true) // The evictions fail, so the wait reaches its limit.
		w.startWithFullNode()
		w.pauseByAnnotation(true)
		w.crash("node-1")
		w.await(7*time.Minute, "queued evictions", func() bool { return len(w.evictions.waiting) > 0 })
		w.pauseByAnnotation(false)
		w.run(2 * time.Second)
		if state := w.newestCase("node-1").Status.State; state != "Tainting" || w.tainted("node-1") {
			w.t.Fatalf("got the state %s, want a taint that waits", state)
		}
		v.event(w)
		if got := w.until(3*time.Minute, func() bool { return w.tainted("node-1") }); got != v.taints {
			w.t.Errorf("got tainted %t, want %t", got, v.taints)
		}
	})
}
