package simulation

import (
	"errors"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

func (w *world) expectNoStormAlert() {
	w.t.Helper()
	if got := w.stormEvents(fencing.ReasonStorm); len(got) > 0 {
		w.t.Errorf("got the alert %q, want no storm", got[0].message)
	}
}

// leaderProblems returns what nodefence status shows about the leader.
func (w *world) leaderProblems() (text string) {
	o, err := w.api.get(leasesResource, electionNamespace, w.election.Name)
	if err != nil {
		w.t.Fatal(err)
	}
	for _, p := range kube.LeaderProblems(o.(*coordinationv1.Lease)) {
		text += p.Reason + ": " + p.Message + "\n"
	}
	return text
}

// awaitProblem waits until Alertmanager, the webhook and the status have a problem of the leader.
func (w *world) awaitProblem(reason fencing.Reason, text string) {
	w.t.Helper()
	w.await(2*time.Minute, "reported: "+text, func() bool {
		active, _ := w.receiver.alerts(string(reason))
		return active == 1 && strings.Contains(w.leaderProblems(), text) && strings.Contains(w.receiver.allBodies(), `"kind":"Controller"`)
	})
}

func (w *world) awaitNoProblem() {
	w.t.Helper()
	w.await(3*time.Minute, "resolved", func() bool {
		active, _ := w.receiver.alerts("FencingImpaired")
		return active == 0 && w.leaderProblems() == "" && strings.Contains(w.receiver.allBodies(), `"kind":"Controller","severity":"Info"`)
	})
}

// failoverTime is the time from a power loss to the taint if nothing else fails, with a second or two to spare.
func (w *world) failoverTime() time.Duration {
	if strings.Contains(w.config, "fast: true") {
		return 38 * time.Second
	}
	return 52 * time.Second
}

func TestFailedMachineRanTheAPIServer(t *testing.T) {
	t.Parallel()
	for name, fault := range serverFaults {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				leader, standby := w.startLeaderAndStandby()
				w.crash("node-1")
				leader.failServer(fault, reconnectTime)
				standby.failServer(fault, reconnectTime)
				w.await(w.failoverTime(), "tainted", func() bool { return w.tainted("node-1") })
				w.expectNoStormFor(leader, 3*time.Minute)
				w.expectNoCriticalAlert()
				if got := w.holder(); got != leader.name {
					w.t.Errorf("got the leader %q, want %q", got, leader.name)
				}
			})
		})
	}
}

func TestProofContinuesWhileTheCaseCannotBeStored(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"power loss, main connection", "no etcd, main connection"} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				leader, _ := w.startLeaderAndStandby()
				w.crash("node-1")
				leader.failServer(serverFaults[name], 55*time.Second)
				w.run(55 * time.Second)
				w.await(6*time.Second, "tainted", func() bool { return w.tainted("node-1") })
				if d := w.newestCase("node-1").Status.Disruption; d == nil {
					w.t.Error("got no record of the workloads, want one from before the taint")
				}
			})
		})
	}
}

func TestUnstoredOnReadingRestartsTheProof(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.startLeaderAndStandby()
		w.failCalls("", "fencingcases", errTooBusy)
		w.crash("node-1")
		w.run(45 * time.Second)
		w.machine("node-1").set(func(m *machine) { m.power = fencing.On })
		w.run(6 * time.Second)
		w.crash("node-1")
		w.run(10 * time.Second)
		w.intercept(nil)
		if w.until(19*time.Second, func() bool { return w.tainted("node-1") }) {
			w.t.Error("got a taint less than 30 s after the machine was on, want a new proof window")
		}
		w.await(15*time.Second, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestDeadLeaseWatchIsNoStorm(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		w.startLeaderAndStandby()
		w.crash("node-1")
		w.api.DelayNamespace(corev1.NamespaceNodeLease, time.Now().Add(time.Minute))
		if w.until(time.Minute+fencing.UnresponsiveAfter-time.Second, func() bool { return w.tainted("node-1") }) {
			w.t.Error("got a taint before the heartbeats had been visible for 30 s, want none")
		}
		w.await(5*time.Second, "tainted", func() bool { return w.tainted("node-1") })
		w.run(2 * time.Minute)
		w.expectNoStormAlert()
		w.expectNoCriticalAlert()
		w.expectNotPoweredOff(w.nodes...)
	})
}

