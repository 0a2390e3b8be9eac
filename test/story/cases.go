package story

import (
	"context"
	"fmt"
	"sort"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

func (w *World) cases() dynamic.ResourceInterface { return w.dynamic.Resource(v1alpha1.FencingCases) }

func (w *World) allCases(ctx context.Context) ([]*v1alpha1.FencingCase, error) {
	all, _, err := w.listCases(ctx)
	return all, err
}

// listCases returns all cases and the resource version of the list.
func (w *World) listCases(ctx context.Context) (all []*v1alpha1.FencingCase, version string, err error) {
	list, err := w.cases().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, "", err
	}
	all = make([]*v1alpha1.FencingCase, len(list.Items))
	for i := range list.Items {
		all[i] = &v1alpha1.FencingCase{}
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(list.Items[i].Object, all[i]); err != nil {
			return nil, "", err
		}
	}
	return all, list.GetResourceVersion(), nil
}

// awaitChange waits for a case to change after the given list version, for between 50 ms and 1 second. It avoids
// frequent lists, which are expensive because they include every journal.
func (w *World) awaitChange(ctx context.Context, version string) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if pause(ctx, 50*time.Millisecond) != nil || version == "" {
		return
	}
	changes, err := w.cases().Watch(ctx, metav1.ListOptions{ResourceVersion: version})
	if err != nil {
		return // The next list reports the error.
	}
	defer changes.Stop()
	<-changes.ResultChan() // closed when ctx ends
}

// newestCase returns the node's newest case that was opened after since, or nil.
func (w *World) newestCase(ctx context.Context, node string, since time.Time) (*v1alpha1.FencingCase, error) {
	all, err := w.allCases(ctx)
	return newestOf(all, node, since), err
}

func newestOf(all []*v1alpha1.FencingCase, node string, since time.Time) *v1alpha1.FencingCase {
	var of []*v1alpha1.FencingCase
	for _, fc := range all {
		if fc.Spec.NodeName == node && fc.Status.OpenedAt != nil && !fc.Status.OpenedAt.Time.Before(since) {
			of = append(of, fc)
		}
	}
	if len(of) == 0 {
		return nil
	}
	sort.Slice(of, func(i, j int) bool { return of[i].Status.OpenedAt.Before(of[j].Status.OpenedAt) })
	return of[len(of)-1]
}

// WaitCase waits until the node's newest case that was opened after since satisfies ok. what describes the condition in
// errors.
func (w *World) WaitCase(ctx context.Context, n *Node, since time.Time, what string, ok func(*v1alpha1.FencingCase) bool) (*v1alpha1.FencingCase, error) {
	ctx, cancel := context.WithTimeout(ctx, w.stepTimeout())
	defer cancel()
	last := "the node has no case"
	for {
		all, version, err := w.listCases(ctx)
		fc := newestOf(all, n.Name, since)
		switch {
		case err != nil && ctx.Err() == nil:
			last = err.Error() // The API server may be temporarily unavailable.
		case fc != nil && ok(fc):
			return fc, nil
		case fc != nil:
			last = describe(fc)
		}
		if w.nodefence != nil && w.nodefence.Exited() {
			return nil, failf("while waiting for the case of %s to be %s: %v", n.Name, what, w.nodefence.Failure())
		}
		w.awaitChange(ctx, version)
		if ctx.Err() != nil {
			return nil, failf("waiting for the case of %s to be %s: %s", n.Name, what, last)
		}
	}
}

// stepTimeout returns the time limit for one step of a scenario.
func (w *World) stepTimeout() time.Duration {
	t := w.Timing
	return 30*time.Second + 3*(t.GracePeriod+t.Boot+t.Hold+t.PowerOffAfter+t.StableFor)
}

func describe(fc *v1alpha1.FencingCase) string {
	s := fc.Status
	out := fmt.Sprintf("case %s is %s", fc.Name, s.State)
	if s.Verdict != nil {
		out += fmt.Sprintf(", verdict %s (%s): %s", s.Verdict.Kind, s.Verdict.Reason, s.Verdict.Message)
	}
	if s.Hold != nil {
		out += fmt.Sprintf(", held: %s: %s", s.Hold.Why(), s.Hold.Message)
	}
	return out
}

// heldFor matches a case that is held for one of the reasons and has raised its alert.
func heldFor(reasons ...string) func(*v1alpha1.FencingCase) bool {
	return func(fc *v1alpha1.FencingCase) bool {
		if fc.Status.Hold == nil || fc.Status.Hold.AlertedAt == nil {
			return false
		}
		for _, r := range reasons {
			if fc.Status.Hold.Why() == r {
				return true
			}
		}
		return false
	}
}

func inState(state string) func(*v1alpha1.FencingCase) bool {
	return func(fc *v1alpha1.FencingCase) bool { return fc.Status.State == state }
}

func evacuated(fc *v1alpha1.FencingCase) bool {
	return fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
}

// awaitWarning waits for a Warning Event with the given reason on the Node.
func (w *World) awaitWarning(ctx context.Context, n *Node, reason string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for {
		events, err := w.Cluster.Admin.CoreV1().Events(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "involvedObject.kind=Node,involvedObject.name=" + n.Name + ",reason=" + reason})
		if err == nil {
			for i := range events.Items {
				if events.Items[i].Type == "Warning" {
					return nil
				}
			}
		}
		select {
		case <-ctx.Done():
			return failf("no Warning event %s on node %s", reason, n.Name)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (w *World) node(ctx context.Context, name string) (*corev1.Node, error) {
	return w.Cluster.Admin.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
}
