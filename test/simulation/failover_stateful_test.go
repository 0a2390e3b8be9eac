package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// taintEffect returns the effect of the node's out-of-service taint, or "".
func (w *world) taintEffect(node string) corev1.TaintEffect {
	for _, t := range w.node(node).Spec.Taints {
		if t.Key == kube.OutOfServiceTaint {
			return t.Effect
		}
	}
	return ""
}

func (w *world) awaitEffect(within time.Duration, want corev1.TaintEffect) {
	w.t.Helper()
	w.await(within, "the effect "+string(want), func() bool { return w.taintEffect("node-1") == want })
}

func (w *world) crashUntilTainted() {
	w.t.Helper()
	w.crash("node-1")
	w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
}

func (w *world) startWithFullNode() {
	w.useDefaults("Confirm", initSettings)
	w.fillNode("node-1")
	w.startSettled()
}

func TestStatefulPodsLeaveAFullNodeFirst(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, mode: guideMode, distribution: kubeadmCalico}, func(p *product) {
		p.judged()
		p.fillNode("node-1")
		p.timeFailover("node-1", usualFailover)
		p.await(time.Second, "the stateful pods gone", func() bool { return p.statefulPodsOn("node-1") == 0 })
		p.awaitEffect(2*time.Second, corev1.TaintEffectNoExecute)
		p.await(fullEviction, "all pods gone", func() bool { return p.leftOn("node-1") == 0 })
		p.run(6 * time.Minute)
		if p.pagerRings() || p.taintRenewals.Load() > 0 {
			t.Errorf("got a page or %d renewals of the taint, want neither", p.taintRenewals.Load())
		}
		followed := 0
		for _, workload := range p.newestCase("node-1").Status.Workloads {
			if workload.Name == "sql" || workload.Name == "wiki" {
				followed++
			}
		}
		if followed != 2 {
			t.Errorf("the case follows %d of the 2 stateful workloads", followed)
		}
	})
}

// This is the order that loses replacements: the taint evicts at once, and a name is freed while its eviction is queued.
func TestJudgeFindsADeletedReplacement(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		j := p.newJudge(func(finding) {})
		p.refusesEarlyDeletion.Store(true)
		p.fillNode("node-1")
		p.timeFailover("node-1", usualFailover)
		p.run(2 * time.Second)
		p.remove(podsResource, appsNamespace, "sql-0")
		p.run(time.Minute)
		if !slices.ContainsFunc(j.findings, func(f finding) bool { return f.rule == lostReplacement && strings.Contains(f.text, "sql-0") }) {
			t.Errorf("got the findings %v, want the deleted replacement of sql-0", j.findings)
		}
	})
}

// A queued eviction would delete the replacement of each of these pods.
func TestReusedNamesAreLeftToKubernetesDuringAnEviction(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world) (pod string){
		"an operator's pod without a claim": func(w *world) string {
			w.addApp("node-1", "broker", "0", "StrimziPodSet")
			return "broker-0"
		},
		"a refused pod": func(w *world) string {
			w.refusesEarlyDeletion.Store(true)
			return "sql-0"
		},
	}, func(w *world, prepare func(*world) string) {
		w.startWithFullNode()
		pod := prepare(w)
		w.interceptResponses(func(c call) error {
			if c.verb == "delete" && c.name == pod {
				w.violate("nodefence has deleted %s, want it left to Kubernetes", pod)
			}
			return nil
		})
		w.crashUntilTainted()
		w.await(time.Minute, "all pods gone", func() bool { return w.leftOn("node-1") == 0 })
	})
}

func TestTerminatingStatefulPodsLeaveFirst(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.startWithFullNode()
		w.hang("node-1")
		w.run(7 * time.Minute)
		w.crashUntilTainted()
		w.await(time.Second, "the stateful pods gone", func() bool { return w.statefulPodsOn("node-1") == 0 })
		w.run(time.Minute)
		if left := w.leftOn("node-1"); left > 0 || len(w.deletedReplacements) > 0 {
			t.Errorf("got %d remaining pods and the deleted replacements %v, want none", left, w.deletedReplacements)
		}
	})
}

