package simulation

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/leader/health"
	"github.com/nodefence/nodefence/fencing"
)

// These tests cover what the condition Fenceable and the metrics say about a healthy node whose failover would be held.

const leavesCordonedAlone = "  leaveAlone: {cordoned: true}\n"

// holdShowsWithin covers a tick of the periodic check, and the write.
const holdShowsWithin = 10 * time.Second

// startReportingChecks starts a leader that says which results are current, and waits until it has checked every machine.
func (w *world) startReportingChecks(groupSettings string) *process {
	w.discardCalls, w.receiver, w.config = true, newReceiver(), surveying("15m")+groupSettings
	w.election.Running = func() health.Running { return health.Running{Version: "test"} }
	p := w.start()
	w.run(3 * time.Minute)
	return p
}

func (w *world) fenceableCondition(node string) metav1.Condition {
	return w.fencingMachine(node).Status.Conditions[0]
}

// expectMachineCounts checks the metrics of the fenceable and the held nodes, and that Prometheus has nothing to alert on.
func (p *process) expectMachineCounts(fenceable, held int, reason fencing.Reason) {
	p.w.t.Helper()
	got := fmt.Sprint(p.metric("nodefence_fenceable_machines"), p.metric("nodefence_held_machines", "reason", string(reason)), p.metric("nodefence_unfenceable_machines"))
	if want := fmt.Sprint(fenceable, held, 0); got != want {
		p.w.t.Errorf("got %s machines that are fenceable, held for %s and unfenceable, want %s", got, reason, want)
	}
}

// noticesAboutNodes counts the notifications that have announced a problem of a node.
func (w *world) noticesAboutNodes() (count int) {
	w.receiver.mu.Lock()
	defer w.receiver.mu.Unlock()
	for _, n := range w.receiver.notices {
		if n.Node != "" && !n.Over && !n.Quiet {
			count++
		}
	}
	return count
}

// distrustAfterFalseOff lets a false Off taint node-1, whose kubelet then resumes. Its BMC still reads Off.
func (w *world) distrustAfterFalseOff() {
	w.taintExcused = func(string) bool { return true }
	w.hang("node-1")
	w.reportFalseOff(0, "node-1")
	w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	w.run(20 * time.Second)
	w.kubelets["node-1"].running = true
	w.await(time.Minute, "distrusted", func() bool { return w.state("node-1") == "Distrusted" })
}

// restartDistrusted restarts node-1, so that nodefence removes its taint. Nobody runs trust.
func (w *world) restartDistrusted() {
	w.hang("node-1")
	w.run(70 * time.Second)
	w.boot("node-1")
	w.await(5*time.Minute, "untainted", func() bool { return !w.tainted("node-1") })
}

func (w *world) endFalseOff() {
	w.machine("node-1").set(func(m *machine) { m.reportedUntil = time.Now() })
}

// The condition is true exactly if a power loss then leads to a prompt failover.
func TestFenceablePredictsTheFailover(t *testing.T) {
	t.Parallel()
	type state struct {
		settings string
		enter    func(*world)
		want     string
	}
	cordon := func(w *world) { w.cordon("node-1", true) }
	taint := func(key string) func(*world) { return func(w *world) { w.taintNode("node-1", key) } }
	forEach(t, map[string]state{
		"a cordon":                    {"", cordon, "True Ready"},
		"a cordon that is left alone": {leavesCordonedAlone, cordon, "Unknown Cordoned"},
		"a fencer's taint":            {"", taint("medik8s.io/remediation"), "Unknown ClaimedByAnother"},
		"a maintenance condition":     {"", lastingClaims["maintenance"], "Unknown ClaimedByAnother"},
		"a watched Lease":             {"", lastingClaims["Lease"], "Unknown ClaimedByAnother"},
		"an ignored claim":            {"  leaveAlone: {ignoreClaims: [medik8s-maintenance]}\n", taint("medik8s.io/drain"), "True Ready"},
		"an announced deletion":       {"", taint("ToBeDeletedByClusterAutoscaler"), "True Ready"},
		"distrust": {watchConfig, func(w *world) {
			w.distrustAfterFalseOff()
			w.endFalseOff()
			w.restartDistrusted()
		}, "Unknown Contradiction"},
	}, func(w *world, s state) {
		w.startReportingChecks(s.settings)
		s.enter(w)
		w.expectCurrentResult("node-1", "the change", 2*time.Minute, s.want)
		w.run(20 * time.Minute)
		c := w.fenceableCondition("node-1")
		if w.fenceable("node-1") != s.want || strings.Contains(c.Message, "ignoreClaims") || strings.Contains(c.Message, "to false") {
			w.t.Errorf("got %+v after a periodic check, want %s and no advice to disable a guard", c, s.want)
		}
		w.crash("node-1")
		if failsOver := w.until(4*time.Minute, func() bool { return w.tainted("node-1") }); failsOver != (s.want == "True Ready") {
			w.t.Errorf("got a failover within 4 minutes: %t, although the condition was %s\n%s", failsOver, s.want, w.describe())
		}
	})
}

