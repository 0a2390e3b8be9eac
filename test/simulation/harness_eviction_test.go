package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/kube"
)

type evictionState struct {
	fullNodeState
	// refusesEarlyDeletion applies the admission policy of earlier versions, which protects every pod that is not terminating.
	refusesEarlyDeletion atomic.Bool
	// podWebhookDown makes the API server refuse every deletion of a pod.
	podWebhookDown atomic.Bool
	// deletionWebhook, if set, is called for each write of nodefence's deletions. podWrites makes each such write atomic.
	deletionWebhook func(context.Context, *corev1.Pod) error
	podWrites       sync.Mutex
	// statusWebhookDelay, if set, is how long a webhook for pods/status takes for each attempt to apply a patch.
	statusWebhookDelay time.Duration
	// refusedUnder has the NoExecute taints under which Kubernetes last failed to evict a node's pods.
	refusedUnder map[string]string
	// anyEvicted is set once the Eviction API has been used.
	anyEvicted    atomic.Bool
	taintRenewals atomic.Int64
}

var errPodWebhookDown = apierrors.NewInternalError(errors.New(`failed calling webhook "policy.example.com": no endpoints available`))

// evict makes workloads leave a node with the taint: pods after two seconds, volumes after four.
func (w *world) evict(node string) {
	n := w.node(node)
	if n == nil || !hasTaint(n, kube.OutOfServiceTaint) {
		delete(w.evicting, node)
		delete(w.refusedUnder, node)
		return
	}
	if w.evicting[node].IsZero() {
		w.evicting[node] = time.Now()
	}
	since := time.Since(w.evicting[node])
	if _, full := w.evictedUnder[node]; full || w.evictionRefused(n) || w.keepPods {
		return
	}
	// A deferred taint evicts nothing, but releases the volumes of the pods that have gone.
	deferred := taintDeferred(n)
	if since >= 2*time.Second && !deferred {
		w.deletePods(node)
	}
	mounted := w.inUse(node) || deferred && w.hasPod("db-"+node)
	if since >= 4*time.Second && !mounted {
		w.deleteAttachments(node)
	}
}

// evictionRefused follows pkg/controller/tainteviction of k8s.io/kubernetes v1.37.2. Its five attempts are 10 ms apart, so they
// fail together, and only a change of the node's NoExecute taints leads to more.
func (w *world) evictionRefused(n *corev1.Node) bool {
	down := w.podWebhookDown.Load()
	if !down && w.refusedUnder[n.Name] == "" || !slices.ContainsFunc(w.pods(n.Name), w.mustLeave) {
		return false
	}
	taints := noExecuteTaints(n)
	if !down && w.refusedUnder[n.Name] != taints {
		delete(w.refusedUnder, n.Name)
		return false
	}
	if w.refusedUnder == nil {
		w.refusedUnder = map[string]string{}
	}
	w.refusedUnder[n.Name] = taints
	return true
}

func noExecuteTaints(n *corev1.Node) string {
	taints := ""
	for _, t := range n.Spec.Taints {
		if t.Effect == corev1.TaintEffectNoExecute {
			taints += fmt.Sprint(t.ToString(), t.TimeAdded)
		}
	}
	return taints
}

const deferredMark = "nodefence.io/out-of-service-deferred"

func taintDeferred(n *corev1.Node) bool { return kube.NodeFacts(n).Taint.Deferred }

func (c call) completesTaint() bool { return bytes.Contains(c.patch, []byte(`/effect"`)) }

// checkCompletion checks that a change of the taint's effect changes nothing else, and only a deferred taint (S10).
func (w *world) checkCompletion(c call) {
	o, _ := w.api.DryRunPatch(nodesResource, "", c.name, types.JSONPatchType, c.patch) // A patch that fails changes nothing.
	completed, applies := o.(*corev1.Node)
	if !applies {
		return
	}
	before, after := kube.NodeFacts(w.node(c.name)).Taint, kube.NodeFacts(completed).Taint
	want := before
	want.Deferred = false
	if !before.Deferred || after != want {
		w.violateFor(c.name, "S10: a change of the effect turns the taint %+v into %+v", before, after)
	}
}

// admitDeletion follows the admission policy nodefence-pods, and checks that the pod's machine is off (S1).
func (w *world) admitDeletion(pod *corev1.Pod) error {
	if node := pod.Spec.NodeName; w.node(node) != nil && !w.tainted(node) && w.state(node) == "Tainting" {
		w.checkOff("a pod is deleted before the taint", node)
		if pod.DeletionTimestamp == nil {
			w.violateFor(node, "S4: %s is deleted before the taint, although it is not terminating", pod.Name)
		}
	}
	if pod.DeletionTimestamp != nil {
		return nil
	}
	notReady := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionFalse
	})
	if !notReady || w.refusesEarlyDeletion.Load() || w.keepPods {
		return apierrors.NewInvalid(corev1.SchemeGroupVersion.WithKind("Pod").GroupKind(), pod.Name, nil)
	}
	w.checkOff("a running pod is deleted", pod.Spec.NodeName)
	return nil
}

