package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// This file reads the state of the cluster.

func list[T any](ctx context.Context, r *run, resource schema.GroupVersionResource) ([]T, error) {
	all, err := r.dynamic.Resource(resource).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	items := make([]T, len(all.Items))
	for i, item := range all.Items {
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &items[i]); err != nil {
			return nil, err
		}
	}
	return items, nil
}

func (r *run) fencingCases(ctx context.Context) ([]v1alpha1.FencingCase, error) {
	return list[v1alpha1.FencingCase](ctx, r, v1alpha1.FencingCases)
}

func (r *run) fencingMachines(ctx context.Context) ([]v1alpha1.FencingMachine, error) {
	machines, err := list[v1alpha1.FencingMachine](ctx, r, v1alpha1.FencingMachines)
	if err == nil && len(machines) != len(r.bed.Machines) {
		return nil, fmt.Errorf("there are %d FencingMachines, want %d", len(machines), len(r.bed.Machines))
	}
	return machines, err
}

// openCase returns the open case of a machine's node.
func (r *run) openCase(ctx context.Context, m *testbed.Machine) (v1alpha1.FencingCase, error) {
	cases, err := r.fencingCases(ctx)
	for _, c := range cases {
		if c.Spec.NodeName == m.Name() && c.Status.ClosedAt == nil {
			return c, nil
		}
	}
	return v1alpha1.FencingCase{}, errors.Join(err, fmt.Errorf("%s has no open case", m.Name()))
}

func (r *run) machine(node string) *testbed.Machine {
	for _, m := range r.bed.Machines {
		if m.Name() == node {
			return m
		}
	}
	r.fail(fmt.Errorf("there is no machine %q", node))
	return r.bed.Machines[0] // no later step runs
}

// leader returns the pod of nodefence's leader, which must have renewed its Lease after since.
func (r *run) leader(ctx context.Context, since time.Time) (*corev1.Pod, error) {
	lease, err := r.bed.Client.CoordinationV1().Leases("nodefence").Get(ctx, "nodefence", metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	holder, renewed := lease.Spec.HolderIdentity, lease.Spec.RenewTime
	if holder == nil || !strings.Contains(*holder, "-") || renewed == nil || renewed.Time.Before(since) {
		return nil, errors.New("nodefence has no leader")
	}
	// The identity is the pod's name and a process ID.
	return r.bed.Client.CoreV1().Pods("nodefence").Get(ctx, (*holder)[:strings.LastIndex(*holder, "-")], metav1.GetOptions{})
}

func outOfService(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
}

func podReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

func (r *run) awaitNodes() {
	since := time.Now()
	r.await("all nodes are healthy", func(ctx context.Context) error { return r.checkNodes(ctx, since) })
}

// checkNodes checks that all nodes are Ready and untainted, and have sent a heartbeat after since.
func (r *run) checkNodes(ctx context.Context, since time.Time) error {
	for _, m := range r.bed.Machines {
		lease, err := r.bed.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, m.Name(), metav1.GetOptions{})
		if err != nil {
			return err
		}
		if lease.Spec.RenewTime == nil || lease.Spec.RenewTime.Time.Before(since) {
			return fmt.Errorf("%s has sent no heartbeat", m.Name())
		}
		n, err := r.bed.Client.CoreV1().Nodes().Get(ctx, m.Name(), metav1.GetOptions{})
		if err != nil {
			return err
		}
		if controlplane.Ready(n) != corev1.ConditionTrue || len(n.Spec.Taints) > 0 {
			return fmt.Errorf("%s is not Ready, or has taints", m.Name())
		}
	}
	return nil
}

// awaitSteady waits until the nodes are healthy, the writer writes, and nodefence is ready and idle.
func (r *run) awaitSteady() {
	since := time.Now()
	r.awaitNodes()
	r.awaitWrites()
	if !r.hasNodefence() {
		return
	}
	r.await("nodefence is ready and idle", func(ctx context.Context) error {
		_, err := r.leader(ctx, since)
		return errors.Join(err, r.checkPodsReady(ctx), r.checkIdle(ctx), r.checkArmed(ctx, since))
	})
}

func (r *run) checkPodsReady(ctx context.Context) error {
	pods, err := r.bed.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, p := range pods.Items {
		if !podReady(&p) {
			return fmt.Errorf("the pod %s is not ready", p.Name)
		}
	}
	return nil
}

func (r *run) checkIdle(ctx context.Context) error {
	machines, machinesErr := r.fencingMachines(ctx)
	for _, m := range machines {
		// checkArmed checks the only watchdog that is tested.
		if c := meta.FindStatusCondition(m.Status.Conditions, "Fenceable"); c == nil || c.Status != metav1.ConditionTrue && c.Reason != "NotCovered" {
			return fmt.Errorf("%s is not fenceable: %v", m.Name, m.Status.Conditions)
		}
	}
	cases, err := r.fencingCases(ctx)
	for _, c := range cases {
		if c.Status.ClosedAt == nil {
			return fmt.Errorf("the case %s is open", c.Name)
		}
	}
	return errors.Join(machinesErr, err)
}

// checkArmed checks that the agents have renewed their Leases, and that node-1's watchdog is armed.
func (r *run) checkArmed(ctx context.Context, since time.Time) error {
	if r.Setup != byHelm {
		return nil
	}
	for i, m := range r.bed.Machines {
		lease, err := r.bed.Client.CoordinationV1().Leases(protocol.Namespace).Get(ctx, m.Name(), metav1.GetOptions{})
		if err != nil {
			return err
		}
		statement, err := protocol.Parse(lease.Annotations[protocol.StatementKey])
		if err != nil || lease.Spec.RenewTime == nil || lease.Spec.RenewTime.Time.Before(since) || i == 0 && !statement.Armed {
			return errors.Join(err, fmt.Errorf("the agent of %s is not renewing, or not armed: %s", m.Name(), statement.Why))
		}
	}
	return nil
}

// awaitWrites waits for the next acknowledged write.
func (r *run) awaitWrites() {
	since := time.Now()
	r.await("a write is acknowledged", func(context.Context) error {
		if r.bed.Writes.Latest().Received.Before(since) {
			return errors.New("no acknowledgement has arrived")
		}
		return nil
	})
}
