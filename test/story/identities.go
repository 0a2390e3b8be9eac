package story

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// surveyEvery is the interval of the periodic check, set to the minimum that a configuration allows.
const surveyEvery = time.Minute

// WaitLearned waits until nodefence has recorded the UUID of each node's machine.
func (w *World) WaitLearned(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*surveyEvery+w.stepTimeout())
	defer cancel()
	for name, n := range w.Nodes {
		for {
			known, err := w.learned(ctx, name)
			if err == nil && known == n.Machine.UUID().String() {
				break
			}
			select {
			case <-ctx.Done():
				return failf("recorded UUID of %s: got %q, want %s (error: %v)", name, known, n.Machine.UUID(), err)
			case <-time.After(time.Second):
			}
		}
	}
	return nil
}

// ShowMachines shows what `kubectl get fencingmachines` prints after WaitLearned.
func (w *World) ShowMachines(ctx context.Context) error {
	if err := w.WaitLearned(ctx); err != nil {
		return err
	}
	out, err := output(ctx, w.Cluster.Binaries().Kubectl, "--kubeconfig", w.Cluster.Kubeconfig(), "get", "fencingmachines")
	if err != nil {
		return err
	}
	w.Timeline.Text("\n$ kubectl get fencingmachines\n" + out)
	return nil
}

// learned returns the UUID that nodefence has recorded for a node's machine.
func (w *World) learned(ctx context.Context, node string) (string, error) {
	u, err := w.dynamic.Resource(v1alpha1.FencingMachines).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	var fm v1alpha1.FencingMachine
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &fm); err != nil || len(fm.Status.Providers) == 0 {
		return "", err
	}
	return fm.Status.Providers[0].UUID, nil
}
