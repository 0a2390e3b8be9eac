package story

import (
	"context"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// ManyWorkloads exceeds the 64 that a case could list in earlier versions.
const ManyWorkloads = 70

// PlaceMany binds ManyWorkloads pods to a node. They have no owner, so each is a workload.
func (w *World) PlaceMany(ctx context.Context, namespace, prefix string, n *Node) error {
	for i := range ManyWorkloads {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(prefix, i)}, Spec: Load{}.template(prefix).Spec}
		pod.Spec.NodeName = n.Name
		if _, err := w.Cluster.Admin.CoreV1().Pods(namespace).Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// failWithMany cuts the power of a node with ManyWorkloads, and returns its case once the node is evacuated.
func (w *World) failWithMany(ctx context.Context, n *Node, prefix string) (fc *v1alpha1.FencingCase, since time.Time, err error) {
	if err := w.PlaceMany(ctx, "default", prefix, n); err != nil {
		return nil, since, err
	}
	since = w.fail(n, "%s loses power", n.Machine.PowerLoss)
	fc, err = w.WaitCase(ctx, n, since, "evacuated", func(fc *v1alpha1.FencingCase) bool { return evacuated(fc) && len(fc.Status.Workloads) > 0 })
	return fc, since, err
}

// RollBackWithManyWorkloads fails over a node with ManyWorkloads under this version, follows the rollback step, and does so again under
// the earlier one. Between the two, it checks this version with the earlier CRDs. template is the step's argument for kubectl.
func RollBackWithManyWorkloads(ctx context.Context, w *World, first, second *Node, template string) error {
	w.Timeline.Title("Rollback with many workloads", "The earlier CRD limits a case to 64 workloads. That must block no taint.")
	wantListed := func(want string) error {
		got, _, err := w.Kubectl(ctx, "get", "fencingcases", "-o", "go-template="+template)
		if err != nil || strings.TrimSpace(got) != want {
			return failf("the rollback step lists %q with error %v, want %q", got, err, want)
		}
		return nil
	}
	fc, since, err := w.failWithMany(ctx, first, "first-")
	if err != nil {
		return err
	}
	if err := wantListed(fc.Name + " Tainted"); err != nil {
		return err
	}
	if err := w.restore(ctx, first, since, first.Machine.PowerRestore); err != nil {
		return err
	}
	if err := wantListed(fc.Name + " Closed"); err != nil {
		return err
	}
	if _, _, err := w.Kubectl(ctx, "delete", "fencingcase", fc.Name); err != nil {
		return err
	}

	if err := w.replaceCRDs(ctx, w.earlier); err != nil {
		return err
	}
	if fc, since, err = w.failWithMany(ctx, second, "second-"); err != nil {
		return err
	}
	if s := fc.Status; len(s.Workloads) != 64 || s.WorkloadsTotal != ManyWorkloads {
		return failf("with the earlier CRD: got %d of %d workloads, want 64 of %d", len(s.Workloads), s.WorkloadsTotal, ManyWorkloads)
	}
	if err := wantListed(""); err != nil {
		return err
	}

	if err := w.handOver(ctx, func() error { return nil }); err != nil {
		return err
	}
	if err := w.restore(ctx, second, since, second.Machine.PowerRestore); err != nil {
		return err
	}
	if _, _, err := w.failWithMany(ctx, first, "third-"); err != nil {
		return err
	}
	return w.GroundTruth()
}