// A drain that cannot finish, as when a PodDisruptionBudget blocks it, leaves the pods on cordoned nodes.
func TestHoldRaisesNoAlertAndKeepsItsTime(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.startReportingChecks(leavesCordonedAlone)
		w.cordon("node-1", true)
		w.taintNode("node-2", "medik8s.io/remediation")
		w.awaitFenceable(holdShowsWithin, "node-1", "Unknown Cordoned")
		since := w.fenceableCondition("node-1").LastTransitionTime
		if time.Since(since.Time) > holdShowsWithin {
			t.Errorf("got the hold since %s, want its beginning", since)
		}
		w.run(20 * time.Minute)
		w.taintNode("node-1", "medik8s.io/drain")
		leader = w.replaceLeader(leader)
		w.run(holdShowsWithin)
		leader.expectMachineCounts(1, 2, fencing.ReasonClaimed)
		w.run(20 * time.Minute)
		if got := w.fenceableCondition("node-1").LastTransitionTime; !got.Equal(&since) {
			t.Errorf("got the hold since %s after a claim and a change of leader, want %s", got, since)
		}
		if got := w.fenceable("node-2"); got != "Unknown ClaimedByAnother" || w.noticesAboutNodes() > 0 {
			t.Errorf("got %q and %d notifications after 40 minutes, want a hold and none", got, w.noticesAboutNodes())
		}
		w.changeNode("node-1", func(n *corev1.Node) { n.Spec.Taints, n.Spec.Unschedulable = nil, false })
		w.awaitFenceable(holdShowsWithin, "node-1", "True Ready")
	})
}

func TestDrainedNodeIsFenceable(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.startReportingChecks(leavesCordonedAlone)
		w.taintNode("node-1", "medik8s.io/drain")
		w.awaitFenceable(holdShowsWithin, "node-1", "Unknown ClaimedByAnother")
		w.drain("node-1")
		w.expectCurrentResult("node-1", "the drain", 2*time.Minute, "True Ready")
		if w.until(90*time.Minute, func() bool { return w.fenceable("node-1") != "True Ready" }) {
			t.Errorf("got %q for a drained node, want it to stay fenceable", w.fenceable("node-1"))
		}
		leader.expectMachineCounts(3, 0, fencing.ReasonClaimed)
	})
}

// A login for each cordon could lock an account whose password is wrong.
func TestHoldsOfManyNodesCauseNoReading(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.addNodes(30)
		leader := w.startReportingChecks(leavesCordonedAlone)
		readings := func() (sum int) {
			for _, node := range w.nodes {
				w.machine(node).set(func(m *machine) { sum += m.readings })
			}
			return sum
		}
		before := readings()
		for _, want := range []string{"Unknown Cordoned", "True Ready", "Unknown Cordoned"} {
			for _, node := range w.nodes {
				w.cordon(node, want != "True Ready")
			}
			for _, node := range w.nodes {
				w.awaitFenceable(2*holdShowsWithin, node, want)
			}
		}
		leader.expectMachineCounts(0, len(w.nodes), fencing.ReasonCordoned)
		if got := readings() - before; got != 0 {
			t.Errorf("got %d readings, want none", got)
		}
	})
}

func TestHeldNodeKeepsItsWarning(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		expires := time.Now().Add(7 * 24 * time.Hour)
		w.machine("node-1").set(func(m *machine) { m.access.TrustedUntil = expires })
		leader := w.startReportingChecks(leavesCordonedAlone)
		warning, notices := w.fenceableCondition("node-1"), w.noticesAboutNodes()
		w.cordon("node-1", true)
		w.awaitFenceable(holdShowsWithin, "node-1", "Unknown Cordoned")
		expectWarning := func(when string) {
			message := w.fenceableCondition("node-1").Message
			if !strings.Contains(message, expires.UTC().Format(time.RFC3339)) || leader.metric("nodefence_machine_warnings", "reason", "CertificateExpires") != 1 {
				t.Errorf("%s: got the message %q, want the expiry in it and in the metrics", when, message)
			}
		}
		w.run(20 * time.Minute)
		expectWarning("after a periodic check")
		if got := w.noticesAboutNodes(); got != notices {
			t.Errorf("got %d notifications, want only the earlier %d", got, notices)
		}
		w.machine("node-1").set(func(m *machine) { m.latency = 4 * time.Second }) // The metric must come from the stored result.
		leader = w.replaceLeader(leader)
		w.run(time.Second)
		expectWarning("under a new leader")
		w.machine("node-1").set(func(m *machine) { m.latency = 0 })
		w.run(3 * time.Minute)
		w.cordon("node-1", false)
		w.awaitFenceable(holdShowsWithin, "node-1", "True CertificateExpires")
		if got := w.fenceableCondition("node-1").Message; got != warning.Message {
			t.Errorf("got the message %q after the hold, want %q", got, warning.Message)
		}
	})
}

