// Package apistore is the in-memory storage of a simulated Kubernetes API server. The simulation
// calls it directly, in virtual time, and the demo serves it over HTTP.
package apistore

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	clienttesting "k8s.io/client-go/testing"
)

// Store contains the objects of one cluster. All clients share it, so a restarted controller finds what its
// predecessor wrote. It implements the semantics that nodefence's decisions depend on: resource versions and
// conflicts, UIDs, the status subresource, JSON Patch tests, and watches that start at a resource version.
//
// Stored objects are immutable: a write replaces the object. Readers therefore need no copy, which keeps a
// simulation of 50 nodes cheap.
type Store struct {
	mu    sync.Mutex
	kinds map[schema.GroupVersionResource]*kind
	uids  int
	// streams lists all watches, sorted by name.
	streams []*stream
}

// Object is anything that the API server stores.
type Object interface {
	runtime.Object
	metav1.Object
}

// kind contains all objects of one resource.
type kind struct {
	resource schema.GroupVersionResource
	// version is the resource version of the latest change.
	version int64
	objects map[types.NamespacedName]Object
	// byNode indexes the objects by the result of NodeOf.
	byNode map[string]map[types.NamespacedName]Object
	// changes lists the recent changes, for watches that start at an earlier version.
	changes []Change
	streams []*stream
}

// Change is one write to a resource.
type Change struct {
	version int64
	Event   watch.Event
}

// maxChanges is how many changes a watch may be behind; older ones are compacted.
const maxChanges = 1000

// New returns an empty store.
func New() *Store {
	return &Store{kinds: map[schema.GroupVersionResource]*kind{}}
}

// kind returns the storage of a resource, which it creates if necessary. The caller holds the lock.
func (s *Store) kind(r schema.GroupVersionResource) *kind {
	k := s.kinds[r]
	if k == nil {
		k = &kind{resource: r, objects: map[types.NamespacedName]Object{}, byNode: map[string]map[types.NamespacedName]Object{}}
		s.kinds[r] = k
	}
	return k
}

// Get returns a stored object. The caller must not modify it.
func (s *Store) Get(r schema.GroupVersionResource, ns, name string) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.kind(r).get(ns, name)
}

func (k *kind) get(ns, name string) (Object, error) {
	if o := k.objects[types.NamespacedName{Namespace: ns, Name: name}]; o != nil {
		return o, nil
	}
	return nil, apierrors.NewNotFound(k.resource.GroupResource(), name)
}

// List returns the objects, sorted by namespace and name, and the list's resource version. It filters by ns and
// node unless they are empty.
func (s *Store) List(r schema.GroupVersionResource, ns, node string) ([]Object, int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	from := k.objects
	if node != "" {
		from = k.byNode[node]
	}
	all := make([]Object, 0, len(from))
	for key, o := range from {
		if ns == "" || key.Namespace == ns {
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b Object) int {
		return strings.Compare(a.GetNamespace()+"/"+a.GetName(), b.GetNamespace()+"/"+b.GetName())
	})
	return all, k.version
}

// Create stores a new object and takes ownership of it.
func (s *Store) Create(r schema.GroupVersionResource, o Object) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	if _, err := k.get(o.GetNamespace(), o.GetName()); err == nil {
		return nil, apierrors.NewAlreadyExists(r.GroupResource(), o.GetName())
	}
	o.SetCreationTimestamp(metav1.Now().Rfc3339Copy())
	if o.GetUID() == "" {
		s.uids++
		o.SetUID(types.UID(fmt.Sprintf("uid-of-%s-%d", o.GetName(), s.uids)))
	}
	k.store(watch.Added, o)
	return o, nil
}

// Update replaces the object of the same name. It returns a conflict if o specifies a different resource version
// or UID.
func (s *Store) Update(r schema.GroupVersionResource, o Object) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	old, err := k.get(o.GetNamespace(), o.GetName())
	if err != nil {
		return nil, err
	}
	if v := o.GetResourceVersion(); v != "" && v != old.GetResourceVersion() {
		return nil, apierrors.NewConflict(r.GroupResource(), o.GetName(), fmt.Errorf("version %s was read, %s is stored", v, old.GetResourceVersion()))
	}
	if uid := o.GetUID(); uid != "" && uid != old.GetUID() {
		return nil, apierrors.NewConflict(r.GroupResource(), o.GetName(), fmt.Errorf("UID %s was read, %s is stored", uid, old.GetUID()))
	}
	o.SetUID(old.GetUID())
	what := watch.Modified
	// Any write removes a pod that is between the two writes of a forced deletion (k8s.io/apiserver, ShouldDeleteDuringUpdate).
	grace := old.GetDeletionGracePeriodSeconds()
	awaitsRemoval := len(old.GetFinalizers()) > 0 || grace != nil && *grace == 0
	if o.GetDeletionTimestamp() != nil && awaitsRemoval && len(o.GetFinalizers()) == 0 {
		what = watch.Deleted
	}
	k.store(what, o)
	return o, nil
}

// Remove deletes an object. If the object has finalizers, Remove only sets its deletion timestamp.
func (s *Store) Remove(r schema.GroupVersionResource, ns, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	o, err := k.get(ns, name)
	if err != nil {
		return err
	}
	last, ok := o.DeepCopyObject().(Object)
	if !ok {
		return fmt.Errorf("the stored object has the unexpected type %T", o)
	}
	if len(last.GetFinalizers()) > 0 {
		now := metav1.Now()
		last.SetDeletionTimestamp(&now)
		k.store(watch.Modified, last)
		return nil
	}
	k.store(watch.Deleted, last)
	return nil
}

