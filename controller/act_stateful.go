package controller

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/failover/statefulpods"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// evictionTime is how long Kubernetes may need to evict a full node's pods. An eviction that is due for longer has probably failed.
const evictionTime = 25 * time.Second

// observeStatefulPods adds what fencing needs to move the stateful pods before Kubernetes' eviction.
func (c *Controller) observeStatefulPods(o *fencing.Observation, kase *fencing.Case, p *fencing.Policy) {
	node, taint := o.Node.Name, &o.Node.Taint
	proceeds := o.Node.Paused == "" && p.Mode != fencing.Observe
	if proceeds && taint.Deferred {
		o.Deferral, o.Workloads.Stateful = c.podDeleter.Observe(node, p.Fast && o.Node.NotReady(), o.Now)
		return
	}
	if taint.Present || kase.State != fencing.Tainting {
		c.podDeleter.Forget(node)
	}
	if p.Fast && o.Node.NotReady() && !taint.Present {
		notReadyFor := c.notReadyFor(kase)
		pods := c.kube.StatefulPods(node, notReadyFor)
		o.Workloads.Stateful = len(pods)
		o.Workloads.StatefulEvicting = len(c.kube.StatefulPods(node, notReadyFor-evictionTime)) > len(pods)
		o.Workloads.StatefulTerminating = slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil })
	}
}

func (c *Controller) notReadyFor(kase *fencing.Case) time.Duration {
	if kase.NotReadySince.IsZero() {
		return 0
	}
	return c.clock.Now().Sub(kase.NotReadySince)
}

func (c *Controller) podsToDelete(node string) statefulpods.Pods {
	kase, _ := c.memory.Cases.Get(node)
	stateful := c.kube.StatefulPods(node, c.notReadyFor(&kase)) // It is read first, so that a pod that All lacks is really gone.
	all, _ := c.kube.PodsOn(node)                               // It fails only if the cache has no such index.
	return statefulpods.Pods{All: all, Stateful: stateful, TaintedAt: c.attempts.taintedAt(node)}
}

// deletesStatefulPods reports whether an action starts or continues the deletions before Kubernetes' eviction.
func deletesStatefulPods(a fencing.Action) bool {
	return a.Kind == fencing.ActionForceDelete && a.Deferred
}

// checkStatefulDeletion is the final safety check for those deletions (S4, S8). It reports whether the Node has the taint.
func (c *Controller) checkStatefulDeletion(ctx context.Context, node string) (tainted bool, err error) {
	if err := c.election.MayAct(kube.PatchDeadline); err != nil {
		return false, err
	}
	kase, _ := c.memory.Cases.Get(node)
	n, err := c.finalCheck(ctx, kase, fencing.ActionForceDelete)
	if errors.Is(err, errForbidden) {
		return false, fmt.Errorf("%w: %w", statefulpods.ErrForbidden, err)
	}
	if err != nil {
		return false, err
	}
	taint := kube.NodeFacts(n).Taint
	if taint.Present && !taint.Deferred {
		return true, fmt.Errorf("%w: Kubernetes is already evicting the pods", statefulpods.ErrForbidden)
	}
	return taint.Present, nil
}

// awaitsDeletions reports whether the node's taint must still wait for the deletion of terminating pods, and then queues the node
// for later. Waiting here would hold a slot that another taint needs.
func (c *Controller) awaitsDeletions(node string) bool {
	wait := c.podDeleter.TaintDelay(node)
	if wait > 0 {
		c.queue.AddAfter(node, wait)
	}
	return wait > 0
}

func (c *Controller) deleteStatefulPod(ctx context.Context, pod *corev1.Pod) error {
	kase, _ := c.memory.Cases.Get(pod.Spec.NodeName)
	begin := c.clock.Now()
	err := c.kube.ForceDeletePod(ctx, pod)
	c.tracer.Action(kase, fencing.ActionForceDelete, begin, c.clock.Now(), err)
	return err
}
