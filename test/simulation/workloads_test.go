package simulation

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

// The case records the outage of each workload on its node.
func TestWorkloadsOfACase(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		web := map[string]string{"pod-template-hash": "5d4f8c7b9"}
		w.readyPod("node-1", "shop-0", "StatefulSet", "shop", nil)
		w.readyPod("node-2", "shop-1", "StatefulSet", "shop", nil)
		w.readyPod("node-1", "web-5d4f8c7b9-x2x4k", "ReplicaSet", "web-5d4f8c7b9", web)
		w.readyPod("node-2", "web-5d4f8c7b9-bbbbb", "ReplicaSet", "web-5d4f8c7b9", web)
		w.ownedPod("node-1", "agent-k9k9k", "DaemonSet", "agent", nil)
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		died := time.Now()
		w.await(2*time.Minute, "recorded", func() bool { return w.workload("node-1", "shop") != nil })
		if s := w.workload("node-1", "shop"); s.DownSince == nil || died.Sub(s.DownSince.Time) > leasePeriod || s.DownSince.After(died) || s.ReleasedAt != nil || s.RunsSince != nil {
			t.Errorf("got %+v, want an open outage since shortly before %s", s, died)
		}
		if fc := w.newestCase("node-1"); fc.Status.WorkloadsTotal != 4 || fc.Status.Workloads[0].Name != "shop" || w.workload("node-1", "agent") != nil {
			t.Errorf("got %d workloads, starting with %+v; want 4, starting with shop and without the DaemonSet", fc.Status.WorkloadsTotal, fc.Status.Workloads[0])
		}
		w.await(2*time.Minute, "the old pod deleted", func() bool { return !w.hasPod("shop-0") })
		left := time.Now()
		w.run(5 * time.Second)
		w.readyPod("node-3", "shop-0", "StatefulSet", "shop", nil)
		runs := time.Now()
		w.await(30*time.Second, "recorded as running", func() bool { return w.workload("node-1", "shop").RunsSince != nil })
		s := w.workload("node-1", "shop")
		if late := s.ReleasedAt.Sub(left); late < 0 || late > 3*time.Second {
			t.Errorf("got releasedAt %s after the pod left, want 0 to 3 s", late)
		}
		if late := s.RunsSince.Sub(runs); late < 0 || late > 3*time.Second {
			t.Errorf("got runsSince %s after the pod started, want 0 to 3 s", late)
		}
		if on := strings.Join(s.RunsOn.Names, " "); on != "node-3" {
			t.Errorf("got runsOn %s, want node-3", on)
		}
		if d := w.workload("node-1", "web"); d.Kind != "Deployment" || d.RunsSince != nil || d.RanElsewhere != 1 {
			t.Errorf("got %+v, want a Deployment that is still down, with 1 pod elsewhere", d)
		}
		w.readyPod("node-2", "web-5d4f8c7b9-ccccc", "ReplicaSet", "web-5d4f8c7b9", web)
		w.await(30*time.Second, "recorded as running", func() bool { return w.workload("node-1", "web").RunsSince != nil })
		w.boot("node-1")
		w.await(4*time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		if s := w.workload("node-1", "shop"); s == nil || s.RunsSince == nil {
			t.Errorf("got %+v in the closed case, want a running workload", s)
		}
	})
}

