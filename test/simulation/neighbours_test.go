package simulation

import (
	"errors"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	finalizerSetting = "  taint: {finalizer: true}\n"
	// deletionLimit is the longest that the finalizer may delay a deletion.
	deletionLimit = 5 * time.Minute
)

// quickPowerOnConfig powers a hung machine off before its case can page, and on again after the failover.
var quickPowerOnConfig = fenceConfig + "  powerOff: {after: 5s, startWithin: 0s, recover: PowerOn}\n"

func (w *world) awaitDetached(within time.Duration) {
	w.t.Helper()
	w.await(within, "the volume detached", func() bool { return len(w.attachments("node-1")) == 0 })
}

func (w *world) awaitNodeGone(within time.Duration) {
	w.t.Helper()
	w.await(within, "the Node gone", func() bool { return w.node("node-1") == nil })
}

func (w *world) awaitNotReadyNode() {
	w.t.Helper()
	w.await(time.Minute, "NotReady", func() bool { return ready(w.node("node-1")) == corev1.ConditionUnknown })
}

func (w *world) awaitPendingDeletion() {
	w.t.Helper()
	w.await(3*time.Minute, "a deletion that waits for the finalizer", func() bool {
		return w.hasOurFinalizer("node-1") && w.node("node-1").DeletionTimestamp != nil
	})
}

// expectNoWarningsFor fails if node-1 has a warning Event with one of the reasons.
func (w *world) expectNoWarningsFor(reasons ...fencing.Reason) {
	w.t.Helper()
	for _, r := range reasons {
		if n := w.warningsFor(r); n > 0 {
			w.t.Errorf("got %d warnings for %s, want none\n%s", n, r, w.describe())
		}
	}
}

func (w *world) reportedPowerOnFailed() bool {
	return len(w.eventsOf("Node", "node-1", string(fencing.ReasonPowerOnFailed))) > 0
}

func (w *world) warningsFor(r fencing.Reason) (n int) {
	for _, e := range w.eventsOf("Node", "node-1", string(r)) {
		if e.severity == corev1.EventTypeWarning {
			n++
		}
	}
	return n
}

// The proof window begins when the instance is terminated, and so does the deletion of its Node.
func TestTerminatedInstanceFailsOverWithinAMinute(t *testing.T) {
	t.Parallel()
	for _, shuttingDown := range []time.Duration{0, 30 * time.Second, 90 * time.Second} {
		t.Run(shuttingDown.String(), func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{platform: onEC2, size: 6}, func(p *product) {
				p.terminateAfter(shuttingDown)
				if p.tainted("node-1") {
					p.t.Error("got a taint while the instance was shutting down, want none")
				}
				p.awaitDetached(time.Minute)
				p.awaitNodeGone(10 * time.Second)
				p.run(time.Minute)
				for _, a := range p.alertmanager.all() {
					if a.pages() {
						p.t.Errorf("got the page %s, want none", a)
					}
				}
			})
		})
	}
}

func TestFinalizerIsAddedOnlyWhenNeeded(t *testing.T) {
	t.Parallel()
	enabled := baseConfig + finalizerSetting
	crash := func(w *world) { w.crash("node-1") }
	type variant struct {
		config string
		fail   func(*world)
	}
	forEach(t, map[string]variant{
		"by default":      {baseConfig, crash},
		"in Observe mode": {strings.Replace(enabled, "Confirm", "Observe", 1), crash},
		"without volumes": {enabled, func(w *world) { w.deleteAttachments("node-1"); crash(w) }},
		"during a pause": {enabled, func(w *world) {
			w.changeNode("node-1", func(n *corev1.Node) { n.Annotations[kube.PausedAnnotation] = "maintenance" })
			crash(w)
		}},
		"for a late Lease": {enabled, func(w *world) {
			w.hang("node-1")
			w.scheduleIn(30*time.Second, func() { w.kubelets["node-1"].running = true })
		}},
	}, func(w *world, v variant) {
		w.config = v.config
		w.startSettled()
		v.fail(w)
		if w.until(90*time.Second, func() bool { return w.hasOurFinalizer("node-1") }) {
			w.t.Errorf("got the finalizer, want none\n%s", w.describe())
		}
	})
}

