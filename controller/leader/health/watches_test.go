package health

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
)

type acceptingCollection struct{}

func (acceptingCollection) List(context.Context, metav1.ListOptions) (*corev1.NodeList, error) {
	return &corev1.NodeList{}, nil
}

func (acceptingCollection) Watch(context.Context, metav1.ListOptions) (watch.Interface, error) {
	return watch.NewFake(), nil
}

// No request fails here, but the cache gets no updates while client-go waits between its requests.
func TestLagCountsTheWaitBetweenWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Watches
		nodes := Track[*corev1.NodeList](&w, "Nodes", acceptingCollection{})
		watchFor := func(d time.Duration) {
			running, _ := nodes.Watch(t.Context(), metav1.ListOptions{})
			time.Sleep(d)
			if got := w.Lag(); got != 0 {
				t.Errorf("got a lag of %s during a watch, want none", got)
			}
			running.Stop()
		}
		wantLagAfter := func(wait, want time.Duration) {
			t.Helper()
			time.Sleep(wait)
			if got := w.Lag(); got != want {
				t.Errorf("got a lag of %s, want %s", got, want)
			}
		}
		watchFor(time.Hour)
		wantLagAfter(30*time.Second, 30*time.Second)
		watchFor(0) // The API server ends it with 410 Gone.
		wantLagAfter(10*time.Second, 40*time.Second)
		_, _ = nodes.List(t.Context(), metav1.ListOptions{})
		wantLagAfter(0, 0)
	})
}
