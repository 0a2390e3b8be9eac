// Package finalizer adds nodefence's finalizer to Nodes and removes it, as fencing.Decision.KeepNode says.
//
// It writes in the background, so that a slow or rejected write never delays a taint. It keeps no intent: after each write,
// the node is reconciled again, which repeats the call if the Node still differs from the decision.
package finalizer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// writeTimeout outlasts an admission webhook that ran on the failed node, and fails open after its default of 10 seconds.
	writeTimeout = 15 * time.Second
	// settleFor lets the cache show a write, and retryAfter follows a failed one.
	settleFor, retryAfter = time.Second, 5 * time.Second
	// maxWrites bounds the concurrent writes. They bypass the rate limit, because they race the cloud controller manager.
	maxWrites = 8
	// maxConflicts bounds the immediate retries. Kubernetes writes to a newly NotReady node several times within milliseconds.
	maxConflicts = 5
)

// Keeper maintains the finalizer.
type Keeper struct {
	Kube     *kube.Cluster
	Reporter *reporting.Reporter
	// Log must limit repeated entries.
	Log *zap.Logger
	// Background runs a task during the leader's term, and Wake reconciles a node.
	Background func(func(context.Context))
	Wake       func(node string)

	// busy holds the names of the nodes that are being written.
	busy  sync.Map
	slots *semaphore.Weighted
}

// New completes a Keeper whose exported fields are set.
func New(k *Keeper) *Keeper {
	k.slots = semaphore.NewWeighted(maxWrites)
	return k
}

// Add starts to add the finalizer, unless the Node has it or is already being deleted.
func (k *Keeper) Add(node string) {
	if n, ok := k.Kube.Node(node); ok && lacks(n) {
		k.start(n, k.add)
	}
}

// Remove starts to remove the finalizer, if the Node has it.
func (k *Keeper) Remove(node string) {
	if n, ok := k.Kube.Node(node); ok && has(n) {
		k.start(n, k.RemoveNow)
	}
}

func has(n *corev1.Node) bool { return slices.Contains(n.Finalizers, kube.Finalizer) }

// lacks reports whether the finalizer is missing and can be added. The API server rejects new finalizers during a deletion.
func lacks(n *corev1.Node) bool { return !has(n) && n.DeletionTimestamp == nil }

func (k *Keeper) start(n *corev1.Node, write func(context.Context, *corev1.Node) error) {
	if _, busy := k.busy.LoadOrStore(n.Name, true); busy {
		return
	}
	k.Background(func(ctx context.Context) {
		defer k.Wake(n.Name)
		defer k.busy.Delete(n.Name)
		pause := settleFor
		err := k.inSlot(ctx, func(ctx context.Context) error { return write(ctx, n) })
		if err != nil && ctx.Err() == nil {
			k.warn(n, err)
			pause = retryAfter
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	})
}

func (k *Keeper) inSlot(ctx context.Context, write func(context.Context) error) error {
	if err := k.slots.Acquire(ctx, 1); err != nil {
		return err
	}
	defer k.slots.Release(1)
	ctx, cancel := context.WithTimeout(kube.WithoutRateLimit(ctx), writeTimeout)
	defer cancel()
	return write(ctx)
}

func (k *Keeper) add(ctx context.Context, cached *corev1.Node) error {
	err := kube.ErrChanged
	for i := 0; i < maxConflicts && errors.Is(err, kube.ErrChanged); i++ {
		err = k.tryAdd(ctx, cached)
	}
	switch {
	case err == nil, apierrors.IsNotFound(err):
		return nil
	case apierrors.IsForbidden(err), errors.Is(err, kube.ErrChanged):
		err = fmt.Errorf("set the Helm value finalizer or, without Helm, run `nodefence manifests rbac/limits.yaml rbac/finalizer/finalizer.yaml | kubectl apply -f -` with this version: %w", err)
	}
	return fmt.Errorf("add the finalizer, without which a deletion of the Node would prevent its failover: %w", err)
}

// tryAdd makes its patch depend on the Node's resource version, so that it cannot overwrite another controller's finalizer.
func (k *Keeper) tryAdd(ctx context.Context, cached *corev1.Node) error {
	if err := term.Check(ctx); err != nil {
		return err
	}
	n, err := k.Kube.Client.CoreV1().Nodes().Get(ctx, cached.Name, metav1.GetOptions{})
	if err != nil || n.UID != cached.UID || !lacks(n) {
		return err
	}
	return k.Kube.PatchNode(ctx, n.Name, []kube.PatchOp{
		{Op: "test", Path: "/metadata/resourceVersion", Value: n.ResourceVersion},
		{Op: "add", Path: "/metadata/finalizers", Value: append(n.Finalizers, kube.Finalizer)},
	})
}

// RemoveNow removes the finalizer if n has it. That completes a pending deletion, unless the Node has other finalizers.
func (k *Keeper) RemoveNow(ctx context.Context, n *corev1.Node) error {
	if !has(n) {
		return nil
	}
	if err := term.Check(ctx); err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata":{"uid":%q,"$deleteFromPrimitiveList/finalizers":[%q]}}`, n.UID, kube.Finalizer)
	_, err := k.Kube.Client.CoreV1().Nodes().Patch(ctx, n.Name, types.StrategicMergePatchType, patch, metav1.PatchOptions{FieldManager: "nodefence"})
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("remove the finalizer %s, which blocks the deletion of node %s: %w", kube.Finalizer, n.Name, err)
	}
	return nil
}

func (k *Keeper) warn(n *corev1.Node, err error) {
	k.Log.Warn("failed to change the Node's finalizers; retrying", zap.String("node", n.Name), zap.Error(err))
	node := &corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID}
	k.Reporter.Event(node, corev1.EventTypeWarning, string(fencing.ReasonActionStuck), "nodefence failed to "+err.Error())
}
