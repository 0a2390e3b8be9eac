package simulation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func (c call) isPodDeletion() bool { return c.verb == "delete" && c.resource == "pods" }

// delayPodDeletions delays each deletion on its way to the API server, so that it arrives even if it is cancelled.
func (w *world) delayPodDeletions(by time.Duration) {
	w.callLatency = func(c call) time.Duration {
		if c.isPodDeletion() {
			return by
		}
		return 0
	}
}

// delayDeletionWrites installs a slow webhook, or a dead one that fails open.
func (w *world) delayDeletionWrites(by time.Duration) {
	w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error { return respondAfter(ctx, by, nil) }
}

// loseWebhookReplica makes every third call of a webhook time out.
func (w *world) loseWebhookReplica() {
	var calls atomic.Int64
	w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
		if calls.Add(1)%3 == 0 {
			return respondAfter(ctx, 10*time.Second, errPodWebhookDown)
		}
		return nil
	}
}

// failWritesFor fails the matching writes of deletions after a wait, for some time from the first call.
func (w *world) failWritesFor(lasts, wait time.Duration, match func(*corev1.Pod) bool) {
	began := sync.OnceValue(time.Now)
	w.deletionWebhook = func(ctx context.Context, pod *corev1.Pod) error {
		if time.Since(began()) < lasts && match(pod) {
			return respondAfter(ctx, wait, errPodWebhookDown)
		}
		return nil
	}
}

func everyWrite(*corev1.Pod) bool { return true }

// failLatePatches fails the status patches that would finish a half-done deletion.
func (w *world) failLatePatches() {
	w.intercept(func(c call) error {
		if pod := w.podNamed(c.namespace, c.name); c.verb == "patch" && pod != nil && betweenTwoWrites(pod) {
			return errPodWebhookDown
		}
		return nil
	})
}

// taintAfterCollection taints node-1 just after a pass of the garbage collector, so that none falls between the writes of a deletion.
func (w *world) taintAfterCollection() {
	w.pauseByAnnotation(true)
	w.crash("node-1")
	w.run(90 * time.Second)
	w.awaitCollection(0)
	w.pauseByAnnotation(false)
	w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
}

// awaitCollection waits until the garbage collector's next pass is that many seconds ahead.
func (w *world) awaitCollection(ahead int64) {
	w.await(time.Minute, "the garbage collector", func() bool { return (time.Now().Unix()+ahead)%podGCPeriod == 0 })
	time.Sleep(time.Second / 2)
}

func (w *world) undeletedEntries() (messages []string) {
	for _, e := range w.newestCase("node-1").Status.Timeline {
		if strings.Contains(e.Message, "could not delete") {
			messages = append(messages, e.Message)
		}
	}
	return messages
}

// expectStatefulPodsFirst checks that no stateful pod is left to the eviction, and that no replacement is deleted.
func (w *world) expectStatefulPodsFirst(within time.Duration) {
	w.t.Helper()
	w.awaitEffect(within, corev1.TaintEffectNoExecute)
	left := w.statefulPodsOn("node-1")
	w.run(90 * time.Second)
	if left > 0 || w.leftOn("node-1") > 0 || len(w.deletedReplacements) > 0 {
		w.t.Errorf("%d stateful pods were left to the eviction, and the replacements %v were deleted; want neither", left, w.deletedReplacements)
	}
	if got := w.undeletedEntries(); len(got) > 0 {
		w.t.Errorf("got the entries %q, want none", got)
	}
}

func (w *world) addShards(n int) {
	for i := range n {
		w.addApp("node-1", "shard", fmt.Sprint(i), "StatefulSet", mountClaim)
	}
}

// With a dead webhook that fails open, the half-done deletions hold all 64 slots.
func TestHalfDoneDeletionsAreFinishedWithoutAFreeSlot(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.delayDeletionWrites(10 * time.Second)
		w.addShards(57)
		w.startWithFullNode()
		w.taintAfterCollection()
		w.expectStatefulPodsFirst(16 * time.Second)
	})
}

// The periodic patch is in a webhook when the deletion begins, so the API server retries it on the half-deleted pod.
func TestPeriodicMarkingSparesAReplacement(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.useDefaults("Confirm", initSettings)
		w.statusWebhookDelay = 5 * time.Second
		w.deletionWebhook = func(ctx context.Context, pod *corev1.Pod) error {
			if betweenTwoWrites(pod) {
				return respondAfter(ctx, 3500*time.Millisecond, nil)
			}
			return nil
		}
		w.addShop()
		w.startSettled()
		w.crashUntilTainted()
		w.await(15*time.Second, "the pod gone", func() bool { return !w.hasPod("shop-0") })
		w.readyPod("node-2", "shop-0", "StatefulSet", "shop", nil)
		w.run(30 * time.Second)
		if !w.hasPod("shop-0") {
			t.Error("the replacement was removed")
		}
	})
}