func TestFinalizerEndsWithItsReason(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world, *process){
		"the node returns":    func(w *world, _ *process) { w.boot("node-1") },
		"the volume detaches": func(w *world, _ *process) { w.deleteAttachments("node-1") },
		"the setting is off":  func(_ *world, p *process) { p.reload(baseConfig) },
		"the case is corrupt": func(w *world, p *process) {
			_ = p.stop() // The next leader reads the case.
			w.editCase(w.newestCase("node-1").Name, func(o map[string]any) { o["status"].(map[string]any)["state"] = "Future" })
			w.start()
		},
		"no group has the node": func(w *world, _ *process) { w.label("node-1", poolLabel, "other") },
	}, func(w *world, end func(*world, *process)) {
		w.config = baseConfig + finalizerSetting
		p := w.startSettled()
		w.addFinalizer("node-1", karpenterFinalizer)
		w.hang("node-1")
		w.await(time.Minute, "the finalizer", func() bool { return w.hasOurFinalizer("node-1") })
		end(w, p)
		w.await(15*time.Second, "no finalizer", func() bool { return !w.hasOurFinalizer("node-1") })
		if got := w.node("node-1").Finalizers; len(got) != 1 {
			w.t.Errorf("got the finalizers %v, want the other controller's", got)
		}
	})
}

// Without a proof, the finalizer keeps the Node for a manual confirmation, but for 5 minutes at most.
func TestFinalizerDelaysADeletionForFiveMinutesAtMost(t *testing.T) {
	t.Parallel()
	type variant struct {
		skew      time.Duration
		meanwhile func(*replicas)
	}
	forEach(t, map[string]variant{
		"one leader":             {0, func(*replicas) {}},
		"a standby 1 hour ahead": {time.Hour, (*replicas).killLeader},
		"a standby 1 hour late":  {-time.Hour, (*replicas).killLeader},
		"a new process":          {0, func(r *replicas) { r.killLeader(); r.standby.kill(); r.start() }},
		"the case is deleted":    {0, func(r *replicas) { r.deleteCase(r.newestCase("node-1")) }},
		"no case can be stored": {0, func(r *replicas) {
			r.intercept(func(c call) error {
				if c.writes() && c.resource == v1alpha1.FencingCases.Resource {
					return errors.New("denied")
				}
				return nil
			})
		}},
	}, func(w *world, v variant) {
		w.config = baseConfig + finalizerSetting
		r := w.startReplicas(v.skew)
		w.runKubeVirtCloud()
		w.crashWithBMC("node-1")
		w.awaitPendingDeletion()
		deleted := time.Now()
		w.run(2 * time.Minute)
		v.meanwhile(r)
		if w.until(2*time.Minute, func() bool { return w.node("node-1") == nil }) {
			w.t.Fatalf("the Node is gone after %s, want it kept for 4 minutes\n%s", time.Since(deleted), w.describe())
		}
		w.awaitNodeGone(time.Until(deleted.Add(deletionLimit)))
	})
}

func TestRejectedFinalizerDelaysNoTaint(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig+finalizerSetting, func(w *world) {
		w.intercept(func(c call) error {
			if c.changesFinalizers() {
				return apierrors.NewForbidden(nodesResource.GroupResource(), c.name, errors.New("denied by the admission policy"))
			}
			return nil
		})
		w.startSettled()
		w.crash("node-1")
		w.await(52*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		events := w.eventsOf("Node", "node-1", string(fencing.ReasonActionStuck))
		if len(events) == 0 || !strings.Contains(events[0].message, "rbac/finalizer/finalizer.yaml") {
			w.t.Errorf("got the Events %v, want one that names the missing permission", events)
		}
	})
}

