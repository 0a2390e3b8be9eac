package story

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// ConfirmAfterEviction waits until Kubernetes has evicted the pods of a failed node, and then runs confirm-off.
func (w *World) ConfirmAfterEviction(ctx context.Context, n *Node) error {
	if err := w.awaitEviction(ctx, n); err != nil {
		return err
	}
	return w.confirmOff(ctx, n)
}

// ConfirmDuringEviction runs confirm-off as soon as the tolerations on a failed node have expired, and Kubernetes has evicted a pod.
func (w *World) ConfirmDuringEviction(ctx context.Context, n *Node) error {
	err := wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, 10*time.Minute, true, func(context.Context) (bool, error) {
		return w.watch.countPods(n, podRecord.evicted) > 0, nil
	})
	if err != nil {
		return fmt.Errorf("wait for the start of Kubernetes' eviction: %w", err)
	}
	return w.confirmOff(ctx, n)
}

// ConfirmBeforeCollector is like ConfirmAfterEviction, but with the worst timing: the taint arrives just before a pass
// of the pod garbage collector. The command's duration varies too much for that, so it starts early, and a webhook
// for Nodes delays the taint by less than headStart.
func (w *World) ConfirmBeforeCollector(ctx context.Context, n *Node) error {
	const headStart, taintPropagation, webhookSetup = time.Second, 15 * time.Millisecond, 2 * time.Second
	if err := w.Cluster.ProbeCollector(ctx); err != nil {
		return err
	}
	if err := w.awaitEviction(ctx, n); err != nil {
		return err
	}
	pass, err := w.Cluster.NextCollectorPass(ctx, webhookSetup+headStart)
	if err != nil {
		return err
	}
	if err := w.delayTaintUntil(ctx, pass.Add(-taintPropagation)); err != nil {
		return err
	}
	if err := pause(ctx, time.Until(pass)-headStart); err != nil {
		return err
	}
	return w.confirmOff(ctx, n)
}

func (w *World) delayTaintUntil(ctx context.Context, at time.Time) error {
	return w.ServeWebhook(ctx, registrationv1.Update, "nodes", func(ctx context.Context, r *admissionv1.AdmissionRequest) bool {
		var n corev1.Node
		if err := json.Unmarshal(r.Object.Raw, &n); err != nil {
			return false
		}
		return !outOfService(&n) || pause(ctx, time.Until(at)) == nil
	})
}

func (w *World) confirmOff(ctx context.Context, n *Node) error {
	admin := user{w: w, name: "admin", kubeconfig: w.Cluster.Kubeconfig()}
	return admin.run(ctx, "confirm-off", n.Name, "--reason", "the machine has no power")
}

// awaitEviction waits until the node's stateful pods are terminating, and Kubernetes has no more deletions queued.
func (w *World) awaitEviction(ctx context.Context, n *Node) error {
	deletedStateful := func(p podRecord) bool { return p.hasDisk() && p.deleted() }
	if err := w.awaitSettled(ctx, func() bool { return w.watch.countPods(n, deletedStateful) == statefulPods }); err != nil {
		return fmt.Errorf("wait for Kubernetes' eviction: %w", err)
	}
	return nil
}

func (s *watcher) countPods(n *Node, matches func(podRecord) bool) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.pods {
		if p.Spec.NodeName == n.Name && matches(p) {
			count++
		}
	}
	return count
}
