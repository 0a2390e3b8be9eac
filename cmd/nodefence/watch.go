package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// settle is how long is waited for what belongs to one change.
	settle = 300 * time.Millisecond
	// redraw is how often the ages are written anew on a terminal.
	redraw = 10 * time.Second
	// clearScreen moves to the top of a terminal and empties it.
	clearScreen = "\x1b[H\x1b[2J"
)

// watchStatus shows the status whenever the API server tells of a change, until ctx ends.
func watchStatus(ctx context.Context, f *viewFlags, out io.Writer) error {
	if err := f.validate(); err != nil {
		return err
	}
	cl, err := connectAs(ctx, &f.access)
	if err != nil {
		return err
	}
	last, err := cl.readPresent(ctx)
	if err != nil { // a watch that may not be would be tried for ever
		return err
	}
	changed := make(chan struct{}, 1)
	watched, err := cl.follow(ctx, changed)
	if err != nil {
		return err
	}
	controller := readController(ctx, cl.api.coordination)
	_, drawn := terminal(out)
	tick := time.NewTicker(redraw)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
			await(ctx, settle)
		case <-tick.C:
			before, was := last.outages, controller
			controller = readController(ctx, cl.api.coordination)
			last.outages, last.blind = cl.readOutages(ctx)
			if !drawn && controller == was && slices.EqualFunc(before, last.outages, sameOutage) {
				continue
			}
		}
		seen := watched()
		seen.outages = last.outages
		seen.blind = last.blind
		c := seen.view(time.Now())
		switch {
		case drawn && f.output == "table":
			_, _ = io.WriteString(out, clearScreen)
		case f.output == "table":
			_, _ = fmt.Fprintf(out, "--- %s\n", c.Now.UTC().Format(time.RFC3339))
		case f.output == "yaml":
			_, _ = io.WriteString(out, "---\n")
		}
		if err := f.showStatus(out, c, controller); err != nil {
			return err
		}
	}
}

// sameOutage tells whether nothing is new but that it lasts.
func sameOutage(a, b message.Outage) bool {
	return a.Channel == b.Channel && a.Since.Equal(b.Since) && a.Answer == b.Answer
}

func await(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// follow watches what a snapshot has, and tells of each change.
func (c *cluster) follow(ctx context.Context, changed chan<- struct{}) (func() snapshot, error) {
	nodes := informerOf(ctx, c, corev1.SchemeGroupVersion.WithResource("nodes"), "", changed)
	cases := informerOf(ctx, c, v1alpha1.FencingCases, openCases, changed)
	machines := informerOf(ctx, c, v1alpha1.FencingMachines, "", changed)
	requests := informerOf(ctx, c, v1alpha1.FencingRequests, "", changed)
	if !cache.WaitForCacheSync(ctx.Done(), nodes.HasSynced, cases.HasSynced, machines.HasSynced, requests.HasSynced) {
		return nil, errors.New("interrupted before the cluster was read")
	}
	return func() snapshot {
		return snapshot{nodes: stored[corev1.Node](nodes), cases: stored[v1alpha1.FencingCase](cases), machines: stored[v1alpha1.FencingMachine](machines), requests: stored[v1alpha1.FencingRequest](requests)}
	}, nil
}

// informerOf keeps the objects of a resource as the API server has them: at least those that a field selector chooses.
func informerOf(ctx context.Context, c *cluster, of schema.GroupVersionResource, fields string, changed chan<- struct{}) cache.SharedIndexInformer {
	r := c.dynamic.Resource(of)
	informer := cache.NewSharedIndexInformer(&cache.ListWatch{
		ListWithContextFunc:  narrowed(fields, func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) { return r.List(ctx, opts) }),
		WatchFuncWithContext: narrowed(fields, r.Watch),
	}, &unstructured.Unstructured{}, 0, cache.Indexers{})
	tell := func() {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
	// It fails only once the informer runs.
	_, _ = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(any) { tell() }, UpdateFunc: func(_, _ any) { tell() }, DeleteFunc: func(any) { tell() },
	})
	go informer.RunWithContext(ctx)
	return informer
}

func narrowed[T any](fields string, ask func(context.Context, metav1.ListOptions) (T, error)) func(context.Context, metav1.ListOptions) (T, error) {
	return func(ctx context.Context, opts metav1.ListOptions) (T, error) {
		return kube.Narrowed(fields, func(fields string) (T, error) {
			opts.FieldSelector = fields
			return ask(ctx, opts)
		})
	}
}

// stored gives the objects, sorted as a list has them. One that cannot be read is left out.
func stored[T any](informer cache.SharedIndexInformer) []*T {
	keys := informer.GetStore().ListKeys()
	slices.Sort(keys)
	all := make([]*T, 0, len(keys))
	for _, key := range keys {
		o, _, _ := informer.GetStore().GetByKey(key)
		u, ok := o.(*unstructured.Unstructured)
		var t T
		if ok && runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &t) == nil {
			all = append(all, &t)
		}
	}
	return all
}