// The leader dies in an outage, and the standby takes over before its own watch has recovered.
func TestControlPlaneOutageIsNoStorm(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Fence", func(w *world) {
		leader, standby := w.startLeaderAndStandby()
		w.run(4 * time.Second)
		leader.failServer(serverFaults["power loss, both connections"], 90*time.Second)
		standby.failServer(serverFaults["power loss, both connections"], 90*time.Second)
		w.api.DelayNamespace(corev1.NamespaceNodeLease, time.Now().Add(140*time.Second))
		w.scheduleIn(30*time.Second, leader.kill)
		w.await(135*time.Second, "taken over", func() bool { return w.holder() == standby.name })
		w.run(3 * time.Minute)
		w.expectNoStormAlert()
		w.expectNoCriticalAlert()
	})
}

func TestUnrecordedStormGetsItsEnd(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		leader, _ := w.startLeaderAndStandby()
		w.intercept(func(c call) error {
			if c.process == leader.name && c.name == kube.StormLease {
				return errTooBusy
			}
			return nil
		})
		w.hangAll(w.nodes)
		w.await(gracePeriod+10*time.Second, "a storm", func() bool { return len(w.stormEvents(fencing.ReasonStorm)) == 1 })
		w.run(5 * time.Second)
		leader.kill()
		for _, node := range w.nodes {
			w.kubelets[node].running = true
		}
		w.await(time.Minute, "over", func() bool { return len(w.stormEvents(fencing.ReasonStormOver)) == 1 })
	})
}

func TestImpairedLeaderStepsAside(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fail     func(*world, *process)
		wantText string
	}{
		"no etcd":       {func(_ *world, p *process) { p.failServer(serverFaults["no etcd, main connection"], time.Hour) }, "etcdserver"},
		"no response":   {func(_ *world, p *process) { p.failServer(serverFaults["power loss, main connection"], time.Hour) }, "deadline exceeded"},
		"failed writes": {func(w *world, p *process) { w.failCalls(p.name, "fencingcases", errTooBusy) }, "cannot store the case of node node-1"},
		"dead watches":  {func(w *world, p *process) { w.api.delayWatches(p.name, time.Now().Add(time.Hour)) }, "cannot see the nodes' heartbeats"},
		"dead Node watch": {func(w *world, p *process) {
			w.api.DelayMatching(time.Now().Add(time.Hour), func(process, namespace string) bool { return process == p.name && namespace == "" })
			w.hang("node-1")
			w.run(gracePeriod)
		}, "has not delivered that node node-1 is NotReady"},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				leader, standby := w.startLeaderAndStandby()
				c.fail(w, leader)
				w.crash("node-1")
				w.awaitProblem(fencing.ReasonImpaired, c.wantText)
				if got := leader.metric("nodefence_impaired"); got != 1 {
					w.t.Errorf("got nodefence_impaired %v, want 1", got)
				}
				w.await(90*time.Second, "tainted by the standby", func() bool { return w.holder() == standby.name && w.tainted("node-1") })
				w.awaitNoProblem()
				w.expectNoStormAlert()
				if got := leader.metric("nodefence_impaired"); got != 0 || leader.ended() {
					w.t.Errorf("got nodefence_impaired %v and ended %t on the former leader, want a running standby", got, leader.ended())
				}
			})
		})
	}
}