// A node that recovers on its own starts its pods after its case has closed. The closed case is then updated.
func TestWorkloadsRunAfterTheCase(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.readyPod("node-1", "shop-0", "StatefulSet", "shop", nil)
		w.start()
		w.run(30 * time.Second)
		w.hang("node-1")
		w.await(2*time.Minute, "recorded", func() bool { return w.workload("node-1", "shop") != nil })
		w.changePod("shop-0", func(p *corev1.Pod) { p.Status.Conditions = nil }) // as the node lifecycle controller does
		w.run(2 * time.Minute)
		w.boot("node-1")
		w.await(time.Minute, "closed", func() bool { return w.state("node-1") == "Closed" })
		w.run(20 * time.Second)
		if s := w.workload("node-1", "shop"); s.RunsSince != nil {
			t.Errorf("got %+v, want a workload that is still down", s)
		}
		w.changePod("shop-0", func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		})
		w.await(2*time.Minute, "completed", func() bool { return w.workload("node-1", "shop").RunsSince != nil })
		if s := w.workload("node-1", "shop"); s.ReleasedAt != nil || strings.Join(s.RunsOn.Names, " ") != "node-1" {
			t.Errorf("got %+v, want a workload that stayed on node-1", s)
		}
		if fc := w.newestCase("node-1"); fc.Status.State != "Closed" {
			t.Errorf("got the state %s, want Closed", fc.Status.State)
		}
	})
}

// An evacuation may begin and end between two scans. The downtime must not then last until the next idle scan.
func TestDowntimeAfterAnInstantEvacuation(t *testing.T) {
	t.Parallel()
	for offset := range 4 {
		inWorld(t, func(w *world) {
			w.readyPod("node-1", "shop-0", "StatefulSet", "shop", nil)
			w.start()
			w.run(time.Duration(30+offset) * time.Second)
			w.crash("node-1")
			w.kubelets["node-1"].renewed = time.Now()
			w.await(2*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
			w.deletePods("node-1")
			w.deleteAttachments("node-1")
			w.run(5 * time.Second)
			w.readyPod("node-3", "shop-0", "StatefulSet", "shop", nil)
			runs := time.Now()
			w.await(time.Minute, "recorded as running", func() bool { return w.workload("node-1", "shop").RunsSince != nil })
			if late := w.workload("node-1", "shop").RunsSince.Sub(runs); late > 3*time.Second {
				t.Errorf("the downtime is %s too long, want at most 3 s", late)
			}
		})
	}
}

// A workload's owners see what it waits for at each step, and finally a breakdown of the downtime.
func TestOwnersSeeEachStepOfAnOutage(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.readyPod("node-1", "shop-0", "StatefulSet", "shop", nil)
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		read := func() inspect.Outages {
			if fc := w.newestCase("node-1"); fc != nil {
				return inspect.OutagesIn("default", time.Now(), inspect.OutagesOf(fc)).Only(inspect.OutageFilter{Workload: "statefulset/shop"})
			}
			return inspect.Outages{}
		}
		for _, next := range []string{"proof that node-1 is off", "Kubernetes to delete its old pods", "its pods to run again"} {
			w.await(2*time.Minute, next, func() bool { o := read(); return len(o.Down) == 1 && o.Down[0].WaitsFor == next })
		}
		w.readyPod("node-3", "shop-0", "StatefulSet", "shop", nil)
		w.await(30*time.Second, "over", func() bool { return len(read().Over) == 1 })
		over := read().Over[0]
		var steps []string
		sum := time.Duration(0)
		last := over.DownSince
		for _, s := range over.Steps {
			steps = append(steps, s.What)
			sum += s.At.Sub(last)
			last = s.At
		}
		if got := strings.Join(steps, " "); !strings.HasPrefix(got, "noticed proved released") || !strings.HasSuffix(got, "started") || sum != over.RunsSince.Sub(over.DownSince) {
			t.Errorf("got the steps %q, which add up to %s; want noticed, proved, released and finally started, adding up to %s", got, sum, over.RunsSince.Sub(over.DownSince))
		}
		if fc := w.newestCase("node-1"); !strings.Contains(fc.Status.Namespaces, "default") {
			t.Errorf("got the namespaces %q, want default among them", fc.Status.Namespaces)
		}
	})
}

