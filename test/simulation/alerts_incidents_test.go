package simulation

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/providers"
)

func ringingOn(l *alertLog) []receivedAlert {
	return slices.DeleteFunc(l.all(), func(a receivedAlert) bool { return !a.pages() || !a.firing() })
}

func awaitIncident(p *product, within time.Duration, reason string) receivedAlert {
	p.t.Helper()
	has := func(a receivedAlert) bool { return a.Labels["reason"] == reason }
	p.await(within, "a page for "+reason, func() bool { return slices.ContainsFunc(ringingOn(p.pager), has) })
	open := ringingOn(p.pager)
	return open[slices.IndexFunc(open, has)]
}

// confirmTooLate confirms that a machine is off after its node has failed over, which nodefence refuses.
func confirmTooLate(p *product) {
	p.timeFailover("node-1", 2*time.Minute)
	p.run(2 * time.Minute)
	p.confirmFirstNode()
}

func TestLateConfirmationLeavesNoPageOpen(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		confirmTooLate(p)
		p.run(20 * time.Minute)
		if open := ringingOn(p.pager); len(open) > 0 {
			t.Errorf("got the open pages %v 20 minutes after the refusal, want none: the worker has failed over", open)
		}
	})
}

// A pager rings for a new incident, but not for an event that joins an open one.
func TestQuorumAtRiskRingsAfterALateConfirmation(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		confirmTooLate(p)
		page := awaitIncident(p, 32*time.Minute, "QuorumAtRisk")
		for _, a := range ringingOn(p.pager) {
			if a.incident == page.incident && a.firedAt.Before(page.firedAt) {
				t.Errorf("QuorumAtRisk joined the incident that %s had opened %s earlier, want it to ring", a, page.firedAt.Sub(a.firedAt))
			}
		}
	})
}

// The page advises a pause if the work is planned.
func TestPauseEndsThePageAboutABrokenMember(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(3), func(p *product) {
		p.drainVictim(detached)
		p.kubelets["node-1"].notReady = true
		awaitIncident(p, 35*time.Minute, "QuorumAtRisk")
		p.pauseVictim(4 * time.Hour)
		p.run(10 * time.Minute)
		if open := ringingOn(p.pager); len(open) > 0 {
			t.Errorf("got %v on the pager and %v in Alertmanager 10 minutes into the pause, want neither", open, ringingOn(p.alertmanager))
		}
	})
}

// This guards against resolving an incident because a request was refused, or while the workloads are still down.
func TestRefusalKeepsThePageAboutAnOutage(t *testing.T) {
	t.Parallel()
	s := manualsSite(4)
	s.mode = confirmMode
	withProduct(t, s, func(p *product) {
		p.hangKernel()
		page := awaitIncident(p, 3*time.Minute, "PoweredOn")
		p.confirmFirstNode()
		same := func(a receivedAlert) bool { return a.firedAt.Equal(page.firedAt) }
		if p.until(20*time.Minute, func() bool { return !slices.ContainsFunc(ringingOn(p.pager), same) }) {
			t.Error("the page about the hung node ended, want it open")
		}
	})
}

// This guards against paging for every step of a case.
func TestCleanRecoveryPagesNobody(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		p.timeFailover("node-1", 2*time.Minute)
		p.run(time.Minute)
		p.repair("node-1")
		p.wantPagesAfter(10 * time.Minute)
		if slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
			t.Errorf("got %v in Alertmanager, want no warning", p.alertmanager.all())
		}
	})
}

// confirmAfterFailover sends a confirmation that nodefence must refuse, once the target has been tainted.
func (p *product) confirmAfterFailover() {
	node := p.target()
	p.repeat(20*time.Second, func() bool {
		off := !p.servers[node].running()
		due := off && p.outOfService(node) && p.leftOn(node) == 0 && p.apiState() == apiUp
		if due {
			p.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: node})
		}
		return off && !due
	})
}

func (p *product) failWithStuckCleanup() {
	p.keepPods = true
	p.losePower()
	p.await(3*time.Minute, "the taint", func() bool { return p.outOfService(p.target()) })
}

func (p *product) returnWithStuckCleanup() {
	p.repair(p.target())
	p.await(15*time.Minute, "the taint removed", func() bool { return !p.outOfService(p.target()) })
	p.run(time.Second) // The taint may have gone just after the judge's step. It must see that the pods were still kept then.
	p.keepPods = false
}

// withAndWithoutTakeover runs a scenario twice. In one run, takeOver replaces the leader.
func withAndWithoutTakeover(t *testing.T, s site, scenario func(p *product, takeOver func())) {
	t.Run("one leader", func(t *testing.T) { withProduct(t, s, func(p *product) { scenario(p, func() {}) }) })
	t.Run("new leader", func(t *testing.T) { withProduct(t, s, func(p *product) { scenario(p, p.stopLeaderAndWait) }) })
}

