package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// On a detector's request, nodefence powers off a hung machine and taints its node. The deleted request remains
// until the taint is removed.
func TestDetectorAsks(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = detectorOnlyConfig
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(5 * time.Minute)
		if w.tainted("node-1") {
			t.Fatal("got a taint before the detector's request, want none")
		}
		w.requestRemediation("node-1", "workers")
		w.awaitCondition(10*time.Second, "node-1", "Processing", "True")
		w.awaitCondition(2*time.Minute, "node-1", "Succeeded", "True WorkloadsGone")
		w.expectNeverClaimed("node-1")
		if got := w.remediationCondition("node-1", "PermanentNodeDeletionExpected"); got != "False NotExpected" {
			t.Errorf("got PermanentNodeDeletionExpected %s, want False NotExpected", got)
		}
		w.boot("node-1")
		w.await(2*time.Minute, "Ready", func() bool { return ready(w.node("node-1")) == corev1.ConditionTrue })
		w.remove(v1alpha1.FencingRemediations, electionNamespace, "node-1")
		for w.tainted("node-1") {
			if w.remediationCondition("node-1", "Succeeded") == "gone" {
				t.Fatal("the FencingRemediation is gone, want it kept until the taint is removed")
			}
			w.run(time.Second)
		}
		w.awaitCondition(10*time.Second, "node-1", "Succeeded", "gone")
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
	})
}

// Modes Confirm and Observe decline the request, so that the detector can try its next remediator.
func TestDetectorIsForbidden(t *testing.T) {
	t.Parallel()
	for mode, want := range map[string]string{"Confirm": "False PoweredOn", "Observe": "False ObserveOnly"} {
		inWorld(t, func(w *world) {
			w.config = strings.Replace(detectorOnlyConfig, "mode: Fence", "mode: "+mode, 1)
			w.onPowerOff = func(string, *machine) { t.Errorf("got a power-off in mode %s, want none", mode) }
			w.start()
			w.run(30 * time.Second)
			w.hang("node-1")
			w.run(time.Minute)
			w.requestRemediation("node-1", "workers")
			w.awaitCondition(2*time.Minute, "node-1", "Succeeded", want)
			w.run(10 * time.Minute)
			w.expectNeverClaimed("node-1")
		})
	}
}

// A request that is deleted before any action has no effect.
func TestDetectorWithdrawsItsRequest(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = detectorOnlyConfig
		w.start()
		w.run(30 * time.Second)
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.TimedOut} })
		w.hang("node-1")
		w.run(time.Minute)
		w.requestRemediation("node-1", "workers")
		w.run(30 * time.Second)
		w.remove(v1alpha1.FencingRemediations, electionNamespace, "node-1")
		w.remove(leasesResource, medik8sNamespace, "node-node-1")
		w.awaitCondition(10*time.Second, "node-1", "Succeeded", "gone")
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{} })
		w.run(10 * time.Minute)
		if w.tainted("node-1") || w.state("node-1") != "Suspected" {
			t.Errorf("got %s, want a suspected node without a taint", w.describe())
		}
	})
}

// The detector gives up, and keeps its Lease for the next remediator: nodefence leaves the node to that one.
func TestDetectorGivesUp(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = detectorOnlyConfig
		w.start()
		w.run(30 * time.Second)
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{Kind: fencing.TimedOut} })
		w.hang("node-1")
		w.run(time.Minute)
		w.requestRemediation("node-1", "workers")
		w.run(time.Minute)
		w.timeOutRemediation("node-1")
		w.awaitCondition(10*time.Second, "node-1", "Succeeded", "False TimedOut")
		w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{} })
		w.await(time.Minute, "held", func() bool { return w.heldFor("node-1") == string(fencing.ReasonClaimed) })
		w.run(5 * time.Minute)
		if w.tainted("node-1") {
			t.Error("got a taint while another remediator has the node, want none")
		}
	})
}