// The machine needs a minute to boot, and its kubelet registers only if the old Node is gone by then.
func TestDeletedNodeIsReleasedWhenItsMachineStarts(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world) bool{
		"before the proof": func(*world) bool { return true },
		"after the taint":  func(w *world) bool { return w.tainted("node-1") },
	}, func(w *world, due func(*world) bool) {
		w.config, w.keepPods = baseConfig+finalizerSetting+"  proof: {hold: 1m}\n", true
		w.startSettled()
		w.runKubeVirtCloud()
		w.crash("node-1")
		w.awaitPendingDeletion()
		w.await(time.Minute, "the time to start the machine", func() bool { return due(w) })
		w.machine("node-1").set(func(m *machine) { m.power = fencing.On })
		w.awaitNodeGone(7 * time.Second)
		w.run(time.Minute)
		w.expectNoWarningsFor(fencing.ReasonSplitBrain, fencing.ReasonClosedNodeDeleted)
	})
}

// A user stops a hung machine, and its Node is deleted before the next reading.
func TestReadingFromBeforeADeletionDecidesNothing(t *testing.T) {
	t.Parallel()
	withConfig(t, baseConfig+finalizerSetting, func(w *world) {
		w.startSettled()
		w.hang("node-1")
		w.run(2 * time.Minute)
		w.crash("node-1")
		w.remove(nodesResource, "", "node-1")
		w.awaitDetached(time.Minute)
		w.awaitNodeGone(5 * time.Second)
		w.expectNoWarningsFor(fencing.ReasonSplitBrain, fencing.ReasonClosedNodeDeleted)
	})
}

func TestPendingDeletionOfARunningMachinesNodeIsReported(t *testing.T) {
	t.Parallel()
	type variant struct {
		config  string
		prepare func(*world)
		want    fencing.Reason
	}
	foreign := func(w *world) { w.addFinalizer("node-1", karpenterFinalizer) }
	forEach(t, map[string]variant{
		"our finalizer":          {finalizerSetting, func(*world) {}, fencing.ReasonSplitBrain},
		"an unreachable machine": {finalizerSetting, func(w *world) { w.setReachable("node-1", false) }, fencing.ReasonSplitBrain},
		"another finalizer":      {"", foreign, fencing.ReasonSplitBrain},
		"only stateless pods": {"", func(w *world) {
			foreign(w)
			for _, pod := range w.pods("node-1") {
				w.remove(podsResource, pod.Namespace, pod.Name)
			}
			w.deleteAttachments("node-1")
			w.ownedPod("node-1", "web-1", "ReplicaSet", "web", nil)
		}, fencing.ReasonClosedNodeDeleted},
	}, func(w *world, v variant) {
		w.config = baseConfig + v.config
		v.prepare(w)
		w.startSettled()
		w.hang("node-1")
		w.awaitNotReadyNode()
		w.remove(nodesResource, "", "node-1")
		w.await(15*time.Second, "the alert "+string(v.want), func() bool { return w.warningsFor(v.want) > 0 })
		w.run(10 * time.Second)
		alerts := w.warningsFor(v.want)
		if w.node("node-1") != nil {
			w.removeFinalizer("node-1", karpenterFinalizer)
		}
		w.run(time.Minute)
		if got := w.warningsFor(v.want); got != alerts {
			w.t.Errorf("got %d alerts, want no more than the %d for the deletion timestamp", got, alerts)
		}
	})
}