// The case records the affected controllers, and their disruption budgets before and after the failure.
func TestDisruptionInTheCase(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.ownedPod("node-1", "web-5d4f8c7b9-x2x4k", "ReplicaSet", "web-5d4f8c7b9", map[string]string{"app": "web", "pod-template-hash": "5d4f8c7b9"})
		w.ownedPod("node-1", "shop-0", "StatefulSet", "shop", map[string]string{"app": "shop"})
		w.ownedPod("node-2", "cart-0", "StatefulSet", "cart", map[string]string{"app": "cart"})
		w.setBudget("web", "web", 1)
		w.setBudget("cart", "cart", 1)
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(time.Minute, "NotReady", func() bool { return ready(w.node("node-1")) == corev1.ConditionUnknown })
		w.setBudget("web", "web", 0) // The pods of a NotReady node are not Ready either.
		w.await(time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.await(90*time.Second, "the budget's new allowance recorded", func() bool {
			d := w.newestCase("node-1").Status.Disruption
			return d != nil && len(d.Budgets) == 1 && d.Budgets[0] == v1alpha1.DisruptionBudget{Name: "default/web", Pods: 1, AllowedBefore: 1}
		})
		fc := w.newestCase("node-1")
		var owners []string
		for _, c := range fc.Status.Disruption.Controllers {
			owners = append(owners, c.Kind+" "+c.Name)
		}
		if got := strings.Join(owners, ", "); got != "StatefulSet default/shop, Deployment default/web, Pod default/db-node-1" {
			t.Errorf("got the controllers %s, want shop, web and db-node-1", got)
		}
		if d := fc.Status.Disruption; d.Pods.Total != 3 || d.Staying.Total != 1 || d.Volumes.Names[0] != "pv-node-1" {
			t.Errorf("got pods %+v, staying %+v and volumes %+v, want 3, 1 and pv-node-1", d.Pods, d.Staying, d.Volumes)
		}
		if events := w.eventsOf("Node", "node-1", "TaintApplied"); len(events) != 1 || !strings.Contains(events[0].message, "StatefulSet default/shop") {
			t.Errorf("got the Events %v, want one that names the StatefulSet", events)
		}
	})
}

// Unreadable disruption budgets do not delay the taint, and the case records the error.
func TestBudgetsCannotBeRead(t *testing.T) {
	t.Parallel()
	moment := timeOfFirstCall(t, baseConfig, func(w *world) { w.crash("node-1") }, patchOf("node-1"))
	inWorld(t, func(w *world) {
		w.intercept(func(c call) error {
			if c.resource == "poddisruptionbudgets" {
				return errors.New("forbidden for the service account")
			}
			return nil
		})
		begin := time.Now()
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		if late := time.Since(begin) - moment; late > 2*time.Second {
			t.Errorf("got a delay of %s, want at most 2 s", late)
		}
		if d := w.newestCase("node-1").Status.Disruption; d == nil || !strings.Contains(d.Problem, "forbidden") || len(d.Controllers) == 0 {
			t.Errorf("got %+v, want the controllers and the permission error", d)
		}
	})
}

// Slow reads of disruption budgets do not delay the taint.
func TestSlowBudgetsDelayNothing(t *testing.T) {
	t.Parallel()
	moment := timeOfFirstCall(t, baseConfig, func(w *world) { w.crash("node-1") }, patchOf("node-1"))
	inWorld(t, func(w *world) {
		begin := time.Now()
		var late time.Duration
		var slow atomic.Int32
		w.intercept(func(c call) error {
			if c.resource == "poddisruptionbudgets" {
				slow.Add(1)
				time.Sleep(time.Minute)
			}
			if patchOf("node-1")(c) {
				late = time.Since(begin) - moment
			}
			return nil
		})
		w.start()
		w.run(30 * time.Second)
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.run(2 * time.Minute) // The response arrives when it is no longer needed.
		if late > time.Second || slow.Load() == 0 {
			t.Errorf("got a delay of %s and %d slow responses, want at most 1 s and at least 1", late, slow.Load())
		}
	})
}