func TestIncidentFollowsAProblemThatReturns(t *testing.T) {
	t.Parallel()
	withAndWithoutTakeover(t, manualsSite(5), func(p *product, takeOver func()) {
		schedule := func() {
			p.readyPod("node-1", "operator", "ReplicaSet", "operator", nil)
			p.changePod("operator", func(pod *corev1.Pod) { pod.Spec.Tolerations = []corev1.Toleration{everyNoExecute} })
		}
		schedule()
		p.timeFailover("node-1", time.Minute)
		for range 2 {
			awaitIncident(p, time.Minute, "VolumeKept")
			p.remove(podsResource, "default", "operator")
			p.awaitQuietPager(30 * time.Second)
			schedule()
			p.run(time.Second)
			takeOver()
		}
		p.wantPagesAfter(10*time.Minute, "VolumeKept", "VolumeKept", "VolumeKept")
	})
}

// wantOneOff requires that a channel has had one page for the reason, which was resolved after about 5 minutes.
func (p *product) wantOneOff(l *alertLog, reason string) {
	p.t.Helper()
	got := slices.DeleteFunc(l.all(), func(a receivedAlert) bool { return a.Labels["reason"] != reason })
	if len(got) != 1 || !got[0].pages() || !got[0].resolved || (got[0].EndsAt.Sub(got[0].firedAt)-oneOffFor).Abs() > time.Minute {
		p.t.Errorf("got:\n%swant one page for %s that is resolved after %s", l, reason, oneOffFor)
	}
}

func TestOverdueUntaintOutlastsItsCase(t *testing.T) {
	t.Parallel()
	withAndWithoutTakeover(t, manualsSite(4), func(p *product, takeOver func()) {
		p.failWithStuckCleanup()
		p.returnWithStuckCleanup()
		takeOver()
		takeOver()
		p.run(7 * time.Minute)
		p.wantOneOff(p.pager, "UntaintOverdue")
		p.wantOneOff(p.alertmanager, "UntaintOverdue")
	})
}

func TestOverdueUntaintOutlastsAnOutageOfTheChannels(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(4), func(p *product) {
		p.failWithStuckCleanup()
		p.dropPages(true)
		p.returnWithStuckCleanup()
		p.run(7 * time.Minute)
		p.dropPages(false)
		p.run(8 * time.Minute)
		for _, l := range []*alertLog{p.pager, p.alertmanager} {
			if !slices.ContainsFunc(l.all(), func(a receivedAlert) bool { return a.Labels["reason"] == "UntaintOverdue" && a.resolved }) {
				t.Errorf("got:\n%swant UntaintOverdue delivered and resolved", l)
			}
		}
	})
}

func TestDeletionOfARunningNodeOutlastsItsCase(t *testing.T) {
	t.Parallel()
	s := manualsSite(4)
	s.mode = confirmMode
	withAndWithoutTakeover(t, s, func(p *product, takeOver func()) {
		p.makeStateless("node-1")
		p.judged()
		p.hangKernel()
		p.run(2 * time.Minute)
		p.deleteNodeObject("node-1")
		takeOver()
		p.run(7 * time.Minute)
		p.wantOneOff(p.pager, "NodeDeleted")
		p.wantOneOff(p.alertmanager, "NodeDeleted")
		p.awaitQuietPager(time.Second)
	})
}

func TestRelapsePagesForFiveMinutes(t *testing.T) {
	t.Parallel()
	withAndWithoutTakeover(t, manualsSite(4), func(p *product, takeOver func()) {
		p.failWithStuckCleanup()
		p.repair("node-1")
		p.await(5*time.Minute, "Ready", func() bool { return ready(p.node("node-1")) == corev1.ConditionTrue })
		p.losePower()
		awaitIncident(p, 3*time.Minute, "Relapsed")
		p.keepPods = false
		takeOver()
		p.run(7 * time.Minute)
		p.wantOneOff(p.pager, "Relapsed")
	})
}

// KubeVirt's cloud controller manager deletes the Node of a stopped machine, which nodefence then cannot start.
func TestMachineLeftOffAfterItsNodesDeletionIsAWarning(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config, w.receiver = quickPowerOnConfig+finalizerSetting+channels, newReceiver()
		w.deleteAttachments("node-1")
		w.startSettled()
		w.runKubeVirtCloud()
		w.hang("node-1")
		w.awaitNodeGone(3 * time.Minute)
		w.await(5*time.Second, "the Event PowerOnFailed", w.reportedPowerOnFailed)
		if !w.until(time.Minute, func() bool { active, _ := w.receiver.alerts("severity:warning"); return active > 0 }) {
			t.Error("Alertmanager got no warning about the machine that stays off, want one")
		}
		w.replaceLeader(w.processes[0])
		w.run(time.Minute)
		w.expectAlerts("reason:PowerOnFailed", 1)
		w.run(oneOffFor)
		w.expectAlerts("reason:PowerOnFailed", 0)
	})
}