// A new leader continues a request that its predecessor received.
func TestDetectorAsksTheNextLeader(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = detectorOnlyConfig
		p := w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(time.Minute)
		w.onPowerOff = func(string, *machine) { p.kill() }
		w.requestRemediation("node-1", "workers")
		w.await(time.Minute, "killed", p.isDead)
		w.onPowerOff = nil
		w.start()
		w.awaitCondition(5*time.Minute, "node-1", "Succeeded", "True WorkloadsGone")
		w.expectNeverClaimed("node-1")
	})
}

// The node recovers on its own. nodefence takes no action, reports no success, and does not delay the deletion of the
// request.
func TestDetectorAsksTooLate(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(time.Minute)
		w.requestRemediation("node-1", "workers")
		w.awaitCondition(10*time.Second, "node-1", "Processing", "True")
		w.kubelets["node-1"].running = true
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.awaitCondition(10*time.Second, "node-1", "Succeeded", "Unknown KubeletSpeaks")
		w.remove(v1alpha1.FencingRemediations, electionNamespace, "node-1")
		w.awaitCondition(5*time.Second, "node-1", "Succeeded", "gone")
	})
}

// Two detectors make concurrent requests, one with a generated name. Both succeed, and the machine is powered off once.
func TestTwoDetectorsAsk(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.config = detectorOnlyConfig
		offs := 0
		w.onPowerOff = func(string, *machine) { offs++ }
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.run(time.Minute)
		w.create(v1alpha1.FencingRemediations, remediationOf("node-1-x7k2p", "node-1"))
		w.requestRemediation("node-1", "workers")
		w.awaitCondition(3*time.Minute, "node-1", "Succeeded", "True")
		w.awaitCondition(time.Second, "node-1-x7k2p", "Succeeded", "True")
		if offs != 1 {
			t.Errorf("got %d power-offs, want 1", offs)
		}
	})
}

// A request for a node that does not exist is declined, and can be deleted.
func TestDetectorRequestsAnUnknownNode(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.start()
		w.run(30 * time.Second)
		w.create(v1alpha1.FencingRemediations, remediationOf("node-99", "node-99"))
		w.awaitCondition(10*time.Second, "node-99", "Succeeded", "False NodeNotFound")
		w.remove(v1alpha1.FencingRemediations, electionNamespace, "node-99")
		w.awaitCondition(time.Minute, "node-99", "Succeeded", "gone")
	})
}

// Without permission to read FencingRemediations, nodefence works normally, retries rarely, and serves detectors
// once it can.
func TestDetectorsComeLater(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		lookups := 0
		w.intercept(func(c call) error {
			if c.resource == v1alpha1.FencingRemediations.Resource {
				lookups++
				return apierrors.NewForbidden(v1alpha1.FencingRemediations.GroupResource(), "", errors.New("no role"))
			}
			return nil
		})
		w.start()
		w.failOverAndRecover("node-1")
		w.run(time.Hour)
		if lookups > 15 {
			t.Errorf("got %d lookups in an hour, want at most 15", lookups)
		}
		w.intercept(nil)
		w.create(v1alpha1.FencingRemediations, remediationOf("node-2", "node-2"))
		w.awaitCondition(7*time.Minute, "node-2", "Succeeded", "False KubeletSpeaks")
	})
}

// clusterMachine describes a Cluster API Machine for node-1, and the request that its health check creates.
type clusterMachine struct{ namespace, name, label, cluster, providerID, uuid, owner string }

func ourMachine() clusterMachine {
	return clusterMachine{namespace: "fleet", name: "shop-x7k2p", label: "shop", cluster: "shop", providerID: "lab://1", uuid: uuidOf("node-1")}
}

// startManaged creates the Machine, and starts a controller with detectorOnlyConfig. The returned function creates the health
// check's request.
func (w *world) startManaged(m clusterMachine) (requestRemediation func()) {
	w.changeNode("node-1", func(n *corev1.Node) { n.Spec.ProviderID = "lab://1" })
	stored, err := w.api.create(clusterMachines, &unstructured.Unstructured{Object: map[string]any{
		"metadata": map[string]any{"name": m.name, "namespace": m.namespace},
		"spec":     map[string]any{"clusterName": m.cluster, "providerID": m.providerID},
		"status":   map[string]any{"nodeRef": map[string]any{"name": "node-1"}, "nodeInfo": map[string]any{"systemUUID": m.uuid}},
	}})
	if err != nil {
		w.t.Fatal(err)
	}
	w.config = detectorOnlyConfig
	w.start()
	w.run(30 * time.Second)
	return func() {
		r := remediationOf(m.name, "", map[string]any{"apiVersion": "cluster.x-k8s.io/v1beta2", "kind": "Machine", "name": m.name, "uid": m.owner + string(stored.GetUID())})
		r.SetNamespace(m.namespace)
		r.SetAnnotations(nil)
		r.SetLabels(map[string]string{"cluster.x-k8s.io/cluster-name": m.label})
		w.create(v1alpha1.FencingRemediations, r)
	}
}