func TestRetiredNodeIsDeletedOnceDespiteAnotherFinalizer(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addFinalizer("node-1", karpenterFinalizer)
		w.startSettled()
		w.crash("node-1")
		w.awaitDetached(2 * time.Minute)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: "Retire", NodeName: "node-1"})
		w.await(2*time.Minute, "deleted", func() bool { return w.node("node-1").DeletionTimestamp != nil })
		version := w.node("node-1").ResourceVersion
		w.run(2 * time.Minute)
		if w.node("node-1").ResourceVersion != version || w.heldFor("node-1") != "" {
			w.t.Errorf("got another deletion or a hold, want neither\n%s", w.describe())
		}
	})
}

func TestKubeVirtMachineIsPoweredOnAfterItsNodeIsGone(t *testing.T) {
	t.Parallel()
	withConfig(t, quickPowerOnConfig+finalizerSetting, func(w *world) {
		w.intercept(func(c call) error {
			if c.verb == "poweron" && w.node("node-1") != nil {
				w.violate("S5: the machine is powered on while its Node awaits deletion")
			}
			return nil
		})
		w.startSettled()
		w.runKubeVirtCloud()
		w.hang("node-1")
		w.awaitPendingDeletion()
		w.rejoins = true
		w.awaitDetached(time.Minute)
		w.await(15*time.Second, "a new Node", func() bool { n := w.node("node-1"); return n != nil && n.DeletionTimestamp == nil })
		w.run(time.Minute)
		w.expectNoWarningsFor(fencing.ReasonSplitBrain, fencing.ReasonClosedNodeDeleted)
		if w.reportedPowerOnFailed() {
			w.t.Error("got PowerOnFailed, want no such alert")
		}
	})
}

func TestPowerOnThatADeletionPreventsIsReported(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*world){
		"no volume keeps the Node": func(w *world) { w.deleteAttachments("node-1") },
		"the command fails": func(w *world) {
			w.intercept(func(c call) error {
				if c.verb == "poweron" {
					return errors.New("no capacity")
				}
				return nil
			})
		},
	}, func(w *world, prepare func(*world)) {
		w.config = quickPowerOnConfig + finalizerSetting
		prepare(w)
		w.startSettled()
		w.runKubeVirtCloud()
		w.hang("node-1")
		w.awaitNodeGone(3 * time.Minute)
		w.await(5*time.Second, "an alert", w.reportedPowerOnFailed)
	})
}

func TestMachineStaysOffWhileAnotherFinalizerKeepsItsNode(t *testing.T) {
	t.Parallel()
	withConfig(t, quickPowerOnConfig+finalizerSetting, func(w *world) {
		w.addFinalizer("node-1", karpenterFinalizer)
		w.startSettled()
		w.runKubeVirtCloud()
		w.hang("node-1")
		w.awaitDetached(3 * time.Minute)
		w.run(5 * time.Second)
		if w.hasOurFinalizer("node-1") {
			w.t.Error("got the finalizer after the volume has detached, want none")
		}
		w.run(2 * time.Minute)
		if w.machine("node-1").timesPoweredOn() > 0 || w.heldFor("node-1") != "" {
			w.t.Errorf("got a power-on or a hold, want neither\n%s", w.describe())
		}
	})
}

func TestKarpenterDoesNotDelayTheFailoverOfAStoppedInstance(t *testing.T) {
	t.Parallel()
	type variant struct {
		config string
		fail   func(*world, string)
		// within counts from the stop.
		within time.Duration
	}
	forEach(t, map[string]variant{
		"nodefence stops it": {quickPowerOnConfig + finalizerSetting, (*world).hang, 25 * time.Second},
		"a user stops it":    {baseConfig + "  proof: {watch: 10s}\n  taint: {fast: true, finalizer: true}\n", (*world).crash, 48 * time.Second},
	}, func(w *world, v variant) {
		w.config = v.config
		stopped := func(node string) bool { return w.machine(node).state() == fencing.Off }
		w.runKarpenter(stopped, func(string) {})
		w.startSettled()
		v.fail(w, "node-1")
		w.await(3*time.Minute, "stopped", func() bool { return stopped("node-1") })
		w.awaitDetached(v.within)
		w.awaitNodeGone(10 * time.Second)
		w.run(time.Minute)
		w.expectNoWarningsFor(fencing.ReasonClaimed, fencing.ReasonSplitBrain, fencing.ReasonClosedNodeDeleted)
		if w.machine("node-1").timesPoweredOn() > 0 || w.reportedPowerOnFailed() {
			w.t.Error("got a power-on of a claimed machine or an alert about one, want neither")
		}
	})
}

