package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/fencing"
)

// PatchDeadline bounds the final safety check and the patch together. A patch that waits longer needs a new check.
const PatchDeadline = 5 * time.Second

// PatchOp is one operation of a JSON patch (RFC 6902).
type PatchOp struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value,omitempty"`
}

// TaintPatch returns a patch that adds the taint and its annotations atomically. It fails if the
// Node's UID or resource version has changed, and leaves other taints alone (S4, S10).
func TaintPatch(n *corev1.Node, kase fencing.Case) []PatchOp {
	ops := preconditions(n)
	taint := ourTaint(kase.Taint.Effect)
	since := metav1.NewTime(kase.Taint.IntendedAt.UTC())
	taint.TimeAdded = &since
	ops = append(ops, addTaint(n, taint))
	if n.Annotations == nil {
		ops = append(ops, PatchOp{"add", "/metadata/annotations", map[string]string{}})
	}
	return append(ops,
		PatchOp{"add", annotationPath(CaseAnnotation), kase.Name},
		PatchOp{"add", annotationPath(BootIDAnnotation), kase.BootID},
		PatchOp{"add", annotationPath(SinceAnnotation), since.Format(time.RFC3339)})
}

// DeferredTaintPatch is like TaintPatch, but the taint has the effect NoSchedule until Cluster.CompleteTaint changes it.
func DeferredTaintPatch(n *corev1.Node, kase fencing.Case) []PatchOp {
	kase.Taint.Effect = fencing.NoSchedule
	return append(TaintPatch(n, kase), PatchOp{"add", annotationPath(deferredAnnotation), kase.Taint.IntendedAt.UTC().Format(time.RFC3339)})
}

// CompleteTaint changes the effect of nodefence's deferred taint to NoExecute, in place. It fails if the Node has changed.
func (k *Cluster) CompleteTaint(ctx context.Context, n *corev1.Node) error {
	if !taintFacts(n).Deferred {
		return fmt.Errorf("change the effect of the taint of node %s: %w", n.Name, ErrChanged)
	}
	return k.PatchNode(ctx, n.Name, append(preconditions(n),
		PatchOp{"replace", fmt.Sprintf("/spec/taints/%d/effect", ourTaintIndex(n)), corev1.TaintEffectNoExecute},
		PatchOp{Op: "remove", Path: annotationPath(deferredAnnotation)}))
}

// ourTaintIndex returns the position of nodefence's taint, or -1.
func ourTaintIndex(n *corev1.Node) int {
	return slices.IndexFunc(n.Spec.Taints, func(t corev1.Taint) bool { return ours(n, &t) && t.Key == OutOfServiceTaint })
}

func addTaint(n *corev1.Node, taint corev1.Taint) PatchOp {
	if len(n.Spec.Taints) == 0 {
		return PatchOp{"add", "/spec/taints", []corev1.Taint{taint}}
	}
	return PatchOp{"add", "/spec/taints/-", taint}
}

// renewalShift is the smallest change of timeAdded that the API server stores.
const renewalShift = time.Second

// RenewTaint changes nodefence's taint in place, so that Kubernetes retries its evictions. It fails if the Node has changed.
//
// timeAdded alternates between its first value and a second earlier. It never advances, because whoever adopts the taint, in any
// version, takes it for the time from which the machine was off (S11).
func (k *Cluster) RenewTaint(ctx context.Context, n *corev1.Node) error {
	i := ourTaintIndex(n)
	if i < 0 {
		return fmt.Errorf("renew the taint of node %s: %w", n.Name, ErrChanged)
	}
	added := n.Spec.Taints[i].TimeAdded.UTC()
	first := intendedAt(n, added)
	next := first
	if added.Equal(first) {
		next = first.Add(-renewalShift)
	}
	return k.PatchNode(ctx, n.Name, append(preconditions(n),
		PatchOp{"replace", fmt.Sprintf("/spec/taints/%d/timeAdded", i), next.Format(time.RFC3339)},
		PatchOp{"replace", annotationPath(SinceAnnotation), next.Format(time.RFC3339)},
		PatchOp{"add", annotationPath(intendedAnnotation), first.Format(time.RFC3339)}))
}

// DryRunTaint submits a taint for admission, without storing it. The taint would be harmless even if it were stored.
func (k *Cluster) DryRunTaint(ctx context.Context, n *corev1.Node) error {
	body, err := json.Marshal(append(preconditions(n), addTaint(n, corev1.Taint{Key: dryRunTaint, Effect: corev1.TaintEffectPreferNoSchedule})))
	if err != nil {
		return fmt.Errorf("encode the patch of node %s: %w", n.Name, err)
	}
	_, err = k.Client.CoreV1().Nodes().Patch(ctx, n.Name, types.JSONPatchType, body, metav1.PatchOptions{FieldManager: "nodefence", DryRun: []string{metav1.DryRunAll}})
	return err
}

// UntaintPatch returns a patch that removes nodefence's taint and annotations, with the same
// preconditions. ok is false if there is no such taint.
func UntaintPatch(n *corev1.Node) (ops []PatchOp, ok bool) {
	ops = preconditions(n)
	for i := len(n.Spec.Taints) - 1; i >= 0; i-- { // backwards, so that the indexes stay valid
		// Match by time, because the configured effect may have changed.
		if t := n.Spec.Taints[i]; t.Key == OutOfServiceTaint && ours(n, &t) {
			path := fmt.Sprintf("/spec/taints/%d", i)
			ops = append(ops, PatchOp{"test", path + "/key", t.Key}, PatchOp{Op: "remove", Path: path})
			ok = true
		}
	}
	for _, a := range []string{CaseAnnotation, BootIDAnnotation, SinceAnnotation, intendedAnnotation, deferredAnnotation} {
		if _, there := n.Annotations[a]; there {
			ops = append(ops, PatchOp{Op: "remove", Path: annotationPath(a)})
		}
	}
	return ops, ok
}

func preconditions(n *corev1.Node) []PatchOp {
	return []PatchOp{
		{"test", "/metadata/uid", n.UID},
		{"test", "/metadata/resourceVersion", n.ResourceVersion},
	}
}

func annotationPath(key string) string {
	return "/metadata/annotations/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
}

// PatchNode patches a Node or its subresource. It returns ErrChanged if a precondition fails.
func (k *Cluster) PatchNode(ctx context.Context, node string, ops []PatchOp, subresource ...string) error {
	body, err := json.Marshal(ops)
	if err != nil {
		return fmt.Errorf("encode the patch of node %s: %w", node, err)
	}
	_, err = k.Client.CoreV1().Nodes().Patch(ctx, node, types.JSONPatchType, body, metav1.PatchOptions{FieldManager: "nodefence"}, subresource...)
	if apierrors.IsConflict(err) || apierrors.IsInvalid(err) {
		return fmt.Errorf("patch node %s: %w: %w", node, ErrChanged, err)
	}
	if err != nil {
		return fmt.Errorf("patch node %s: %w", node, err)
	}
	return nil
}

// ErrChanged means that a patch was not applied because the Node had changed. A denial by an
// admission policy looks the same.
var ErrChanged = errors.New("the Node has changed since the final safety check, or the change is not allowed")
