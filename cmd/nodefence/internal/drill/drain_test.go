package drill

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clienttesting "k8s.io/client-go/testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/providers/all"
)

// busyCluster is a fakeCluster whose node-1 is in service, with a DaemonSet's pod and a ReplicaSet's.
type busyCluster struct {
	*fakeCluster
	// blocked makes a disruption budget refuse every eviction.
	blocked bool
	// afterEviction, if set, is called when a pod has left.
	afterEviction func()
	evictions     int
}

const inService = "cordon: false, taint: false, objects: 0"

func newBusyCluster(t *testing.T) *busyCluster {
	t.Helper()
	c := &busyCluster{fakeCluster: newFakeCluster(t)}
	c.change(func(n *corev1.Node) { n.Spec.Unschedulable = false }, "node-1")
	c.addWorkload("agent", "DaemonSet")
	c.addWorkload("web", "ReplicaSet")
	c.fake.PrependReactor("create", "pods", func(a clienttesting.Action) (bool, runtime.Object, error) {
		c.evictions++
		name := a.(clienttesting.CreateAction).GetObject().(*policyv1.Eviction).Name
		node, err := c.objects.Get(corev1.SchemeGroupVersion.WithResource("nodes"), "", "node-1")
		if err != nil || name != "web" || !node.(*corev1.Node).Spec.Unschedulable {
			t.Errorf("got an eviction of %s (error: %v), want only web to be evicted, from a cordoned node", name, err)
		}
		if c.blocked {
			return true, nil, apierrors.NewTooManyRequests("disruption budget", 0)
		}
		c.must(c.objects.Delete(corev1.SchemeGroupVersion.WithResource("pods"), "default", name))
		if c.afterEviction != nil {
			c.afterEviction()
		}
		return true, nil, nil
	})
	return c
}

// addWorkload adds a pod that tolerates the cordon to node-1. An empty kind stands for no controller.
func (c *busyCluster) addWorkload(name, kind string) {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, UID: types.UID(fmt.Sprint(name, c.evictions))},
		Spec:       corev1.PodSpec{NodeName: "node-1", Tolerations: []corev1.Toleration{{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning},
	}
	if kind != "" {
		p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, Controller: new(true)}}
	}
	c.must(c.objects.Add(p))
}

func (c *busyCluster) drainingDrill(mode string) *drill {
	d := c.drill()
	d.drain = true
	var err error
	d.config, err = config.Parse([]byte(strings.Replace(drilledConfig, "provider: bmcs,", "provider: bmcs, mode: "+mode+",", 1)), all.Registry())
	c.must(err)
	c.record(mode, "True", "Ready")
	return d
}

func TestDrainLeavesTheNodeAsItWas(t *testing.T) {
	cordon := func(n *corev1.Node) { n.Spec.Unschedulable = true }
	for name, k := range map[string]struct {
		prepare func(*busyCluster)
		// interruptAfter is when the user presses Ctrl-C, or zero.
		interruptAfter time.Duration
		// want is a part of the error, or of the cause of the verdict.
		want   string
		evicts bool
	}{
		"a verdict":           {func(*busyCluster) {}, 0, "NoFault", true},
		"Ctrl-C":              {func(*busyCluster) {}, canarySettles + 30*time.Second, "Interrupted", true},
		"Ctrl-C in the drain": {func(c *busyCluster) { c.blocked = true }, 5 * time.Second, "interrupted before", true},
		"a budget":            {func(c *busyCluster) { c.blocked = true }, 0, "(default/web) within --timeout", true},
		"cordoned before":     {func(c *busyCluster) { c.change(cordon, "node-1") }, 0, "NoFault", true},
		"cordoned and blocked": {func(c *busyCluster) {
			c.change(cordon, "node-1")
			c.blocked = true
		}, 0, "default/web", true},
		"a stateless replacement": {func(c *busyCluster) { c.afterEviction = func() { c.addWorkload("web", "ReplicaSet") } }, 0, "NoFault", true},
		"a stateful replacement":  {func(c *busyCluster) { c.afterEviction = func() { c.addWorkload("web", "StatefulSet") } }, 0, "still runs workloads", true},
		"no controller":           {func(c *busyCluster) { c.addWorkload("debug", "") }, 0, "choose another node: default/debug", false},
		"no other node":           {func(c *busyCluster) { c.change(cordon, "node-2", "node-3") }, 0, "no other node", false},
		"paused": {func(c *busyCluster) {
			c.change(func(n *corev1.Node) { n.Annotations = map[string]string{kube.PausedAnnotation: "maintenance"} }, "node-1")
		}, 0, "is paused", false},
		"not fenceable":      {func(c *busyCluster) { c.recordUnfenceable() }, 0, "WrongMachine", false},
		"the leader returns": {func(c *busyCluster) { c.loseLeaderInDrain(time.Minute) }, 0, "NoFault", true},
		"the leader is gone": {func(c *busyCluster) { c.loseLeaderInDrain(time.Hour) }, 0, "nodefence is not running", true},
	} {
		for _, mode := range []string{"Observe", "Confirm"} {
			t.Run(name+" in "+mode, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newBusyCluster(t)
					d := c.drainingDrill(mode)
					k.prepare(c)
					before := c.state()
					ctx, interrupt := context.WithCancel(t.Context())
					defer interrupt()
					if k.interruptAfter > 0 {
						time.AfterFunc(k.interruptAfter, interrupt)
					}
					r, err := d.run(ctx)
					got := fmt.Sprint(err)
					if err == nil {
						got = r.Cause
					}
					if !strings.Contains(got, k.want) || c.state() != before {
						t.Errorf("got %q and the state %q, want %q and %q", got, c.state(), k.want, before)
					}
					if (c.evictions > 0) != k.evicts || c.evictions > 1 && !c.blocked {
						t.Errorf("got %d evictions, want one: %t", c.evictions, k.evicts)
					}
					if slices.ContainsFunc(c.fake.Actions(), func(a clienttesting.Action) bool { return a.Matches("delete", "pods") }) {
						t.Error("the drill deleted a pod")
					}
				})
			})
		}
	}
}

// recordUnfenceable changes the result of node-1's periodic check, but not its mode.
func (c *busyCluster) recordUnfenceable() {
	m, err := kube.NewMachineClient(c.dynamic).Get(c.t.Context(), "node-1")
	c.must(err)
	c.record(m.Status.Mode, "False", "WrongMachine")
}

// loseLeaderInDrain makes the leader's Lease vacant for a while after the eviction.
func (c *busyCluster) loseLeaderInDrain(lasts time.Duration) {
	var until time.Time
	c.afterEviction = func() { until = time.Now().Add(lasts) }
	c.fake.PrependReactor("get", "leases", func(a clienttesting.Action) (bool, runtime.Object, error) {
		return a.(clienttesting.GetAction).GetName() == "nodefence" && time.Now().Before(until), &coordinationv1.Lease{}, nil
	})
}

func TestNextDrillReturnsTheNodeOfAKilledDrain(t *testing.T) {
	for _, k := range []struct {
		drained bool
		want    string
	}{{false, "cordon: true, taint: true, objects: 0"}, {true, "cordon: false, taint: true, objects: 0"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newBusyCluster(t)
			killed := c.drainingDrill("Confirm")
			c.must(killed.cordon(t.Context()))
			if k.drained {
				c.must(killed.taint(t.Context()))
			}
			c.expect("after the kill", k.want)
			next := c.drill()
			next.node = "node-9"
			if _, err := next.run(t.Context()); err == nil {
				t.Error("got no error, want one about the node")
			}
			c.expect("after the next drill", inService)
		})
	}
}
