package kube

import (
	"context"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

// Lookup returns the cached object with the given key.
func Lookup[T any](store interface {
	GetByKey(string) (any, bool, error)
}, key string) (t T, ok bool) {
	o, exists, err := store.GetByKey(key)
	if err != nil || !exists {
		return t, false
	}
	t, ok = o.(T)
	return t, ok
}

// NodeIndex names the index of cached objects by node.
const NodeIndex = "node"

type collection[L runtime.Object] interface {
	List(ctx context.Context, opts metav1.ListOptions) (L, error)
	Watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error)
}

// ListWatch returns a ListerWatcher that uses a streaming list where the API server supports it.
func ListWatch[L runtime.Object](client API, of collection[L]) cache.ListerWatcher {
	return cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc:  func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) { return of.List(ctx, opts) },
		WatchFuncWithContext: of.Watch,
	}, client)
}

// NewInformer returns an informer for a collection.
func NewInformer[L runtime.Object](client API, of collection[L], example runtime.Object, indexers cache.Indexers) cache.SharedIndexInformer {
	if indexers == nil {
		indexers = cache.Indexers{}
	}
	return cache.NewSharedIndexInformer(ListWatch(client, of), example, 0, indexers)
}

// Handle registers changed for added and updated objects, and deleted for deleted ones.
func Handle[T any](informer cache.SharedIndexInformer, changed, deleted func(T)) error {
	_, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) {
			if t, ok := o.(T); ok {
				changed(t)
			}
		},
		UpdateFunc: func(before, o any) {
			// After a relist, an object that was deleted and recreated looks like an update.
			if t, ok := before.(T); ok && uidOf(before) != uidOf(o) {
				deleted(t)
			}
			if t, ok := o.(T); ok {
				changed(t)
			}
		},
		DeleteFunc: func(o any) {
			if gone, ok := o.(cache.DeletedFinalStateUnknown); ok {
				o = gone.Obj
			}
			if t, ok := o.(T); ok {
				deleted(t)
			}
		},
	})
	return err
}

// uidOf returns an object's UID, or "" if it has none.
func uidOf(o any) string {
	if m, ok := o.(metav1.Object); ok {
		return string(m.GetUID())
	}
	return ""
}

// ByNode returns a node's cached objects.
func ByNode[T any](indexer cache.Indexer, node string) ([]T, error) {
	objs, err := indexer.ByIndex(NodeIndex, node)
	if err != nil {
		return nil, fmt.Errorf("look up by node %s: %w", node, err)
	}
	out := make([]T, 0, len(objs))
	for _, o := range objs {
		if t, ok := o.(T); ok {
			out = append(out, t)
		}
	}
	return out, nil
}