func (w *world) pauseByAnnotation(paused bool) {
	w.changeNode("node-1", func(n *corev1.Node) {
		delete(n.Annotations, kube.PausedAnnotation)
		if paused {
			n.Annotations[kube.PausedAnnotation] = "jane"
		}
	})
}

func (w *world) failPodDeletions(err error) {
	w.intercept(func(c call) error {
		if c.verb == "delete" && c.resource == "pods" {
			return err
		}
		return nil
	})
}

func (w *world) giveShopAFinalizer() {
	w.changePod("shop-0", func(p *corev1.Pod) { p.Finalizers = []string{"example.com/cleanup"} })
}

func TestEffectFollowsInTime(t *testing.T) {
	t.Parallel()
	type variant struct {
		after   time.Duration
		prepare func(*world)
	}
	const limit = 4500 * time.Millisecond
	forEach(t, map[string]variant{
		"the pod is deleted": {time.Second, func(*world) {}},
		"an earlier policy":  {0, func(w *world) { w.refusesEarlyDeletion.Store(true) }},
		"no permission": {0, func(w *world) {
			w.failPodDeletions(apierrors.NewForbidden(podsResource.GroupResource(), "shop-0", errors.New("RBAC")))
		}},
		"a webhook that is down": {limit, func(w *world) { w.failPodDeletions(errPodWebhookDown) }},
		"a finalizer":            {limit, (*world).giveShopAFinalizer},
		"a webhook that hangs":   {15500 * time.Millisecond, func(w *world) { w.delayDeletionWrites(30 * time.Second) }},
		"a slow API server":      {11 * time.Second, func(w *world) { w.delayPodDeletions(10 * time.Second) }},
		"a slow refusal": {6 * time.Second, func(w *world) {
			w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
				return respondAfter(ctx, 6*time.Second, apierrors.NewBadRequest("denied"))
			}
		}},
		"a webhook that fails after a moment": {limit, func(w *world) {
			w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
				return respondAfter(ctx, 700*time.Millisecond, errPodWebhookDown)
			}
		}},
		"a replacement on the dead node": {limit, func(w *world) {
			var replaced atomic.Bool
			w.deletionWebhook = func(ctx context.Context, _ *corev1.Pod) error {
				if replaced.Swap(true) {
					return respondAfter(ctx, time.Minute, nil)
				}
				w.remove(podsResource, "default", "shop-0")
				w.addShop()
				return nil
			}
		}},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", initSettings)
		w.addShop()
		v.prepare(w)
		var completed atomic.Int64
		w.onResponse = func(c call) error {
			if c.completesTaint() {
				completed.Store(time.Now().UnixNano())
			}
			return nil
		}
		w.startSettled()
		w.crashUntilTainted()
		w.awaitEffect(16*time.Second, corev1.TaintEffectNoExecute)
		taint := w.newestCase("node-1").Status.Taint
		if got := time.Unix(0, completed.Load()).Sub(taint.AppliedAt.Time); (got - v.after).Abs() > 100*time.Millisecond {
			w.t.Errorf("the effect followed after %s, want %s", got, v.after)
		}
	})
}

func TestEarlierPolicyPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, site{followsManual: true, mode: guideMode}, func(p *product) {
		p.refusesEarlyDeletion.Store(true)
		p.checkFault(powerRows[0])
	})
}

func TestPolicyAgainstNoScheduleBlocksNoFailover(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig+initSettings, func(w *world) {
		w.addShop()
		w.intercept(func(c call) error {
			if strings.Contains(string(c.patch), `"effect":"NoSchedule"`) {
				return apierrors.NewInvalid(corev1.SchemeGroupVersion.WithKind("Node").GroupKind(), c.name, nil)
			}
			return nil
		})
		w.startSettled()
		w.crash("node-1")
		w.awaitEffect(usualFailover, corev1.TaintEffectNoExecute)
	})
}