func TestAnnouncedDeletionPermitsOnlyTheFailoverOfAProvedMachine(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{
		"Karpenter": "karpenter.sh/disrupted", "Karpenter before v1": "karpenter.sh/disruption", "cluster autoscaler": "ToBeDeletedByClusterAutoscaler",
	}, func(w *world, key string) {
		w.config = quickPowerOnConfig
		w.taintNode("node-1", key)
		w.startSettled()
		w.hang("node-1")
		w.run(2 * time.Minute)
		w.setReachable("node-1", false)
		w.run(90 * time.Second)
		w.confirmFirstNode()
		w.run(20 * time.Second)
		w.expectNotPoweredOff("node-1")
		if w.tainted("node-1") || w.heldFor("node-1") != string(fencing.ReasonClaimed) {
			w.t.Fatalf("want no taint and the hold ClaimedByAnother without a proof\n%s", w.describe())
		}
		w.taintNode("node-2", key)
		w.crash("node-2")
		w.await(52*time.Second, "tainted", func() bool { return w.tainted("node-2") })
	})
}

func TestMachineIsPoweredOnWhoeverTaintsItsNodeOnAzure(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]time.Duration{"Azure taints at once": time.Second, "Azure taints during the proof": 7 * time.Second, "nodefence taints": 10 * time.Minute},
		func(w *world, cachedFor time.Duration) {
			w.config = quickPowerOnConfig
			w.startSettled()
			w.runAzureCloud(cachedFor)
			w.hang("node-1")
			w.await(2*time.Minute, "powered on", func() bool { return w.machine("node-1").timesPoweredOn() > 0 })
			w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
			w.expectNoWarningsFor(fencing.ReasonForeignTaint, fencing.ReasonSplitBrain, fencing.ReasonTaintRemoved)
			if ours := w.taints > 0; ours != (cachedFor > time.Minute) || w.untaints > 0 {
				w.t.Errorf("got %d taints and %d removals by nodefence\n%s", w.taints, w.untaints, w.describe())
			}
		})
}

// nodefence follows someone else's taint only for the power-on. It removes nothing, and reports a taint that stays.
func TestForeignTaintAfterAPowerOffIsNeverRemoved(t *testing.T) {
	t.Parallel()
	withConfig(t, quickPowerOnConfig+"  taint: {fast: true}\n", func(w *world) {
		w.keepPods = true
		w.startSettled()
		w.hang("node-1")
		w.await(2*time.Minute, "powered off", func() bool { return w.machine("node-1").state() == fencing.Off })
		w.taintNode("node-1", kube.OutOfServiceTaint)
		w.terminate("node-1")
		w.run(time.Minute)
		if w.machine("node-1").timesPoweredOn() > 0 || !w.hasPod("db-node-1") {
			w.t.Fatalf("got a power-on or a forced deletion, want neither while the pod remains\n%s", w.describe())
		}
		w.keepPods = false
		w.await(time.Minute, "powered on", func() bool { return w.machine("node-1").timesPoweredOn() > 0 })
		w.run(4 * time.Minute)
		w.expectNoWarningsFor(fencing.ReasonForeignTaint)
		w.await(2*time.Minute, "held", func() bool { return w.heldFor("node-1") == string(fencing.ReasonForeignTaint) })
		if !hasTaint(w.node("node-1"), kube.OutOfServiceTaint) {
			w.t.Error("the foreign taint is gone, want it untouched")
		}
	})
}
