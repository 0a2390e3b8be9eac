package detectors

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/fencing"
)

// updateAll writes outcomes to the resources until ctx ends.
func (t *Tracker) updateAll(ctx context.Context) {
	tick := time.NewTicker(messageEvery)
	defer tick.Stop()
	for {
		withMessages := false
		select {
		case <-ctx.Done():
			return
		case <-t.dirty:
		case <-tick.C:
			withMessages = true
		}
		for _, o := range t.informer.GetStore().List() {
			if u, ok := o.(*unstructured.Unstructured); ok {
				t.updateOne(ctx, remediation{u}, withMessages)
			}
		}
	}
}

// updateOne updates one resource. It skips a change of messages alone unless withMessages is set.
func (t *Tracker) updateOne(ctx context.Context, r remediation, withMessages bool) {
	to, known := t.outcome(r.node())
	if !known {
		return // The node has not been reconciled yet.
	}
	var err error
	switch {
	case r.GetDeletionTimestamp() != nil:
		if r.hasFinalizer() && !t.awaitsUntaint(r.node(), to) {
			err = t.setFinalizers(ctx, r, slices.DeleteFunc(slices.Clone(r.GetFinalizers()), func(f string) bool { return f == finalizer }))
		}
	case !r.hasFinalizer(): // The conditions follow when the watch delivers this change.
		err = t.setFinalizers(ctx, r, append(slices.Clone(r.GetFinalizers()), finalizer))
	default:
		if r.timedOut() && !to.refuted {
			to = timedOutOutcome
		}
		err = t.setConditions(ctx, t.remediations(), r, to, withMessages)
	}
	// A conflict or a missing resource only means that the cache is behind.
	if err != nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
		t.RetryLog.Warn("failed to report a node's status to its detector; retrying", zap.String("node", r.node()), zap.String("fencingremediation", r.GetName()), zap.Error(err))
	}
}

// awaitsUntaint reports whether the node is Ready but still has nodefence's taint. It reads the cached Node, because a
// detector deletes its resource as soon as the node is Ready, which may be before the next reconcile has ended.
func (t *Tracker) awaitsUntaint(node string, to Outcome) bool {
	if t.Node != nil {
		n, exists := t.Node(node)
		to.ready = exists && kube.ReadyStatus(n) == fencing.ReadyTrue
	}
	return to.tainted && to.ready
}

// setFinalizers replaces the finalizers, unless the resource has changed.
func (t *Tracker) setFinalizers(ctx context.Context, r remediation, finalizers []string) error {
	return patch(ctx, t.remediations(), r, map[string]any{"metadata": map[string]any{"resourceVersion": r.GetResourceVersion(), "finalizers": finalizers}})
}

// setConditions writes the outcome, unless the resource has changed: a stale copy may lack an answer.
func (t *Tracker) setConditions(ctx context.Context, in dynamic.ResourceInterface, r remediation, to Outcome, withMessages bool) error {
	has := r.conditions()
	next := to.conditions(has, metav1.NewTime(t.Clock.Now()))
	if reflect.DeepEqual(has, next) || !withMessages && equalExceptMessages(has, next) {
		return nil
	}
	return patch(ctx, in, r, map[string]any{"metadata": map[string]any{"resourceVersion": r.GetResourceVersion()}, "status": map[string]any{"conditions": next}}, "status")
}

func equalExceptMessages(has, next []metav1.Condition) bool {
	return slices.EqualFunc(has, next, func(a, b metav1.Condition) bool {
		return a.Type == b.Type && a.Status == b.Status && a.Reason == b.Reason
	})
}

func patch(ctx context.Context, in dynamic.ResourceInterface, r remediation, fields map[string]any, subresources ...string) error {
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	if err := term.Check(ctx); err != nil {
		return err
	}
	_, err = in.Patch(ctx, r.GetName(), types.MergePatchType, body, metav1.PatchOptions{}, subresources...)
	return err
}