func TestDeferredTaintIsAlwaysCompleted(t *testing.T) {
	t.Parallel()
	stopLeader := func(w *world) {
		if err := w.processes[0].stop(); err != nil {
			w.t.Fatal(err)
		}
	}
	forEach(t, map[string]func(*world){
		"a new leader":     func(w *world) { stopLeader(w); w.start() },
		"an adopting case": func(w *world) { w.deleteCase(w.newestCase("node-1")) },
		"taint.fast is disabled": func(w *world) {
			stopLeader(w)
			w.useDefaults("Confirm", "  taint: {effect: NoSchedule}\n")
			w.start()
		},
		"a reboot without a leader": func(w *world) {
			stopLeader(w)
			w.boot("node-1")
			w.run(time.Minute)
			w.start()
		},
		"a pause": func(w *world) {
			w.pauseByAnnotation(true)
			w.run(6 * time.Minute)
			if got := w.holdMessage("node-1"); !strings.Contains(got, "NoSchedule, because the node is paused") {
				w.t.Errorf("got the hold %q, want it to blame the pause", got)
			}
			w.pauseByAnnotation(false)
		},
	}, func(w *world, interrupt func(*world)) {
		w.useDefaults("Confirm", initSettings)
		w.addShop()
		w.giveShopAFinalizer()
		w.startSettled()
		w.crashUntilTainted()
		w.awaitEffect(0, corev1.TaintEffectNoSchedule)
		interrupt(w)
		w.awaitEffect(7*time.Second, corev1.TaintEffectNoExecute)
		if got := w.newestCase("node-1").Status.Taint.Effect; got == "NoSchedule" || w.taints != 1 {
			w.t.Errorf("got the stored effect %q and %d taints, want NoExecute and 1", got, w.taints)
		}
	})
}

func TestOnlyFastNoExecuteTaintsAreDeferred(t *testing.T) {
	t.Parallel()
	type variant struct {
		settings, owner string
		want            corev1.TaintEffect
	}
	forEach(t, map[string]variant{
		"the defaults":    {"", "StatefulSet", corev1.TaintEffectNoExecute},
		"no stateful pod": {initSettings, "Job", corev1.TaintEffectNoExecute},
		"NoSchedule":      {"  taint: {fast: true, effect: NoSchedule}\n", "StatefulSet", corev1.TaintEffectNoSchedule},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", v.settings)
		w.readyPod("node-1", "shop-0", v.owner, "shop", nil)
		w.changePod("shop-0", mountClaim)
		// An earlier version removes the taint, but not this annotation.
		w.changeNode("node-1", func(n *corev1.Node) { n.Annotations[deferredMark] = metav1.Now().UTC().Format(time.RFC3339) })
		w.intercept(func(c call) error {
			if c.completesTaint() || c.verb == "delete" && c.resource == "pods" {
				w.violate("got %s, want the pods left to Kubernetes", c)
			}
			return nil
		})
		w.startSettled()
		w.crashUntilTainted()
		w.deleteCase(w.newestCase("node-1"))
		w.run(time.Minute)
		w.awaitEffect(0, v.want)
	})
}

// KubeVirt removes a hot-plugged volume's pod itself, after the launcher.
func TestLauncherLeavesBeforeItsHelper(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig+initSettings, func(w *world) {
		w.runVirtualMachine(map[string]any{"runStrategy": "Always"})
		w.changePod(oldLauncher, mountClaim)
		w.changePod("hp-volume-k9k9k", mountClaim)
		w.crashUntilTainted()
		if w.hasPod(oldLauncher) || !w.hasPod("hp-volume-k9k9k") {
			t.Errorf("got the launcher: %t, and its helper: %t; want only the helper", w.hasPod(oldLauncher), w.hasPod("hp-volume-k9k9k"))
		}
		w.run(time.Minute)
		if got := fmt.Sprint(w.newestCase("node-1").Status.Workloads); !strings.Contains(got, "VirtualMachine") {
			t.Errorf("got the workloads %s, want the virtual machine", got)
		}
	})
}

