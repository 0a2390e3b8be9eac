package story

import (
	"context"
	"errors"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// DegradedNode makes a node report a problem. nodefence must cordon it once it has the permission, and the next leader
// must evict its workload once the PodDisruptionBudget allows. When the node recovers, nodefence must remove its own
// cordon, but not one that an operator has set in its place.
func DegradedNode(ctx context.Context, w *World, n *Node, app string) error {
	w.Timeline.Title(n.Name+" is degraded", "The kubelet still sends heartbeats. nodefence drains the node, but does not taint it or power it off.")
	since := time.Now()
	w.mode = "Fence"
	w.illnessConfig = `{signs: [{condition: KernelDeadlock, status: "True", for: 10s}], drain: true, wellFor: 10s}`
	s := &script{cluster: w.Cluster, err: errors.Join(w.StartNodefence(ctx), w.place(ctx, app, n))}
	deadlock := func(status string) {
		s.kubectl(ctx, "patch", "node", n.Name, "--subresource", "status", "-p", `{"status":{"conditions":[{"type":"KernelDeadlock","status":"`+status+`"}]}}`)
	}
	shows := func(object, path, want string) {
		s.do(func() error {
			return w.retry(ctx, object, func() error {
				if got := s.kubectl(ctx, "get", object, "-o", "jsonpath="+path); got != want || s.err != nil {
					return failf("%s: got %q, want %q (error: %v)", path, got, want, s.err)
				}
				return nil
			})
		})
	}
	const cordon, mark = "{.spec.unschedulable}", `{.metadata.annotations.nodefence\.io/cordoned}`
	node := "node/" + n.Name
	s.kubectl(ctx, "create", "poddisruptionbudget", app, "--selector", "statefulset.kubernetes.io/pod-name="+app+"-0", "--min-available", "1")
	deadlock("True")
	s.do(func() error {
		return w.retry(ctx, "an alert", func() error { return w.awaitWarning(ctx, n, "NodeIll") })
	})
	shows(node, cordon, "")
	s.install(ctx, w, "rbac/drain/drain.yaml")
	shows(node, cordon, "true")
	s.do(func() error { return pause(ctx, 15*time.Second) }) // a round of evictions
	shows("pod/"+app+"-0", "{.spec.nodeName}{.metadata.deletionTimestamp}", n.Name)
	s.do(func() error { w.KillNodefence(); return w.StartNodefence(ctx) })
	s.kubectl(ctx, "delete", "poddisruptionbudget", app)
	s.do(func() error { _, err := w.Cluster.WaitRunning(ctx, "default", app+"-0", n.Name); return err })
	deadlock("False")
	shows(node, cordon+mark, "")

	deadlock("True")
	shows(node, cordon, "true")
	s.kubectl(ctx, "uncordon", n.Name)
	s.kubectl(ctx, "cordon", n.Name)
	deadlock("False")
	shows(node, cordon+mark, "true")
	s.do(func() error { return w.checkDrainPolicies(ctx, n.Name, app+"-0") })
	if s.err == nil && len(w.watch.tainted(n.Name, since)) > 0 {
		return failf("%s was tainted although it was only degraded", n.Name)
	}
	return errors.Join(s.err, w.GroundTruth())
}

// checkDrainPolicies checks that the admission policies stop nodefence from shortening a pod's grace period, and from
// removing or claiming an operator's cordon.
func (w *World) checkDrainPolicies(ctx context.Context, node, pod string) error {
	cfg, err := w.Cluster.ServiceAccountConfig(ctx, namespace, "nodefence")
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return err
	}
	err = client.CoreV1().Pods("default").EvictV1(ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: pod}, DeleteOptions: metav1.NewDeleteOptions(0)})
	return errors.Join(checkRefusal("own grace period", err), tryPatches(ctx, cfg, node, []attempt{
		{what: "remove the cordon", patch: `{"spec":{"unschedulable":null}}`, refused: "its own cordon"},
		{what: "claim the cordon", patch: `{"metadata":{"annotations":{"nodefence.io/cordoned":"2026-01-01T00:00:00Z"}}}`, refused: "only when it cordons the node"},
	}))
}
