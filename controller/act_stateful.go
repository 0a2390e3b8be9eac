package controller

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/internal/podready"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// maxDeletions bounds the stateful pods of one node that are deleted concurrently.
	maxDeletions = 8
	// collectedAfter is how long after the taint a terminating pod is left to the pod garbage collector, which may have queued it by
	// then. That deletes by name, and without a grace period.
	collectedAfter = 2 * time.Second
)

// observeStatefulPods adds what fencing needs to move the stateful pods before Kubernetes' eviction.
func (c *Controller) observeStatefulPods(o *fencing.Observation, kase *fencing.Case, p *fencing.Policy) {
	taint := &o.Node.Taint
	if p.Fast && o.Node.NotReady() && (taint.Deferred || !taint.Present) {
		o.Workloads.Stateful = len(c.statefulPods(kase, o.Node.Name))
	}
	proceeds := taint.Deferred && o.Node.Paused == "" && p.Mode != fencing.Observe
	o.Deferral = c.deferrals.Observe(o.Node.Name, proceeds, o.Workloads.Stateful, o.Now)
}

func (c *Controller) statefulPods(kase *fencing.Case, node string) []*corev1.Pod {
	var notReadyFor time.Duration
	if !kase.NotReadySince.IsZero() {
		notReadyFor = c.clock.Now().Sub(kase.NotReadySince)
	}
	return c.kube.StatefulPods(node, notReadyFor)
}

// forceDelete deletes the pods that the Node's taint calls for.
func (c *Controller) forceDelete(ctx context.Context, kase *fencing.Case, n *corev1.Node) error {
	if !kube.NodeFacts(n).Taint.Deferred {
		return c.kube.ForceDelete(ctx, n)
	}
	// The back-off after a failed reconcile would delay the change to NoExecute.
	if err := c.deleteStatefulPods(ctx, kase); err != nil {
		c.retryLog.Warn("failed to delete a stateful pod, so it may have to wait for Kubernetes' eviction", zap.String("node", n.Name), zap.Error(err))
	}
	return nil
}

// deleteStatefulPods returns the first error. One refused pod does not keep the others on the node.
func (c *Controller) deleteStatefulPods(ctx context.Context, kase *fencing.Case) error {
	now := c.clock.Now()
	ctx, cancel := context.WithTimeout(ctx, c.deferrals.Deadline(kase.Node).Sub(now))
	defer cancel()
	pods := c.statefulPods(kase, kase.Node)
	if now.Sub(c.attempts.taintedAt(kase.Node)) > collectedAfter {
		pods = slices.DeleteFunc(pods, func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil })
	}
	var deleted, refused atomic.Bool
	var g errgroup.Group
	g.SetLimit(maxDeletions)
	for _, pod := range pods {
		g.Go(func() error {
			err := c.deleteStatefulPod(ctx, pod)
			switch {
			case err == nil:
				deleted.Store(true)
			case podready.Denied(err):
				refused.Store(true)
			}
			return err
		})
	}
	err := g.Wait()
	c.deferrals.Attempted(kase.Node, deleted.Load(), refused.Load(), c.clock.Now())
	if refused.Load() {
		c.queue.Add(kase.Node) // No watch event may follow.
	}
	return err
}

// deleteStatefulPod marks the pod first, because the admission policy protects a pod unless it is terminating or not ready.
func (c *Controller) deleteStatefulPod(ctx context.Context, pod *corev1.Pod) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if pod.DeletionTimestamp == nil {
		// A denial does not matter if Kubernetes has marked the pod already.
		if err := c.pods.Mark(ctx, pod, fencing.DeleteStatefulWithin); err != nil && !podready.Denied(err) {
			return err
		}
	}
	return c.kube.ForceDeletePod(ctx, pod)
}