// A kubelet ignores NoSchedule, so a new boot runs the pods that are still bound to its node. The proof says nothing about them.
func TestDeferredTaintAfterAReboot(t *testing.T) {
	t.Parallel()
	type variant struct {
		then func(*world)
		want corev1.TaintEffect
	}
	forEach(t, map[string]variant{
		"it sends heartbeats":      {func(*world) {}, corev1.TaintEffectNoExecute},
		"it loses power":           {func(w *world) { w.crash("node-1"); w.run(70 * time.Second) }, corev1.TaintEffectNoExecute},
		"it is cut off":            {func(w *world) { w.hang("node-1"); w.run(70 * time.Second) }, corev1.TaintEffectNoSchedule},
		"it is cut off, but Ready": {func(w *world) { w.hang("node-1"); w.run(20 * time.Second) }, corev1.TaintEffectNoSchedule},
		"a new leader finds it so": {func(w *world) {
			w.hang("node-1")
			if err := w.processes[0].stop(); err != nil {
				w.t.Fatal(err)
			}
			w.run(20 * time.Second)
			w.start()
		}, corev1.TaintEffectNoSchedule},
	}, func(w *world, v variant) {
		w.useDefaults("Confirm", initSettings)
		w.addShop()
		w.startSettled()
		w.rebootUnderDeferredTaint()
		v.then(w)
		w.pauseByAnnotation(false)
		if v.want == corev1.TaintEffectNoExecute {
			w.await(10*time.Second, "the pod gone", func() bool { return !w.hasPod("shop-0") })
			return
		}
		w.await(7*time.Minute, "a page", w.hasWarning)
		w.awaitEffect(0, v.want)
	})
}

// rebootUnderDeferredTaint pauses node-1 while its taint has the effect NoSchedule, and boots it. It starts its pods again.
func (w *world) rebootUnderDeferredTaint() {
	w.interceptResponses(func(c call) error {
		if strings.Contains(string(c.patch), `"effect":"NoSchedule"`) {
			w.pauseByAnnotation(true)
		}
		return nil
	})
	w.crashUntilTainted()
	w.run(30 * time.Second)
	w.boot("node-1")
	w.run(time.Minute)
}

// Kubernetes fails the pods over when their toleration expires, so they may run twice from then on.
func TestPageOutlastsTheEvictionOfARebootedNode(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{"the page is due first": "", "the eviction is due first": "  untaint: {maxWait: 8m}\n"}, func(w *world, settings string) {
		w.useDefaults("Confirm", initSettings+settings)
		w.fillNode("node-1")
		w.startSettled()
		w.rebootUnderDeferredTaint()
		w.hang("node-1")
		w.run(70 * time.Second)
		w.pauseByAnnotation(false)
		w.await(9*time.Minute, "a page", w.hasWarning)
		ended := w.until(5*time.Minute, func() bool { return !w.hasWarning() })
		if left := w.statefulPodsOn("node-1"); ended || left > 0 {
			w.t.Errorf("got the hold %s and %d remaining pods, want an open page after the eviction", w.heldFor("node-1"), left)
		}
		w.crash("node-1")
		w.await(2*time.Minute, "the page resolved by a new proof", func() bool { return !w.hasWarning() })
	})
}

func TestFailedBootAfterACompleteFailoverPagesNobody(t *testing.T) {
	t.Parallel()
	withConfig(t, "", func(w *world) {
		w.startWithFullNode()
		w.crashUntilTainted()
		w.run(time.Minute)
		w.boot("node-1")
		w.run(5 * time.Second)
		w.hang("node-1")
		if w.until(10*time.Minute, w.hasWarning) {
			t.Errorf("got a page, want none\n%s", w.describe())
		}
		w.expectNoCriticalAlert()
	})
}