// store applies a change and notifies the watches. The caller holds the lock.
func (k *kind) store(what watch.EventType, o Object) {
	k.version++
	o.SetResourceVersion(fmt.Sprint(k.version))
	key := types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetName()}
	if old := k.objects[key]; old != nil {
		delete(k.byNode[NodeOf(old)], key)
	}
	delete(k.objects, key)
	if what != watch.Deleted {
		k.objects[key] = o
		if node := NodeOf(o); node != "" {
			if k.byNode[node] == nil {
				k.byNode[node] = map[types.NamespacedName]Object{}
			}
			k.byNode[node][key] = o
		}
	}
	c := Change{k.version, watch.Event{Type: what, Object: o}}
	if len(k.changes) >= 2*maxChanges {
		k.changes = append([]Change(nil), k.changes[maxChanges:]...)
	}
	k.changes = append(k.changes, c)
	for _, s := range k.streams {
		s.send(c.Event)
	}
}

// SetVersion overwrites the resource version of a stored object without notifying any watch.
func (s *Store) SetVersion(r schema.GroupVersionResource, ns, name, version string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	o, err := k.get(ns, name)
	if err != nil {
		return err
	}
	again, ok := o.DeepCopyObject().(Object)
	if !ok {
		return fmt.Errorf("the stored object has the unexpected type %T", o)
	}
	again.SetResourceVersion(version)
	k.objects[types.NamespacedName{Namespace: ns, Name: name}] = again
	return nil
}

// OwnCopy returns a copy that a client may change. It does not copy custom resources, because
// cases are large and their readers only read.
func OwnCopy(o Object) Object {
	if _, is := o.(*unstructured.Unstructured); is {
		return o
	}
	if c, ok := o.DeepCopyObject().(Object); ok {
		return c
	}
	return o
}

// NodeOf returns the spec.nodeName of a Pod, VolumeAttachment or custom resource, and "" for other objects.
func NodeOf(o Object) string {
	switch o := o.(type) {
	case *unstructured.Unstructured:
		node, _, _ := unstructured.NestedString(o.Object, "spec", "nodeName")
		return node
	case *corev1.Pod:
		return o.Spec.NodeName
	case *storagev1.VolumeAttachment:
		return o.Spec.NodeName
	}
	return ""
}

// UpdateStatus replaces only the status of a custom resource.
func (s *Store) UpdateStatus(r schema.GroupVersionResource, u *unstructured.Unstructured) (Object, error) {
	stored, err := s.Get(r, u.GetNamespace(), u.GetName())
	if err != nil {
		return nil, err
	}
	old, ok := stored.(*unstructured.Unstructured)
	if !ok {
		return nil, fmt.Errorf("the stored object has the unexpected type %T", stored)
	}
	next := map[string]any{}
	for key, value := range old.Object {
		next[key] = value // stored objects are immutable, so they can share values
	}
	meta := map[string]any{}
	for key, value := range old.Object["metadata"].(map[string]any) {
		meta[key] = value
	}
	next["metadata"] = meta
	delete(next, "status")
	if status, there := u.Object["status"]; there {
		next["status"] = status
	}
	merged := &unstructured.Unstructured{Object: next}
	merged.SetResourceVersion(u.GetResourceVersion())
	merged.SetUID(u.GetUID())
	return s.Update(r, merged)
}

// Patch applies a patch with client-go's fake. A failed test operation returns 422, as on a real API server.
func (s *Store) Patch(r schema.GroupVersionResource, ns, name string, kind types.PatchType, patch []byte) (Object, error) {
	return (&patchTarget{s: s}).apply(r, ns, name, kind, patch)
}

// DryRunPatch is like Patch, but stores nothing.
func (s *Store) DryRunPatch(r schema.GroupVersionResource, ns, name string, kind types.PatchType, patch []byte) (Object, error) {
	return (&patchTarget{s: s, dryRun: true}).apply(r, ns, name, kind, patch)
}

func (t *patchTarget) apply(r schema.GroupVersionResource, ns, name string, kind types.PatchType, patch []byte) (Object, error) {
	_, _, err := clienttesting.ObjectReaction(t)(clienttesting.NewPatchAction(r, ns, name, kind, patch))
	if err != nil && apierrors.ReasonForError(err) == metav1.StatusReasonUnknown {
		err = apierrors.NewGenericServerResponse(http.StatusUnprocessableEntity, "", schema.GroupResource{}, "", err.Error(), 0, false)
	}
	if err != nil {
		return nil, err
	}
	return t.patched, nil
}

// patchTarget implements the part of ObjectTracker that client-go's fake needs to apply a patch.
type patchTarget struct {
	clienttesting.ObjectTracker
	s       *Store
	patched Object
	dryRun  bool
}

// Get returns a copy of the object to patch, or the result once it is stored.
func (t *patchTarget) Get(r schema.GroupVersionResource, ns, name string, _ ...metav1.GetOptions) (runtime.Object, error) {
	if t.patched != nil {
		return t.patched, nil
	}
	o, err := t.s.Get(r, ns, name)
	if err != nil {
		return nil, err
	}
	return o.DeepCopyObject(), nil
}

// Patch stores the patched object.
func (t *patchTarget) Patch(r schema.GroupVersionResource, o runtime.Object, _ string, _ ...metav1.PatchOptions) error {
	next, ok := o.(Object)
	if !ok {
		return fmt.Errorf("the patched object has the unexpected type %T", o)
	}
	if t.dryRun {
		t.patched = next
		return nil
	}
	var err error
	t.patched, err = t.s.Update(r, next)
	return err
}

// Since returns the retained changes after a version, and the latest version.
func (s *Store) Since(r schema.GroupVersionResource, version int64) ([]Change, int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kind(r)
	from := len(k.changes)
	for from > 0 && k.changes[from-1].version > version {
		from--
	}
	return slices.Clone(k.changes[from:]), k.version
}