func TestStrainedDeletionsAreFinished(t *testing.T) {
	t.Parallel()
	type variant struct {
		seconds time.Duration
		strain  func(*world)
	}
	forEach(t, map[string]variant{
		"a slow webhook":                 {6, func(w *world) { w.delayDeletionWrites(2 * time.Second) }},
		"a dead webhook that fails open": {13, func(w *world) { w.delayDeletionWrites(10 * time.Second) }},
		"a dead replica of a webhook":    {16, (*world).loseWebhookReplica},
		"swallowed first requests":       {3, func(w *world) { w.failWritesFor(time.Millisecond, time.Hour, everyWrite) }},
		"a brief outage":                 {5, func(w *world) { w.failWritesFor(2*time.Second, 0, everyWrite) }},
		"a short timeout":                {14, func(w *world) { w.failWritesFor(10*time.Second, time.Second, everyWrite) }},
		"failing second writes":          {3, func(w *world) { w.failWritesFor(time.Hour, 0, betweenTwoWrites) }},
		"failing second writes and patches": {12, func(w *world) {
			w.failWritesFor(8*time.Second, 0, betweenTwoWrites)
			w.failLatePatches()
		}},
		"a slow API server": {10, func(w *world) { w.callLatency = func(call) time.Duration { return 1200 * time.Millisecond } }},
		"a slow webhook and 90 more pods": {12, func(w *world) {
			w.delayDeletionWrites(2 * time.Second)
			w.addShards(90)
		}},
	}, func(w *world, v variant) {
		v.strain(w)
		w.startWithFullNode()
		w.taintAfterCollection()
		w.expectStatefulPodsFirst(v.seconds * time.Second)
	})
}

// This shows that the simulation is no kinder than Kubernetes.
func TestAbandonedDeletionCostsTheReplacement(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.deletionWebhook = func(_ context.Context, pod *corev1.Pod) error {
			if betweenTwoWrites(pod) {
				return apierrors.NewBadRequest("denied")
			}
			return nil
		}
		w.startWithFullNode()
		w.taintAfterCollection()
		w.run(time.Minute)
		if len(w.deletedReplacements) == 0 {
			t.Error("no replacement was deleted, although every deletion stayed half done")
		}
	})
}

func TestUnfinishedDeletionIsRecordedOnce(t *testing.T) {
	t.Parallel()
	type variant struct {
		cause, next string
		prepare     func(*world)
	}
	forEach(t, map[string]variant{
		"a refusal": {"refused (pod default/shop-0", "nodefence check --cluster", func(w *world) { w.refusesEarlyDeletion.Store(true) }},
		"an error":  {"policy.example.com", "admission webhooks", func(w *world) { w.failPodDeletions(errPodWebhookDown) }},
		"no answer": {"no response", "admission webhooks", func(w *world) { w.delayDeletionWrites(time.Hour) }},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", initSettings)
		w.addShop()
		v.prepare(w)
		w.startSettled()
		w.crashUntilTainted()
		paged := w.until(2*time.Minute, w.hasWarning)
		if got := w.undeletedEntries(); paged || len(got) != 1 || !strings.Contains(got[0], v.cause) || !strings.Contains(got[0], v.next) {
			w.t.Errorf("got the entries %q and a page: %t; want one entry with %q and %q, and no page", got, paged, v.cause, v.next)
		}
	})
}

func TestDeletionsEndWithTheirPermission(t *testing.T) {
	t.Parallel()
	type variant struct {
		seconds time.Duration
		want    corev1.TaintEffect
		change  func(*world)
	}
	forEach(t, map[string]variant{
		"the machine reads On": {6, corev1.TaintEffectNoExecute, func(w *world) { w.boot("node-1"); w.hang("node-1") }},
		"a pause":              {0, corev1.TaintEffectNoSchedule, func(w *world) { w.pauseByAnnotation(true) }},
		"a pause that the cache lacks": {2, corev1.TaintEffectNoSchedule, func(w *world) {
			w.api.delayWatches(w.processes[0].name, time.Now().Add(20*time.Second))
			w.pauseByAnnotation(true)
		}},
		"the final safety check cannot read": {5, corev1.TaintEffectNoSchedule, func(w *world) { w.failCalls(w.processes[0].name, "nodes", errTooBusy) }},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", initSettings)
		w.addShop()
		var waiting atomic.Int64
		w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
			waiting.Add(1)
			defer waiting.Add(-1)
			return respondAfter(ctx, 13*time.Second, nil)
		}
		w.startSettled()
		w.crashUntilTainted()
		w.await(2*time.Second, "repeated requests", func() bool { return waiting.Load() > 1 })
		v.change(w)
		w.await(v.seconds*time.Second, "the requests cancelled", func() bool { return waiting.Load() == 0 })
		if w.until(4*time.Second, func() bool { return waiting.Load() > 0 }) {
			w.t.Error("got another request, want none")
		}
		w.awaitEffect(0, v.want)
	})
}

