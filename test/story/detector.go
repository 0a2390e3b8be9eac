package story

import (
	"context"
	"fmt"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
)

// healthCheckObjects is a minimal installation of Medik8s' NodeHealthCheck: a CRD written for this scenario with only
// the fields that it uses, and the role that aggregates the remediators' rules.
//
//	https://github.com/medik8s/node-healthcheck-operator (Apache License 2.0)
const healthCheckObjects = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: nodehealthchecks.remediation.medik8s.io}
spec:
  group: remediation.medik8s.io
  scope: Cluster
  names: {kind: NodeHealthCheck, listKind: NodeHealthCheckList, plural: nodehealthchecks, singular: nodehealthcheck, shortNames: [nhc]}
  versions:
  - name: v1alpha1
    served: true
    storage: true
    subresources: {status: {}}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            x-kubernetes-validations: # its webhook enforces this since v0.10.0
            - rule: has(self.minHealthy) != has(self.maxUnhealthy)
            properties:
              minHealthy: {x-kubernetes-int-or-string: true}
              maxUnhealthy: {x-kubernetes-int-or-string: true}
              unhealthyConditions: {type: array, items: {type: object, x-kubernetes-preserve-unknown-fields: true}}
              selector: {type: object, x-kubernetes-preserve-unknown-fields: true}
              remediationTemplate: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: v1