func TestHoldHidesNoFailedCheck(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.startReportingChecks(leavesCordonedAlone)
		w.cordon("node-1", true)
		w.failReadings("node-1", fencing.Unreachable)
		w.awaitFenceable(25*time.Minute, "node-1", "False Unreachable")
		w.cordon("node-1", false)
		w.run(holdShowsWithin)
		w.cordon("node-1", true)
		w.run(holdShowsWithin)
		if w.fenceable("node-1") != "False Unreachable" || leader.metric("nodefence_unfenceable_machines") != 1 || leader.metric("nodefence_held_machines") != 0 {
			t.Errorf("got %q, want the failed check alone in the condition and the metrics", w.fenceable("node-1"))
		}
	})
}

func TestDistrustedNodeIsHeldUntilItIsTrusted(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]string{"the BMC is repaired": "True Ready", "the BMC still reads Off": "False OffWhileReady"}, func(w *world, afterTrust string) {
		leader := w.startReportingChecks(watchConfig)
		w.distrustAfterFalseOff()
		w.awaitFenceable(time.Minute, "node-1", "Unknown Contradiction") // It is still tainted, so its machine is not checked.
		if afterTrust == "True Ready" {
			w.endFalseOff()
		}
		w.restartDistrusted()
		leader = w.replaceLeader(leader)
		if w.until(20*time.Minute, func() bool { return w.fenceable("node-1") != "Unknown Contradiction" }) {
			w.t.Errorf("got %q for a distrusted node, want Unknown Contradiction", w.fenceable("node-1"))
		}
		leader.expectMachineCounts(2, 1, fencing.ReasonContradiction)
		if got := w.noticesFor(fencing.ReasonOffWhileReady); len(got) > 0 {
			w.t.Errorf("got %d notifications about the machine, want only the case's", len(got))
		}
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "Trust"})
		w.expectCurrentResult("node-1", "trust", 4*time.Minute, afterTrust)
	})
}

// The checks store no Off while the node is distrusted, so the success before it must not return.
func TestTrustRestoresNoEarlierResult(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startReportingChecks(watchConfig)
		w.distrustAfterFalseOff()
		w.endFalseOff()
		w.restartDistrusted()
		w.expectCurrentResult("node-1", "the restart", 3*time.Minute, "Unknown Contradiction")
		w.reportFalseOff(0, "node-1")
		w.run(20 * time.Minute)
		w.answerTo(v1alpha1.FencingRequestSpec{Action: "Trust"})
		w.expectCurrentResult("node-1", "trust", 4*time.Minute, "False OffWhileReady")
	})
}

// A pause is no fault, so the Prometheus rules must have nothing to alert on. It leaves the condition alone.
func TestPausedNodesCountAsHeld(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		leader := w.startReportingChecks(leavesCordonedAlone)
		w.createRequest(v1alpha1.FencingRequestSpec{Action: v1alpha1.Pause, Until: &metav1.Time{Time: time.Now().Add(time.Hour)}})
		w.run(holdShowsWithin)
		leader.expectMachineCounts(0, 3, fencing.ReasonPaused)
		w.cordon("node-2", true)
		w.failReadings("node-3", fencing.Unreachable)
		w.run(30 * time.Minute)
		leader.expectMachineCounts(0, 3, fencing.ReasonPaused)
		for node, want := range map[string]string{"node-1": "True Ready", "node-2": "Unknown Cordoned", "node-3": "False Unreachable"} {
			w.awaitFenceable(time.Second, node, want)
		}
		w.cordon("node-2", false)
		w.failReadings("node-3", fencing.NoFailure)
		w.run(time.Hour)
		leader.expectMachineCounts(3, 0, fencing.ReasonPaused)
	})
}

func TestLeasesThatAreNotWatchedFailNoCheck(t *testing.T) {
	t.Parallel()
	unreadable := func(c call) error {
		if medik8sLeases(c) {
			return apierrors.NewForbidden(leasesResource.GroupResource(), c.name, errors.New("no role"))
		}
		return nil
	}
	type access struct {
		permissions func(call) error
		want        string
	}
	forEach(t, map[string]access{"only get": {mayOnlyGet, "True Ready"}, "unreadable": {unreadable, "Unknown ClaimedByAnother"}}, func(w *world, a access) {
		w.intercept(a.permissions)
		w.claimLease("node-1", 3*time.Hour)
		w.startReportingChecks("")
		w.run(90 * time.Minute)
		if w.fenceable("node-1") != a.want || w.noticesAboutNodes() > 0 {
			w.t.Errorf("got %q and %d notifications, want %q and none", w.fenceable("node-1"), w.noticesAboutNodes(), a.want)
		}
	})
}

func TestHoldThatIsNotStoredIsNotCurrent(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.startReportingChecks(leavesCordonedAlone)
		w.intercept(func(c call) error {
			if c.resource == v1alpha1.FencingMachines.Resource && c.verb == "update" {
				return apierrors.NewInternalError(errors.New("etcd is full"))
			}
			return nil
		})
		w.cordon("node-1", true)
		since := time.Now()
		if w.until(5*time.Minute, func() bool { return w.isCurrent("node-1", since) }) {
			t.Errorf("the leader calls the result %q current, although the node's failover would be held", w.fenceable("node-1"))
		}
		w.intercept(nil)
		w.expectCurrentResult("node-1", "the repair of etcd", 2*time.Minute, "Unknown Cordoned")
	})
}