func TestLeadersStepAsideOnceInTenMinutes(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]int{"one replica": 1, "two replicas": 2}, func(w *world, replicas int) {
		w.config, w.receiver, w.everySecond = baseConfig+channels, newReceiver(), w.deliverWatches
		w.discardCalls = false
		for range replicas {
			w.start()
			w.run(30 * time.Second)
		}
		for _, p := range w.processes {
			p.failServer(serverFaults["no etcd, main connection"], 25*time.Minute)
		}
		w.awaitProblem(fencing.ReasonImpaired, "etcdserver")
		if w.until(23*time.Minute, func() bool { _, ended := w.receiver.alerts("FencingImpaired"); return ended > 0 }) {
			w.t.Error("got the end of the alert during the fault, want it to stay open")
		}
		if got := w.logged("giving up leadership because"); got != 3 || w.leaderProblems() == "" {
			w.t.Errorf("got %d changes of leader in 25 minutes and the status %q, want 3 and the problem", got, w.leaderProblems())
		}
		w.awaitNoProblem()
		w.failOverAndRecover("node-1")
	})
}

func TestRejectedRequestsOnlyAlert(t *testing.T) {
	t.Parallel()
	forbidden := apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no role allows it"))
	for name, c := range map[string]struct {
		fails    func(call) bool
		err      error
		wantText string
	}{
		"no permission for cases": {func(c call) bool { return c.resource == "fencingcases" }, forbidden, "no role allows it"},
		"no cluster role":         {func(c call) bool { return c.namespace != electionNamespace && c.resource != "machine" }, forbidden, "no role allows it"},
		"no Node watch":           {func(c call) bool { return c.resource == "nodes" && c.verb == "watch" }, forbidden, "cannot watch Nodes"},
		"no Lease watch":          {func(c call) bool { return c.namespace == corev1.NamespaceNodeLease }, forbidden, "cannot watch node Leases"},
		"an invalid case":         {func(c call) bool { return c.resource == "fencingcases" && c.writes() }, writeFailures["unprocessed"], "cannot store the case of node node-1"},
	} {
		t.Run(name, func(t *testing.T) {
			withShippedSettings(t, "Confirm", func(w *world) {
				w.discardCalls = false
				leader, _ := w.startLeaderAndStandby()
				w.intercept(func(k call) error {
					if c.fails(k) {
						return c.err
					}
					return nil
				})
				w.api.breakWatches(leader.name, false)
				w.crash("node-1")
				w.awaitProblem(fencing.ReasonImpaired, c.wantText)
				if w.until(4*time.Minute, func() bool { return w.holder() != leader.name || w.leaderProblems() == "" }) {
					w.t.Errorf("got the leader %q with the status %q, want the same leader and its problem", w.holder(), w.leaderProblems())
				}
				w.intercept(nil)
				w.awaitNoProblem()
				w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
				w.expectNoStormAlert()
				if got := w.logged("Medik8s is installed"); got != 0 {
					w.t.Errorf("got %d log entries that Medik8s is installed, want none without evidence", got)
				}
			})
		})
	}
}

func TestReplicaThatStartsWithoutPermissionAlerts(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.failCalls("", "pods", writeFailures["forbidden"])
		w.start()
		w.awaitProblem(fencing.ReasonImpaired, "cannot watch Pods")
		w.crash("node-1")
		w.run(2 * time.Minute)
		if got := len(w.cases()); got != 0 {
			w.t.Errorf("got %d cases, want no decision without the caches", got)
		}
		w.intercept(nil)
		w.awaitNoProblem()
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
	})
}

func TestRejectedConfigurationIsReported(t *testing.T) {
	t.Parallel()
	forEach(t, map[string]func(*process){
		"corrected":           func(p *process) { p.rejection.Store(nil) },
		"the pod is replaced": (*process).kill,
	}, func(w *world, repair func(*process)) {
		w.config, w.receiver = baseConfig+channels, newReceiver()
		leader, _ := w.startLeaderAndStandby()
		leader.rejection.Store(new("groups[0].mode: is not a valid mode"))
		w.awaitProblem(fencing.ReasonConfigurationRefused, "groups[0].mode")
		w.failOverAndRecover("node-1")
		repair(leader)
		w.awaitNoProblem()
		w.expectNoCriticalAlert()
	})
}