func TestDeletionDuringAPowerOffPagesForItsResult(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]error{"accepted": nil, "failed": errDropped}, func(w *world, result error) {
		w.config, w.receiver = quickPowerOnConfig+finalizerSetting+channels, newReceiver()
		w.makeStateless("node-1")
		w.machine("node-1").set(func(m *machine) {
			m.latency = 3 * time.Second
			if result != nil {
				m.powerOffErr = func(providers.Machine) error { return result }
			}
		})
		w.startSettled()
		w.hang("node-1")
		w.await(5*time.Minute, "a power-off", func() bool { return w.state("node-1") == "PoweringOff" })
		w.run(time.Second)
		w.remove(nodesResource, "", "node-1")
		w.run(time.Minute)
		w.expectAlerts("severity:warning", 1)
		if result == nil {
			w.expectAlerts("reason:PowerOnFailed", 1)
		} else {
			w.expectAlerts("reason:NodeDeleted", 1)
		}
	})
}

// An informer removes a Node from its cache before it calls the event handler, so a reconcile can see the deletion first.
func TestDeletionThatAReconcileSeesFirstPagesForTheMachineLeftOff(t *testing.T) {
	t.Parallel()
	workloads := map[string]func(*world, string){"stateless": (*world).makeStateless, "stateful without a volume": (*world).deleteAttachments}
	forEach(t, workloads, func(w *world, prepare func(*world, string)) {
		w.config, w.receiver = quickPowerOnConfig+finalizerSetting+channels, newReceiver()
		prepare(w, "node-1")
		w.startSettled()
		w.hang("node-1")
		w.await(5*time.Minute, "a power-off", func() bool { return w.state("node-1") == "PoweringOff" })
		w.run(time.Second)
		w.stallNodeHandler(10 * time.Second)
		w.remove(nodesResource, "", "node-1")
		w.run(time.Minute)
		w.expectAlerts("reason:PowerOnFailed", 1)
		w.expectAlerts("severity:warning", 1)
		w.expectAlerts("severity:critical", 0)
	})
}

// A hold returns the case to Suspected, but the machine stays off. The deletion itself causes one if the watch of the Leases is
// ahead of the watch of the Nodes.
func TestDeletionAfterAHeldPowerOffPagesForTheMachineLeftOff(t *testing.T) {
	t.Parallel()
	type variant struct {
		hold      func(*world)
		heldFor   time.Duration
		wantPages []string
	}
	loseLease := func(w *world) { w.remove(leasesResource, corev1.NamespaceNodeLease, "node-1") }
	pause := func(w *world) { w.pauseByAnnotation(true) }
	stayOn := func(w *world) {
		w.machine("node-1").set(func(m *machine) { m.ignoresCommands = true })
		loseLease(w)
	}
	leftOff := []string{"PowerOnFailed"}
	forEach(t, map[string]variant{
		"no Lease, before a reading": {loseLease, 0, leftOff},
		"no Lease, during the proof": {loseLease, 5 * time.Second, leftOff},
		"no Lease, after the proof":  {loseLease, time.Minute, leftOff},
		"paused, before a reading":   {pause, 0, leftOff},
		"paused, after the proof":    {pause, time.Minute, leftOff},
		"deleted much later":         {pause, 11 * time.Minute, nil},
		"the machine stays on":       {stayOn, 2 * time.Minute, []string{"NodeDeleted"}},
	}, func(w *world, v variant) {
		w.config, w.receiver = quickPowerOnConfig+finalizerSetting+channels, newReceiver()
		w.makeStateless("node-1")
		w.machine("node-1").set(func(m *machine) { m.latency = 3 * time.Second })
		w.startSettled()
		w.hang("node-1")
		w.await(5*time.Minute, "a power-off", func() bool { return w.state("node-1") == "PoweringOff" })
		w.run(time.Second)
		v.hold(w)
		w.await(10*time.Second, "a hold", func() bool { return w.state("node-1") == "Suspected" })
		w.run(v.heldFor)
		w.remove(nodesResource, "", "node-1")
		w.run(time.Minute)
		for _, reason := range v.wantPages {
			w.expectAlerts("reason:"+reason, 1)
		}
		w.expectAlerts("severity:warning", len(v.wantPages))
		w.expectAlerts("severity:critical", 0)
	})
}

func TestMetricShowsDeniedTaintsWhileTheyLast(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.useDefaults("Confirm", "")
		w.failNodeWrites(errTaintsDenied)
		leader := w.startSettled()
		denied := func() bool { return leader.metric("nodefence_taint_denied") == 1 }
		w.await(5*time.Minute, "the metric", denied)
		w.run(time.Minute)
		leader = w.replaceLeader(leader)
		w.await(10*time.Second, "the metric of the new leader", denied)
		w.failNodeWrites(nil)
		w.await(clearTime, "the end of the denial", func() bool { return !denied() })
	})
}