kind: Namespace
metadata: {name: medik8s-leases}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: node-healthcheck, namespace: default}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: node-healthcheck-operator-aggregation}
aggregationRule: {clusterRoleSelectors: [{matchLabels: {rbac.ext-remediation/aggregate-to-ext-remediation: "true"}}]}
rules: []
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: node-healthcheck-operator-aggregation}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: node-healthcheck-operator-aggregation}
subjects: [{kind: ServiceAccount, name: node-healthcheck, namespace: default}]`

// healthCheck simulates one step of medik8s/node-healthcheck-operator dd444329 for one node, with that operator's
// permissions. test/simulation covers escalation.
type healthCheck struct {
	w      *World
	node   string
	client dynamic.Interface
	owner  *unstructured.Unstructured
}

// LeftByMedik8s checks that an expired Lease in Medik8s' namespace does not prevent fencing, with the permissions of a
// default installation.
func LeftByMedik8s(ctx context.Context, w *World, n *Node, app string) error {
	if err := w.apply(ctx, []byte(healthCheckObjects)); err != nil {
		return err
	}
	if err := w.takeLease(ctx, n.Name, "NodeHealthCheck-removed", time.Now().Add(-time.Hour)); err != nil {
		return err
	}
	return PowerLoss(ctx, w, n, app)
}

// MarkedByMedik8s checks that nodefence holds the case while the taint of either Medik8s remediator is on the Node, and
// fences the node once both are removed.
func MarkedByMedik8s(ctx context.Context, w *World, n *Node, app string) error {
	const far, snr = "remediation.medik8s.io/fence-agents-remediation", "remediation.medik8s.io/self-node-remediation"
	s := &script{cluster: w.Cluster, err: w.place(ctx, app, n)}
	s.kubectl(ctx, "taint", "node", n.Name, far+":NoSchedule", snr+":NoSchedule")
	since := w.fail(n, "%s loses power", n.Machine.PowerLoss)
	for _, key := range []string{far, snr} {
		if s.err == nil {
			_, s.err = w.WaitCase(ctx, n, since, "held for "+key, func(fc *v1alpha1.FencingCase) bool {
				return fc.Status.Taint == nil && fc.Status.Hold != nil && strings.Contains(fc.Status.Hold.Message, key)
			})
		}
		s.kubectl(ctx, "taint", "node", n.Name, key+"-")
	}
	if s.err != nil {
		return s.err
	}
	return w.awaitFailover(ctx, n, app, since)
}

// takeLease takes a node's Lease as Medik8s does.
func (w *World) takeLease(ctx context.Context, node, holder string, at time.Time) error {
	now := metav1.NewMicroTime(at)
	_, err := w.Cluster.Admin.CoordinationV1().Leases(medik8sNamespace).Create(ctx, &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "node-" + node},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &holder, LeaseDurationSeconds: ptr.To[int32](660), AcquireTime: &now, RenewTime: &now},
	}, metav1.CreateOptions{})
	return err
}

// Detector hangs a machine whose group relies on a detector to request fencing. After the request, nodefence must power
// the machine off, fail its workload over, and complete the remediation as the detector expects.
func Detector(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title("A detector requests remediation of "+n.Name, "The machine hangs. NodeHealthCheck requests remediation, and nodefence fences the node.\nThe remediation resource is removed once the node is healthy and untainted.")
	h, err := w.startHealthCheck(ctx, n)
	if err != nil {
		return err
	}
	if err := w.place(ctx, app, n); err != nil {
		return err
	}
	since := w.fail(n, "%s hangs: the machine is still on, but its kubelet stops sending heartbeats", n.Machine.Hang)
	if err := w.Cluster.WaitNode(ctx, n.Name, "not Ready", func(node *corev1.Node) bool { return controlplane.Ready(node) == corev1.ConditionUnknown }); err != nil {
		return err
	}
	if err := h.requestRemediation(ctx); err != nil {
		return err
	}
	if err := h.await(ctx, "Succeeded", "True"); err != nil {
		return err
	}
	if err := w.awaitFailover(ctx, n, app, since); err != nil {
		return err
	}
	if err := n.Machine.PowerOn("the story"); err != nil {
		return err
	}
	if err := w.WaitReady(ctx, n); err != nil {
		return err
	}
	if err := h.end(ctx); err != nil {
		return err
	}
	_, err = w.WaitCase(ctx, n, since, "closed", inState("Closed"))
	return err
}

// startHealthCheck installs the detectors component and the documented NodeHealthCheck, and waits until the detector's
// service account has its aggregated permissions.
func (w *World) startHealthCheck(ctx context.Context, n *Node) (*healthCheck, error) {
	component, err := config.Manifests.ReadFile("rbac/detectors/detectors.yaml")
	if err != nil {
		return nil, err
	}
	for _, body := range []string{healthCheckObjects, string(component)} {
		if err := w.apply(ctx, []byte(body)); err != nil {
			return nil, err
		}
	}
	example, err := documented("kind: NodeHealthCheck")
	if err != nil {
		return nil, err
	}
	if err := w.retry(ctx, "the resources to be served", func() error { return w.apply(ctx, []byte(example)) }); err != nil {
		return nil, err
	}
	// Without a restart, nodefence would take up to 5 minutes to discover the component.
	w.KillNodefence()
	if err := w.StartNodefence(ctx); err != nil {
		return nil, err
	}
	account, err := w.Cluster.ServiceAccountConfig(ctx, "default", "node-healthcheck")
	if err != nil {
		return nil, err
	}
	h := &healthCheck{w: w, node: n.Name}
	h.client, err = dynamic.NewForConfig(account)
	if err != nil {
		return nil, err
	}
	h.owner, err = w.dynamic.Resource(schema.GroupVersionResource{Group: "remediation.medik8s.io", Version: "v1alpha1", Resource: "nodehealthchecks"}).Get(ctx, "workers", metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return h, w.retry(ctx, "the aggregated role", func() error {
		_, err := h.remediations().List(ctx, metav1.ListOptions{})
		return err
	})
}

// retry calls try until it succeeds, for up to 1 minute.
func (w *World) retry(ctx context.Context, what string, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := try()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (h *healthCheck) remediations() dynamic.ResourceInterface {
	return h.client.Resource(v1alpha1.FencingRemediations).Namespace(namespace)
}

// requestRemediation acquires the node's Lease and creates a FencingRemediation from the template, as NodeHealthCheck
// does.
func (h *healthCheck) requestRemediation(ctx context.Context) error {
	template, err := h.client.Resource(v1alpha1.GroupVersion.WithResource("fencingremediationtemplates")).Namespace(namespace).Get(ctx, "nodefence", metav1.GetOptions{})
	if err != nil {
		return err
	}
	spec, found, err := unstructured.NestedMap(template.Object, "spec", "template", "spec")
	if err != nil || !found {
		return failf("the template has no spec.template.spec: %v", err)
	}
	if err := h.w.takeLease(ctx, h.node, "NodeHealthCheck-workers", time.Now()); err != nil {
		return err
	}
	r := &unstructured.Unstructured{Object: map[string]any{"spec": spec}}
	r.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("FencingRemediation"))
	r.SetName(h.node)
	r.SetNamespace(namespace)
	r.SetLabels(map[string]string{"app.kubernetes.io/part-of": "node-healthcheck-controller"})
	r.SetAnnotations(map[string]string{"remediation.medik8s.io/node-name": h.node, "remediation.medik8s.io/template-name": "nodefence"})
	r.SetOwnerReferences([]metav1.OwnerReference{{APIVersion: h.owner.GetAPIVersion(), Kind: h.owner.GetKind(), Name: h.owner.GetName(), UID: h.owner.GetUID(), Controller: ptr.To(false)}})
	if _, err := h.remediations().Create(ctx, r, metav1.CreateOptions{}); err != nil {
		return err
	}
	h.w.Timeline.Add("detector", "requests remediation of %s", h.node)
	return nil
}

// await waits until the remediation's condition has the given status.
func (h *healthCheck) await(ctx context.Context, kind, status string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	last := ""
	for {
		r, err := h.remediations().Get(ctx, h.node, metav1.GetOptions{})
		if err != nil {
			return failf("waiting for %s=%s, last %s: %v", kind, status, last, err)
		}
		conditions, _, _ := unstructured.NestedSlice(r.Object, "status", "conditions")
		for _, c := range conditions {
			if c, ok := c.(map[string]any); ok && c["type"] == kind {
				if now := fmt.Sprintf("%s=%s (%s): %s", kind, c["status"], c["reason"], c["message"]); now != last {
					last = now
					h.w.Timeline.Add("detector", "sees the condition %s", last)
				}
				if c["status"] == status {
					return nil
				}
			}
		}
		select {
		case <-ctx.Done():
			return failf("waiting for %s=%s, last %s", kind, status, last)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// end deletes the remediation of a healthy node. Once it is gone, end checks that the taint is gone too, and deletes
// the Lease.
func (h *healthCheck) end(ctx context.Context) error {
	if err := h.remediations().Delete(ctx, h.node, metav1.DeleteOptions{}); err != nil {
		return err
	}
	if err := h.w.retry(ctx, "the remediation to be deleted", func() error {
		_, err := h.remediations().Get(ctx, h.node, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return failf("got error %v, want NotFound", err)
	}); err != nil {
		return err
	}
	h.w.Timeline.Add("detector", "the remediation resource has been removed")
	if node, err := h.w.node(ctx, h.node); err != nil || outOfService(node) {
		return failf("the resource is gone, and %s still carries the taint (%v)", h.node, err)
	}
	return h.w.Cluster.Admin.CoordinationV1().Leases(medik8sNamespace).Delete(ctx, "node-"+h.node, metav1.DeleteOptions{})
}
