package story

import (
	"context"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const slowWebhookCall = 2 * time.Second

// SlowDownDeletions adds a webhook for pod deletions that takes slowWebhookCall per call. A forced deletion has two writes, and each calls it.
func (w *World) SlowDownDeletions(ctx context.Context) error {
	return w.ServeWebhook(ctx, registrationv1.Delete, "pods", func(ctx context.Context, _ *admissionv1.AdmissionRequest) bool {
		return pause(ctx, slowWebhookCall) == nil
	})
}

// HangSomeDeletions adds a webhook for pod deletions that has lost one of its three replicas. Every third call hangs until
// the API server gives up. From 10 seconds after the first taint, the webhook responds to all new calls.
func (w *World) HangSomeDeletions(ctx context.Context) error {
	const replicas, recoversAfter = 3, 10 * time.Second
	var calls atomic.Int64
	return w.ServeWebhook(ctx, registrationv1.Delete, "pods", func(ctx context.Context, _ *admissionv1.AdmissionRequest) bool {
		tainted := w.watch.firstTaint()
		recovered := !tainted.IsZero() && time.Since(tainted) > recoversAfter
		if recovered || calls.Add(1)%replicas != 0 {
			return true
		}
		<-ctx.Done()
		return false
	})
}

// RefuseEarlyDeletions restores the admission rule of earlier versions, under which nodefence may delete only terminating pods.
func (w *World) RefuseEarlyDeletions(ctx context.Context) error {
	const patch = `[{"op":"replace","path":"/spec/validations/0/expression","value":"request.operation != 'DELETE' || has(oldObject.metadata.deletionTimestamp)"}]`
	_, err := w.Cluster.Admin.AdmissionregistrationV1().ValidatingAdmissionPolicies().Patch(ctx, "nodefence-pods", types.JSONPatchType, []byte(patch), metav1.PatchOptions{})
	return err
}