// A VirtualMachine has recovered when its new instance runs, whether or not its launcher pod is Ready.
func TestAVirtualMachineFailsOver(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spec  map[string]any
		ready bool
	}{
		"Always":                  {map[string]any{"runStrategy": "Always"}, true},
		"RerunOnFailure":          {map[string]any{"runStrategy": "RerunOnFailure"}, true},
		"a failing guest's probe": {map[string]any{"running": true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.runVirtualMachine(tt.spec)
				w.crash("node-1")
				w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod(oldLauncher) })
				if tt.ready {
					w.readyPod("node-3", newLauncher, "VirtualMachineInstance", "erp", nil)
				} else {
					w.ownedPod("node-3", newLauncher, "VirtualMachineInstance", "erp", nil)
				}
				for _, at := range [][2]string{{"node-1", "Running"}, {"node-3", "Scheduled"}} {
					w.instanceOn(at[0], at[1])
					w.run(20 * time.Second)
					if o := w.workload("node-1", "erp"); o.RunsSince != nil {
						t.Fatalf("the instance is %v, and the case has %+v, want a workload that is still down", at, o)
					}
				}
				w.instanceOn("node-3", "Running")
				w.run(90 * time.Second)
				w.expectWorkloadMessage("VirtualMachine", "erp", "Moves", "the machine is off, and virtual machine erp is failing over")
				w.expectWorkloadMessage("VirtualMachine", "erp", "RunsAgain", "Virtual machine erp is running on node-3")
				for _, e := range w.workloadEvents("VirtualMachine", "erp") {
					if about := e.InvolvedObject; about.UID != "virtualmachines-erp" || about.APIVersion != "kubevirt.io/v1" {
						t.Errorf("the Event is about %+v, want the VirtualMachine's UID and API version", about)
					}
				}
				if n := len(w.workloadEvents("VirtualMachineInstance", "erp")) + len(w.workloadEvents("Pod", oldLauncher)); n > 0 {
					t.Errorf("the instance and its pod have %d Events, want none", n)
				}
			})
		})
	}
}

func TestAVirtualMachineStaysDown(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		spec       map[string]any
		kind, want string
	}{
		"Manual": {map[string]any{"runStrategy": "Manual"}, "VirtualMachine", "its runStrategy is Manual"},
		"Once":   {map[string]any{"runStrategy": "Once"}, "VirtualMachine", "its runStrategy is Once"},
		"bare":   {nil, "VirtualMachineInstance", "no VirtualMachine manages it"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.runVirtualMachine(tt.spec)
				w.hang("node-1")
				w.run(2 * time.Minute)
				w.expectWorkloadMessage(tt.kind, "erp", "StaysDown", tt.want)
				w.crash("node-1")
				w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod(oldLauncher) })
				w.instanceOn("node-1", "Failed")
				w.run(10 * time.Minute)
				w.expectWorkloadMessage(tt.kind, "erp", "WaitsForPlace", "waiting for: someone to")
				if n, o := len(w.workloadEvents(tt.kind, "erp")), w.workload("node-1", "erp"); n != 2 || !strings.HasSuffix(o.WaitsFor, tt.want) || o.RunsSince != nil {
					t.Errorf("got %d Events and the outage %+v, want 2 and an open outage that waits for %q", n, o, tt.want)
				}
			})
		})
	}
}

// Without the permissions, nodefence follows the launcher pod and promises no failover.
func TestAVirtualMachineThatCannotBeRead(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		w.forbidReading(vmsResource.Resource, vmisResource.Resource)
		w.runVirtualMachine(map[string]any{"runStrategy": "Always"})
		w.crash("node-1")
		w.await(3*time.Minute, "the old pod deleted", func() bool { return !w.hasPod(oldLauncher) })
		w.run(10 * time.Second)
		w.readyPod("node-3", newLauncher, "VirtualMachineInstance", "erp", nil)
		w.run(time.Minute)
		w.expectWorkloadMessage("VirtualMachineInstance", "erp", "Moves", "unless KubeVirt is set to restart it")
		w.expectWorkloadMessage("VirtualMachineInstance", "erp", "RunsAgain", "running on node-3")
	})
}
