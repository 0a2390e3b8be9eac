package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
	if len(n.Spec.Taints) == 0 {
		ops = append(ops, PatchOp{"add", "/spec/taints", []corev1.Taint{taint}})
	} else {
		ops = append(ops, PatchOp{"add", "/spec/taints/-", taint})
	}
	if n.Annotations == nil {
		ops = append(ops, PatchOp{"add", "/metadata/annotations", map[string]string{}})
	}
	return append(ops,
		PatchOp{"add", annotationPath(CaseAnnotation), kase.Name},
		PatchOp{"add", annotationPath(BootIDAnnotation), kase.BootID},
		PatchOp{"add", annotationPath(SinceAnnotation), since.Format(time.RFC3339)})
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
	for _, a := range []string{CaseAnnotation, BootIDAnnotation, SinceAnnotation} {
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
