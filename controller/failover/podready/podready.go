// Package podready takes the pods of a dead node out of their Services.
//
// The node lifecycle controller marks a node's pods as not ready only when it changes the node's Ready condition itself
// (https://github.com/kubernetes/kubernetes/issues/125618). With taint.fast, nodefence changes the condition first, so it has to
// mark the pods too. A running kubelet reverts both changes.
package podready

import (
	"context"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/fencing"
)

const (
	checkEvery = 3 * time.Second
	retryAfter = 15 * time.Second
	// probeTimeout bounds the only call that precedes the taint. An admission webhook for pods may have run on the dead node.
	probeTimeout = time.Second
	// markTimeout outlasts such a webhook if it fails open after its default timeout of 10 seconds.
	markTimeout = 15 * time.Second
)

// Marker sets the Ready condition of pods to False.
type Marker struct {
	Clock    clock.Clock
	Kube     *kube.Cluster
	Reporter *reporting.Reporter
	// Log must limit repeated entries.
	Log *zap.Logger
}

// Permitted reports whether nodefence may mark the pods that would outlast the node's taint. It finds out by marking one, so the
// machine must be proved off. If it returns false, the caller must leave the node's Ready condition to Kubernetes.
func (m *Marker) Permitted(ctx context.Context, n *corev1.Node, effect fencing.TaintEffect) bool {
	pods := m.serving(n.Name)
	i := slices.IndexFunc(pods, func(p *corev1.Pod) bool {
		return effect == fencing.NoSchedule || slices.ContainsFunc(p.Spec.Tolerations, func(t corev1.Toleration) bool { return t.Key == "" || t.Key == kube.OutOfServiceTaint })
	})
	if i < 0 {
		return true
	}
	err := m.Mark(ctx, pods[i], probeTimeout)
	if !Denied(err) {
		return true // Run retries any other failure.
	}
	m.warn(n, "taint.fast is waiting for Kubernetes to mark the node NotReady, because nodefence may not take its pods out of their Services", err)
	return false
}

// Run marks the pods of every node that nodefence has marked NotReady, until ctx ends. It relies only on the Node's condition, so
// it also completes the work of an earlier leader.
func (m *Marker) Run(ctx context.Context) {
	for wait := checkEvery; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = checkEvery
		for _, o := range m.Kube.Nodes.GetStore().List() {
			n, ok := o.(*corev1.Node)
			if !ok || !markedByUs(n) {
				continue
			}
			err := m.markAll(ctx, n.Name)
			if err != nil && ctx.Err() == nil {
				m.warn(n, "Services still send traffic to pods on the node, although its machine is off", err)
				wait = retryAfter
			}
		}
	}
}

// markAll returns the last error. One rejected pod does not keep the others in their Services.
func (m *Marker) markAll(ctx context.Context, node string) (last error) {
	for _, pod := range m.serving(node) {
		if n, ok := m.Kube.Node(node); !ok || !markedByUs(n) {
			return nil
		}
		if err := term.Check(ctx); err != nil {
			return err
		}
		// Nothing cancels this call if the pod is deleted meanwhile. After a conflict, the next pass tries again.
		err := m.mark(ctx, pod, fmt.Sprintf(`{"uid":%q,"resourceVersion":%q}`, pod.UID, pod.ResourceVersion), markTimeout)
		if err != nil {
			last = err
		}
	}
	return last
}

func markedByUs(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown && c.Reason == kube.NotReadyReason
	})
}

// serving returns the node's pods that count as ready endpoints, which a terminating pod does not.
func (m *Marker) serving(node string) []*corev1.Pod {
	pods, _ := m.Kube.PodsOn(node) // It fails only if the cache has no such index.
	return slices.DeleteFunc(pods, func(p *corev1.Pod) bool {
		return p.DeletionTimestamp != nil || !slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
	})
}

// Mark marks one pod by its UID. It is no error if the pod is gone.
//
// The UID protects a replacement of the same name only if that exists before the admission webhooks are called. Afterwards, the API
// server removes a half-deleted pod by name (k8s.io/apiserver, deleteWithoutFinalizers). So end the call once the pod is gone.
func (m *Marker) Mark(ctx context.Context, pod *corev1.Pod, timeout time.Duration) error {
	return m.mark(ctx, pod, fmt.Sprintf(`{"uid":%q}`, pod.UID), timeout)
}

// mark patches the pod if its metadata matches the JSON object in preconditions.
func (m *Marker) mark(ctx context.Context, pod *corev1.Pod, preconditions string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	patch := fmt.Appendf(nil, `{"metadata":%s,"status":{"conditions":[{"type":"Ready","status":"False","reason":%q,"lastTransitionTime":%q}]}}`,
		preconditions, kube.NotReadyReason, m.Clock.Now().UTC().Format(time.RFC3339))
	_, err := m.Kube.Client.CoreV1().Pods(pod.Namespace).Patch(ctx, pod.Name, types.StrategicMergePatchType, patch, metav1.PatchOptions{FieldManager: "nodefence"}, "status")
	cause, _ := apierrors.StatusCause(err, metav1.CauseTypeFieldValueInvalid)
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) || cause.Field == "metadata.uid" {
		return nil
	}
	return fmt.Errorf("mark pod %s/%s as not ready: %w", pod.Namespace, pod.Name, err)
}

// Denied reports whether RBAC, an admission policy or a webhook rejected a request.
func Denied(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

func (m *Marker) warn(n *corev1.Node, what string, err error) {
	if apierrors.IsForbidden(err) {
		what += "; upgrade the Helm release or, without Helm, run `nodefence manifests rbac/limits.yaml rbac/fast/fast.yaml | kubectl apply -f -` with this version"
	}
	m.Log.Warn(what, zap.String("node", n.Name), zap.Error(err))
	node := &corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID}
	m.Reporter.Event(node, corev1.EventTypeWarning, string(fencing.ReasonFastLane), what+": "+err.Error())
}