// Only a request from the node's own Machine leads to a power-off.
func TestClusterAPIAsks(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*clusterMachine){
		"ours":                     func(*clusterMachine) {},
		"ours, named as node-2":    func(m *clusterMachine) { m.name = "node-2" },
		"another cluster's label":  func(m *clusterMachine) { m.label = "mail" },
		"another cluster":          func(m *clusterMachine) { m.cluster = "mail" },
		"another namespace":        func(m *clusterMachine) { m.namespace = "other" },
		"another provider ID":      func(m *clusterMachine) { m.providerID = "lab://2" },
		"another UUID":             func(m *clusterMachine) { m.uuid = uuidOf("node-9") },
		"an earlier Machine":       func(m *clusterMachine) { m.owner = "earlier-" },
		"in nodefence's namespace": func(m *clusterMachine) { m.namespace, m.name = electionNamespace, "node-1" },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				m := ourMachine()
				change(&m)
				requestRemediation := w.startManaged(m)
				w.hang("node-1")
				w.run(2 * time.Minute)
				requestRemediation()
				w.run(2 * time.Minute)
				if off := w.machine("node-1").state() == fencing.Off; off != strings.HasPrefix(name, "ours") || off != w.tainted("node-1") {
					t.Errorf("got off %t, want a power-off and a taint only for the node's own Machine; %s", off, w.describe())
				}
			})
		})
	}
}

// A request from before the case counts only after a minute of NotReady, even if its cluster's clock is ahead.
func TestClusterAPIAskedEarlier(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.skew = -time.Hour
		requestRemediation := w.startManaged(ourMachine())
		requestRemediation()
		w.run(time.Minute)
		w.hang("node-1")
		w.expectPowerOffAfterAMinute()
	})
}

// hangManagement makes every call to the management cluster time out.
func (w *world) hangManagement() {
	w.callLatency = func(c call) time.Duration {
		if c.namespace == "fleet" {
			return 50 * time.Second // far beyond its deadline
		}
		return 0
	}
}

// Requests from an unreachable management cluster stop counting. A power loss fails over without delay, also under
// a new leader.
func TestManagementClusterIsUnreachable(t *testing.T) {
	t.Parallel()
	var took []time.Duration
	for _, managementDown := range []bool{false, true} {
		inWorld(t, func(w *world) {
			requestRemediation := w.startManaged(ourMachine())
			w.machine("node-1").set(unreachable)
			w.hang("node-1")
			w.run(2 * time.Minute)
			if managementDown {
				requestRemediation()
				w.run(20 * time.Second)
				w.hangManagement()
			} else {
				w.run(20 * time.Second)
			}
			w.run(20 * time.Second)
			w.machine("node-1").set(func(m *machine) { m.failure = fencing.Failure{} })
			w.run(5 * time.Minute)
			if w.machine("node-1").state() != fencing.On || managementDown != (w.logged("failed to read or update Cluster API") > 0) {
				t.Fatalf("got the power state %s, want On, and a logged failure only if the management cluster is unreachable (%t)\n%s", w.machine("node-1").state(), managementDown, w.describe())
			}
			if err := w.processes[0].stop(); err != nil {
				t.Fatal(err)
			}
			w.start()
			w.crash("node-1")
			begin := time.Now()
			w.await(5*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
			took = append(took, time.Since(begin))
		})
	}
	if slices.Max(took)-slices.Min(took) > time.Second {
		t.Errorf("got failover times of %v with and without the management cluster, want them equal", took)
	}
}
