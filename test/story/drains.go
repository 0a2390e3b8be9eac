package story

import (
	"context"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/controlplane"
)

// appNamespace contains the applications of the Drains scenario. Its owner has no access outside it.
const appNamespace = "shop"

// budgetedDeployment is a deployment with a PodDisruptionBudget that allows the loss of one of three replicas.
const budgetedDeployment = `apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop, namespace: shop}
spec:
  minAvailable: 2
  selector: {matchLabels: {app: shop}}
---
` + deployment

// deployment is the format of a Deployment that spreads over the nodes. It takes a name and a replica count.
const deployment = `apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: shop}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 1
      containers: [{name: app, image: lab/app}]
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: %[1]s}}}
`

// Drains drains one node after another, as an upgrade does. During the second drain, a third machine loses power. Its
// pods use up the PodDisruptionBudget, so the drain must wait until nodefence has failed them over.
func Drains(ctx context.Context, w *World, first, second, third *Node) error {
	w.Timeline.Title("Power loss during an upgrade", "The failed node's pods use up a PodDisruptionBudget, which blocks the drain of another node until they fail over.")
	if err := w.SetMode("Fence"); err != nil {
		return err
	}
	o, err := w.newOwner(ctx, appNamespace)
	if err != nil {
		return err
	}
	stop, err := o.openPage(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if err := w.apply(ctx, fmt.Appendf(nil, budgetedDeployment, "shop", 3)); err != nil {
		return err
	}
	if err := w.apply(ctx, fmt.Appendf(nil, deployment, "blog", 2)); err != nil {
		return err
	}
	if err := w.available(ctx, "shop", "blog"); err != nil {
		return err
	}
	if err := w.drain(ctx, first); err != nil {
		return err
	}
	if err := w.kubectl(ctx, "uncordon", first.Name); err != nil {
		return err
	}
	since, err := w.drainDuringPowerLoss(ctx, o, second, third)
	if err != nil {
		return err
	}
	if err := w.available(ctx, "shop", "blog"); err != nil {
		return err
	}
	if f := w.predictionFor("shop"); f.Kind != "Deployment" || f.Stuck != 0 {
		return failf("nodefence impact predicted %+v for shop, want a Deployment with no stuck pods", f)
	}
	if err := w.kubectl(ctx, "uncordon", second.Name); err != nil {
		return err
	}
	for _, c := range []struct{ want, command string }{{"started", "history"}, {"5 of 5 pods are Ready.", "status"}} {
		if err := o.expectOutput(ctx, c.want, c.command); err != nil {
			return err
		}
	}
	if err := w.restore(ctx, third, since, third.Machine.PowerRestore); err != nil {
		return err
	}
	for _, n := range []*Node{first, second, third} {
		if s := n.Machine.State(); n != third && s.Boots != 1 || s.LastOffBy != "" && s.LastOffBy != "the story" {
			return failf("machine %s was last powered off by %q and booted %d times, want no power-off or reboot but the scenario's", n.Name, s.LastOffBy, s.Boots)
		}
	}
	return w.GroundTruth()
}

// drainDuringPowerLoss drains one node while another loses power, and returns the time of the power loss.
func (w *World) drainDuringPowerLoss(ctx context.Context, o *owner, drained, lost *Node) (time.Time, error) {
	if err := w.drain(ctx, drained, "--pod-selector", "app=blog"); err != nil {
		return time.Time{}, err
	}
	if err := w.predictImpact(ctx, lost); err != nil {
		return time.Time{}, err
	}
	since := w.fail(lost, "%s loses power", lost.Machine.PowerLoss)
	if err := w.Cluster.WaitNode(ctx, lost.Name, "not Ready", func(n *corev1.Node) bool { return controlplane.Ready(n) != corev1.ConditionTrue }); err != nil {
		return since, err
	}
	done := make(chan error, 1)
	go func() { done <- w.drain(ctx, drained) }()
	waits := func(d v1alpha1.WaitingDrain) bool { return d.Node == drained.Name && d.Budget == "shop/shop" }
	_, err := w.WaitCase(ctx, lost, since, "reported as blocking the drain", func(fc *v1alpha1.FencingCase) bool {
		d := fc.Status.Disruption
		reported := slices.ContainsFunc(fc.Status.Timeline, func(e v1alpha1.TimelineEntry) bool { return e.Why() == "DrainWaits" })
		return reported && d != nil && slices.ContainsFunc(d.Drains, waits)
	})
	if err != nil {
		return since, err
	}
	select {
	case err := <-done:
		return since, failf("the drain of %s did not wait: %v", drained.Name, err)
	default:
		w.Timeline.Add("scenario", "the case for %s reports that the drain of %s is blocked", lost.Name, drained.Name)
	}
	if err := o.expectOutput(ctx, "deployment/shop", "status"); err != nil {
		return since, err
	}
	if _, err := w.WaitCase(ctx, lost, since, "evacuated", evacuated); err != nil {
		return since, err
	}
	return since, <-done
}

// drain runs kubectl drain, which blocks while a PodDisruptionBudget refuses an eviction.
func (w *World) drain(ctx context.Context, n *Node, more ...string) error {
	return w.kubectl(ctx, append([]string{"drain", n.Name, "--ignore-daemonsets", "--timeout", w.stepTimeout().String()}, more...)...)
}

func (w *World) kubectl(ctx context.Context, args ...string) error {
	w.Timeline.Add("operator", "kubectl %v", args)
	_, err := output(ctx, w.Cluster.Binaries().Kubectl, append([]string{"--kubeconfig", w.Cluster.Kubeconfig()}, args...)...)
	return err
}

// available waits until each of the Deployments has all its replicas.
func (w *World) available(ctx context.Context, names ...string) error {
	ctx, cancel := context.WithTimeout(ctx, w.stepTimeout())
	defer cancel()
	for _, name := range names {
		for {
			d, err := w.Cluster.Admin.AppsV1().Deployments(appNamespace).Get(ctx, name, metav1.GetOptions{})
			if err == nil && complete(d) {
				break
			}
			if err := pause(ctx, 100*time.Millisecond); err != nil {
				return failf("Deployment %s has only %d replicas: %v", name, d.Status.AvailableReplicas, err)
			}
		}
	}
	w.Timeline.Add("scenario", "all replicas of %v are available", names)
	return nil
}

func complete(d *appsv1.Deployment) bool {
	return d.Status.ObservedGeneration == d.Generation && d.Status.AvailableReplicas == *d.Spec.Replicas
}
