package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/json"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
)

// casesPerPage keeps a page of large cases to a few megabytes.
const casesPerPage = 100

// caseSource lists the cases for a new leader and for its watch. The leader must read even the closed ones before it acts, because they
// hold the recent power-offs (S5) and the open alerts. They can add up to tens of megabytes, so they are listed and decoded only once.
type caseSource struct {
	kube *kube.Cluster
	// loaded has the stubs of the leader's list, until the watch starts from them.
	loaded atomic.Pointer[metainternalversion.List]
}

// caseList is a consistent list of all cases.
type caseList struct {
	readable   []*v1alpha1.FencingCase
	unreadable []kube.Unreadable
	version    string
}

// load lists the cases, and keeps their stubs for the watch.
func (s *caseSource) load(ctx context.Context) (*caseList, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all := &caseList{}
	opts := metav1.ListOptions{Limit: casesPerPage}
	for {
		page, err := s.addPage(ctx, opts, all)
		if err != nil {
			return nil, fmt.Errorf("list objects of kind FencingCase: %w", err)
		}
		all.version = page.GetResourceVersion()
		opts.Continue = page.GetContinue()
		if opts.Continue == "" {
			s.loaded.Store(all.stubs())
			return all, nil
		}
	}
}

// addPage decodes a page directly into typed objects, which is several times cheaper than the dynamic client. It leaves the page
// to that client if a case does not decode, or if the API has no REST client.
func (s *caseSource) addPage(ctx context.Context, opts metav1.ListOptions, to *caseList) (metav1.ListInterface, error) {
	core, ok := s.kube.Client.CoreV1().(*typedcorev1.CoreV1Client)
	if !ok {
		return s.addDynamicPage(ctx, opts, to)
	}
	r := v1alpha1.FencingCases
	result := core.RESTClient().Get().AbsPath("/apis", r.Group, r.Version, r.Resource).SetHeader("Accept", runtime.ContentTypeJSON).
		SpecificallyVersionedParams(&opts, metav1.ParameterCodec, metav1.SchemeGroupVersion).Do(ctx)
	body, err := result.Raw()
	if err != nil {
		return nil, result.Error() // Unlike err, it has the API server's message.
	}
	var page v1alpha1.FencingCaseList
	if json.Unmarshal(body, &page) != nil || page.Kind != "FencingCaseList" {
		return s.addDynamicPage(ctx, opts, to)
	}
	for _, fc := range page.Items { // A copy lets an open case outlive its page.
		to.readable = append(to.readable, &fc)
	}
	return &page, nil
}

func (s *caseSource) addDynamicPage(ctx context.Context, opts metav1.ListOptions, to *caseList) (metav1.ListInterface, error) {
	page, err := s.kube.Dynamic.Resource(v1alpha1.FencingCases).List(ctx, opts)
	if err != nil {
		return nil, err
	}
	client := kube.NewCaseClient(s.kube.Dynamic)
	for i := range page.Items {
		fc, err := client.Typed(&page.Items[i], nil)
		if unreadable, _ := kube.SplitUnreadable(err); len(unreadable) > 0 {
			to.unreadable = append(to.unreadable, unreadable...)
		} else {
			to.readable = append(to.readable, fc)
		}
	}
	return page, nil
}

// stubs returns the list for the watch, whose transform trims the unreadable cases.
func (l *caseList) stubs() *metainternalversion.List {
	stubs := &metainternalversion.List{ListMeta: metav1.ListMeta{ResourceVersion: l.version}}
	for _, fc := range l.readable {
		stubs.Items = append(stubs.Items, stubOf(fc))
	}
	for _, u := range l.unreadable {
		stubs.Items = append(stubs.Items, u.Unstructured)
	}
	return stubs
}

// listWatch returns the source of the watch. It lists the cases again only if the watch cannot continue.
func (s *caseSource) listWatch() cache.ListerWatcher {
	return cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, _ metav1.ListOptions) (runtime.Object, error) {
			if stubs := s.loaded.Swap(nil); stubs != nil {
				return stubs, nil
			}
			_, err := s.load(ctx)
			return s.loaded.Swap(nil), err
		},
		WatchFuncWithContext: s.kube.Dynamic.Resource(v1alpha1.FencingCases).Watch,
	}, s)
}

// IsWatchListSemanticsUnSupported keeps client-go from requesting a streaming list, which would send every case again.
func (*caseSource) IsWatchListSemanticsUnSupported() bool { return true }
