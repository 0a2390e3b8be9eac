package kube

import (
	"context"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// pagedPods serves pods in pages. Like an API server, it ignores the limit for resource version 0.
type pagedPods struct {
	collection[*corev1.PodList]
	total, served int
	expired       bool
}

func (p *pagedPods) List(_ context.Context, opts metav1.ListOptions) (*corev1.PodList, error) {
	from, _ := strconv.Atoi(opts.Continue)
	if from > 0 && p.expired {
		return nil, apierrors.NewResourceExpired("the continue token is too old")
	}
	page := &corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: "7"}}
	p.served = p.total
	if next := from + int(opts.Limit); opts.Limit > 0 && opts.ResourceVersion != "0" && next < p.total {
		p.served, page.Continue = next, strconv.Itoa(next)
	}
	page.Items = make([]corev1.Pod, p.served-from)
	return page, nil
}

func TestListsAreTrimmedPageByPage(t *testing.T) {
	pods := &pagedPods{total: 2*pageSize + 1}
	trimmed, maxWaiting := 0, 0
	source := sourceOf(&Cluster{}, "Pods", pods, func(o any) (any, error) {
		maxWaiting = max(maxWaiting, pods.served-trimmed)
		trimmed++
		return trimPod(o)
	})
	list, err := source.List(t.Context(), metav1.ListOptions{ResourceVersion: "0", Limit: pageSize})
	if err != nil {
		t.Fatal(err)
	}
	if n, version := meta.LenList(list), list.(metav1.ListInterface).GetResourceVersion(); n != pods.total || version != "7" || maxWaiting != pageSize {
		t.Errorf("got %d pods at version %q, with up to %d untrimmed; want %d, 7 and %d", n, version, maxWaiting, pods.total, pageSize)
	}
	pods.expired = true
	if _, err := source.List(t.Context(), metav1.ListOptions{}); !apierrors.IsResourceExpired(err) {
		t.Errorf("got %v for an incomplete list, want the API server's error", err)
	}
}
