package kube

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/impact"
)

// ReadSnapshot reads the objects that an impact analysis needs, one page at a time.
//
// The reconcile loop never calls it. It is the loop's only import of a view, and stays here because
// its signature is released API. No other file in this package may import impact.
func ReadSnapshot(ctx context.Context, client API) (*impact.Snapshot, error) {
	s := impact.NewSnapshot()
	var mu sync.Mutex
	reading, ctx := errgroup.WithContext(ctx)
	core := client.CoreV1()
	reading.Go(func() error {
		return eachPage(ctx, "nodes", core.Nodes(), &mu, func(l *corev1.NodeList) {
			for i := range l.Items {
				s.AddNode(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		return eachPage(ctx, "pods", core.Pods(metav1.NamespaceAll), &mu, func(l *corev1.PodList) {
			for i := range l.Items {
				s.AddPod(&l.Items[i], ownerOf(&l.Items[i]))
			}
		})
	})
	reading.Go(func() error {
		return eachPage(ctx, "persistentvolumes", core.PersistentVolumes(), &mu, func(l *corev1.PersistentVolumeList) {
			for i := range l.Items {
				s.AddVolume(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		return eachPage(ctx, "poddisruptionbudgets", client.PolicyV1().PodDisruptionBudgets(metav1.NamespaceAll), &mu, func(l *policyv1.PodDisruptionBudgetList) {
			for i := range l.Items {
				s.AddBudget(&l.Items[i])
			}
		})
	})
	reading.Go(func() error {
		return eachPage(ctx, "namespaces", core.Namespaces(), &mu, func(l *corev1.NamespaceList) {
			for i := range l.Items {
				s.AddNamespace(&l.Items[i])
			}
		})
	})
	if err := reading.Wait(); err != nil {
		return nil, err
	}
	return s, nil
}