func TestRepeatedDeletionsAreBounded(t *testing.T) {
	t.Parallel()
	type variant struct {
		terminating bool
		wait        time.Duration
		result      error
		want        int64
	}
	forEach(t, map[string]variant{
		"no answer":         {wait: time.Hour, want: 13},
		"an error":          {result: errPodWebhookDown, want: 7},
		"a 429":             {result: apierrors.NewTooManyRequests("slow down", 4), want: 4},
		"a terminating pod": {terminating: true, wait: time.Hour, want: 7},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", initSettings)
		var requests atomic.Int64
		w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
			requests.Add(1)
			return respondAfter(ctx, v.wait, v.result)
		}
		w.startSettled()
		if v.terminating {
			w.addTerminatingShop()
		} else {
			w.addShop()
		}
		w.crashUntilTainted()
		w.run(time.Minute)
		if got := requests.Load(); got < 2 || got > v.want {
			w.t.Errorf("got %d requests, want 2 to %d", got, v.want)
		}
	})
}

// taintTimesOfTenFullNodes fails ten nodes a second apart, and returns how long each took to be tainted. The API server handles one
// request at a time, including those for the leader's Lease, and a webhook answers no deletion.
func taintTimesOfTenFullNodes(t *testing.T, owner string) map[string]time.Duration {
	t.Helper()
	took := map[string]time.Duration{}
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", initSettings)
		w.discardCalls = true
		w.addNodes(24)
		failing := w.nodes[:10]
		for _, node := range failing {
			for i := range 90 {
				w.addApp(node, "web-"+node, fmt.Sprint(i), "ReplicaSet")
			}
			for i := range 10 {
				w.addApp(node, "sql-"+node, fmt.Sprint(i), owner, mountClaim)
			}
		}
		var mu sync.Mutex
		var free time.Time
		w.callLatency = func(call) time.Duration {
			mu.Lock()
			defer mu.Unlock()
			free = time.Now().Add(max(0, time.Until(free)) + 10*time.Millisecond)
			return time.Until(free) + 200*time.Millisecond
		}
		var waiting atomic.Int64
		w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
			defer waiting.Add(-1)
			if n := waiting.Add(1); n > 112 && ctx.Err() == nil {
				w.violate("got %d concurrent deletions, want at most 112", n)
			}
			return respondAfter(ctx, 10*time.Second, errPodWebhookDown)
		}
		leader := w.startSettled()
		begin := time.Now()
		w.interceptResponses(func(c call) error {
			mu.Lock()
			defer mu.Unlock()
			if c.verb == "patch" && took[c.name] == 0 && c.resource == "nodes" && w.tainted(c.name) {
				took[c.name] = time.Since(begin)
			}
			return nil
		})
		for _, node := range failing {
			w.crash(node)
			w.run(time.Second)
		}
		w.run(time.Minute)
		for _, node := range failing {
			if got := w.taintEffect(node); got != corev1.TaintEffectNoExecute {
				t.Errorf("%s has the effect %q, want NoExecute", node, got)
			}
		}
		if leader.ended() || w.holder() != leader.name {
			t.Error("the leader has lost its Lease")
		}
	})
	return took
}

func TestDeletionsOfTenFullNodesDelayNoTaint(t *testing.T) {
	t.Parallel()
	without, with := taintTimesOfTenFullNodes(t, "Job"), taintTimesOfTenFullNodes(t, "StatefulSet")
	if len(with) != 10 || len(without) != 10 {
		t.Fatalf("got the taints %v and %v, want 10 each", with, without)
	}
	// The order of the nodes in the server's queue differs from run to run, so the taints are compared by rank.
	baseline := slices.Sorted(maps.Values(without))
	for i, took := range slices.Sorted(maps.Values(with)) {
		if took > baseline[i]+3*time.Second {
			t.Errorf("taint %d came after %s, but after %s without the deletions", i+1, took, baseline[i])
		}
	}
}