// forceDeleteInTwoWrites follows Store.Delete of k8s.io/apiserver v0.37.2. The first write sets the grace period to 0, and the second
// removes a pod without finalizers. Each calls the webhooks, and does so again after a conflict.
func (p *process) forceDeleteInTwoWrites(ctx context.Context, pod *corev1.Pod) error {
	w := p.w
	if err := w.admitDeletion(pod); err != nil {
		return err
	}
	for uid := pod.UID; ; {
		if w.deletionWebhook != nil {
			if err := w.deletionWebhook(ctx, pod); err != nil {
				return err
			}
		}
		if done, err := w.writeDeletion(pod); done {
			return err
		}
		if pod = w.podNamed(pod.Namespace, pod.Name); pod == nil || pod.UID != uid {
			return errConflict
		}
		// delayCall has waited for this webhook's first call.
		if err := respondAfter(ctx, time.Duration(p.podWebhookTimeout.Load()), nil); err != nil {
			return err
		}
	}
}

// writeDeletion makes the next write of a forced deletion, unless the pod has changed since it was read.
func (w *world) writeDeletion(read *corev1.Pod) (done bool, err error) {
	w.podWrites.Lock()
	defer w.podWrites.Unlock()
	pod := w.podNamed(read.Namespace, read.Name)
	switch {
	case pod == nil, pod.ResourceVersion != read.ResourceVersion:
		return false, nil
	case betweenTwoWrites(pod):
		return true, w.api.remove(podsResource, pod.Namespace, pod.Name)
	}
	beginGracePeriod(pod, 0)
	_, err = w.api.update(podsResource, pod)
	return err == nil && len(pod.Finalizers) > 0, err
}

// patchThroughWebhook follows Store.Update of k8s.io/apiserver. Each attempt checks the preconditions and then calls the webhook. If
// an attempt after a conflict has read a half-deleted pod, it removes whichever pod has the name by then.
func (w *world) patchThroughWebhook(ctx context.Context, c call, kind types.PatchType) (object, error) {
	for retried := false; ; retried = true {
		read := w.podNamed(c.namespace, c.name)
		patched, err := w.api.DryRunPatch(podsResource, c.namespace, c.name, kind, c.patch)
		if err != nil {
			return nil, err
		}
		if read == nil || patched.GetUID() != read.UID || patched.GetResourceVersion() != read.ResourceVersion {
			return nil, errConflict
		}
		if err := respondAfter(ctx, w.statusWebhookDelay, nil); err != nil {
			return nil, err
		}
		if retried && betweenTwoWrites(read) {
			return patched, w.api.remove(podsResource, c.namespace, c.name)
		}
		if stored, err := w.api.update(podsResource, patched); !apierrors.IsConflict(err) {
			return stored, err
		}
	}
}

func betweenTwoWrites(pod *corev1.Pod) bool {
	return pod.DeletionGracePeriodSeconds != nil && *pod.DeletionGracePeriodSeconds == 0 && len(pod.Finalizers) == 0
}

// respondAfter returns the result of a webhook's call, which ends early if its request is cancelled.
func respondAfter(ctx context.Context, wait time.Duration, result error) error {
	if wait == 0 {
		return result
	}
	select {
	case <-time.After(wait):
		return result
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c call) renewsTaint() bool { return bytes.Contains(c.patch, []byte(`/timeAdded"`)) }

// checkRenewal checks a renewal whose preconditions are satisfied (S4, S10).
func (w *world) checkRenewal(c call) {
	o, _ := w.api.DryRunPatch(nodesResource, "", c.name, types.JSONPatchType, c.patch) // A patch that fails changes nothing.
	renewed, applies := o.(*corev1.Node)
	if !applies {
		return
	}
	w.taintRenewals.Add(1)
	before, after := kube.NodeFacts(w.node(c.name)), kube.NodeFacts(renewed)
	if !after.NotReady() || before.Taint.Case == "" || after.Taint != before.Taint {
		w.violateFor(c.name, "S10: a renewal turns the taint %+v into %+v while Ready is %s", before.Taint, after.Taint, after.Ready)
	}
}

var evictedCondition = corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "EvictionByEvictionAPI"}

// EvictV1 starts a pod's grace period. It ignores disruption budgets, which test/e2e covers with a real API server.
func (t podTable) EvictV1(ctx context.Context, e *policyv1.Eviction) error {
	_, err := t.p.callAPI(ctx, t.call("delete", e.Name), func() (object, error) {
		o, err := t.p.w.api.get(podsResource, t.ns, e.Name)
		pod, found := o.(*corev1.Pod)
		if !found || pod.DeletionTimestamp != nil {
			return o, err
		}
		pod = pod.DeepCopy()
		pod.UID = *e.DeleteOptions.Preconditions.UID // The update fails if this is another pod's.
		beginGracePeriod(pod, 30*time.Second)
		pod.Status.Conditions = append(pod.Status.Conditions, evictedCondition)
		t.p.w.anyEvicted.Store(true)
		return t.p.w.api.update(podsResource, pod)
	})
	return err
}

func beginGracePeriod(pod *corev1.Pod, grace time.Duration) {
	pod.DeletionTimestamp = new(metav1.NewTime(time.Now().Add(grace)))
	pod.DeletionGracePeriodSeconds = new(int64(grace.Seconds()))
}

// stopEvicted lets a working kubelet stop and remove its evicted pods.
func (w *world) stopEvicted(node string) {
	k := w.kubelets[node]
	works := k.running && !k.notReady && !k.cannotStopPods
	if !w.anyEvicted.Load() || !works || w.podWebhookDown.Load() {
		return
	}
	for _, pod := range w.pods(node) {
		if slices.Contains(pod.Status.Conditions, evictedCondition) {
			w.stopSystemPod(pod.DeepCopy())
		}
	}
}
