package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	typedcoordinationv1 "k8s.io/client-go/kubernetes/typed/coordination/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	typedpolicyv1 "k8s.io/client-go/kubernetes/typed/policy/v1"
	typedstoragev1 "k8s.io/client-go/kubernetes/typed/storage/v1"

	"github.com/nodefence/nodefence/controller/tasks/detectors"
	"github.com/nodefence/nodefence/test/internal/apistore"
)

// apiServer is the store behind all clients. Its methods forward to those of the same name in
// package apistore, which documents them.
type apiServer struct{ *apistore.Store }

type (
	object = apistore.Object
	change = apistore.Change
)

var (
	ownCopy = apistore.OwnCopy
	nodeOf  = apistore.NodeOf
)

func newAPIServer() *apiServer { return &apiServer{apistore.New()} }

func (s *apiServer) get(r schema.GroupVersionResource, ns, name string) (object, error) {
	return s.Get(r, ns, name)
}

func (s *apiServer) list(r schema.GroupVersionResource, ns, node string) ([]object, int64) {
	return s.List(r, ns, node)
}

func (s *apiServer) create(r schema.GroupVersionResource, o object) (object, error) {
	return s.Create(r, o)
}

func (s *apiServer) update(r schema.GroupVersionResource, o object) (object, error) {
	return s.Update(r, o)
}

func (s *apiServer) remove(r schema.GroupVersionResource, ns, name string) error {
	return s.Remove(r, ns, name)
}

func (s *apiServer) updateStatus(r schema.GroupVersionResource, u *unstructured.Unstructured) (object, error) {
	return s.UpdateStatus(r, u)
}

func (s *apiServer) patch(r schema.GroupVersionResource, ns, name string, kind types.PatchType, patch []byte) (object, error) {
	return s.Patch(r, ns, name, kind, patch)
}

func (s *apiServer) since(r schema.GroupVersionResource, version int64) ([]change, int64) {
	return s.Since(r, version)
}

func (s *apiServer) watchFrom(process string, r schema.GroupVersionResource, ns, version string) (watch.Interface, error) {
	return s.WatchFrom(process, r, ns, version)
}

func (s *apiServer) deliver() bool                                { return s.Deliver() }
func (s *apiServer) delayWatches(process string, until time.Time) { s.DelayWatches(process, until) }
func (s *apiServer) breakWatches(process string, expired bool)    { s.BreakWatches(process, expired) }
func (s *apiServer) late(process string) bool                     { return s.Late(process) }

// table is one process's client for one resource. The fakes of client-go are unsuitable, because they hold a lock
// during each call, which rules out slow calls, and copy too much.
type table[T object, L runtime.Object] struct {
	p        *process
	resource schema.GroupVersionResource
	ns       string
	listOf   func(version string, items []object) L
}

func (t table[T, L]) call(verb, name string) call {
	return call{verb: verb, resource: t.resource.Resource, namespace: t.ns, name: name}
}

// one executes a call that returns a single object.
func (t table[T, L]) one(ctx context.Context, c call, serve func() (object, error)) (out T, err error) {
	o, err := t.p.callAPI(ctx, c, serve)
	if err != nil {
		return out, err
	}
	out, ok := ownCopy(o).(T)
	if !ok {
		return out, fmt.Errorf("got a stored %T, want the type of its resource", o)
	}
	return out, nil
}

// Get reads an object.
func (t table[T, L]) Get(ctx context.Context, name string, _ metav1.GetOptions) (T, error) {
	return t.one(ctx, t.call("get", name), func() (object, error) { return t.p.w.api.get(t.resource, t.ns, name) })
}

// Create creates an object.
func (t table[T, L]) Create(ctx context.Context, o T, _ metav1.CreateOptions) (T, error) {
	c := t.call("create", o.GetName())
	c.object = o
	return t.one(ctx, c, func() (object, error) { return t.p.w.api.create(t.resource, ownCopy(o)) })
}

// Update replaces an object.
func (t table[T, L]) Update(ctx context.Context, o T, _ metav1.UpdateOptions) (T, error) {
	c := t.call("update", o.GetName())
	c.object = o
	return t.one(ctx, c, func() (object, error) { return t.p.w.api.update(t.resource, ownCopy(o)) })
}

// Patch patches an object.
func (t table[T, L]) Patch(ctx context.Context, name string, kind types.PatchType, patch []byte, opts metav1.PatchOptions, subresources ...string) (T, error) {
	c := t.call("patch", name)
	c.patch, c.subresource = patch, strings.Join(subresources, "/")
	if c.dryRun = len(opts.DryRun) > 0; c.dryRun {
		return t.one(ctx, c, func() (object, error) { return t.p.w.api.DryRunPatch(t.resource, t.ns, name, kind, patch) })
	}
	if t.resource == podsResource && t.p.w.statusWebhookDelay > 0 {
		return t.one(ctx, c, func() (object, error) { return t.p.w.patchThroughWebhook(ctx, c, kind) })
	}
	return t.one(ctx, c, func() (object, error) { return t.p.w.api.patch(t.resource, t.ns, name, kind, patch) })
}

// List returns the objects that match the field selector.
func (t table[T, L]) List(ctx context.Context, opts metav1.ListOptions) (L, error) {
	if opts.ResourceVersion == "0" && opts.Limit > 0 {
		// If an informer's first list took no time, it would race with WaitForCacheSync. The controller would then sometimes
		// start one poll earlier, which changes every schedule that is derived from the time.
		select {
		case <-ctx.Done():
		case <-time.After(time.Nanosecond):
		}
	}
	if fillsCache := opts.FieldSelector == "" && (t.resource == nodesResource || t.resource == podsResource); fillsCache && time.Now().Before(t.p.listsFrom) {
		select {
		case <-ctx.Done():
		case <-time.After(time.Until(t.p.listsFrom)):
		}
	}
	var list, none L
	_, err := t.p.callAPI(ctx, t.call("list", ""), func() (object, error) {
		field, value, _ := strings.Cut(opts.FieldSelector, "=")
		node := ""
		if field == "spec.nodeName" {
			node = value
		}
		items, version := t.p.w.api.list(t.resource, t.ns, node)
		if field == "metadata.name" {
			items = slices.DeleteFunc(items, func(o object) bool { return o.GetName() != value })
		}
		if field == "spec.action" {
			items = slices.DeleteFunc(items, func(o object) bool { return actionOf(o) != value })
		}
		list = t.listOf(fmt.Sprint(version), items)
		return nil, nil
	})
	if err != nil {
		return none, err // A call that timed out may still be executed, and write list.
	}
	return list, nil
}

// actionOf returns the action of a FencingRequest.
func actionOf(o object) string {
	u, _ := o.(*unstructured.Unstructured)
	action, _, _ := unstructured.NestedString(u.Object, "spec", "action")
	return action
}

// Watch streams changes.
func (t table[T, L]) Watch(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
	var w watch.Interface
	_, err := t.p.callAPI(ctx, t.call("watch", ""), func() (_ object, err error) {
		w, err = t.p.w.api.watchFrom(t.p.name, t.resource, t.ns, opts.ResourceVersion)
		return nil, err
	})
	t.p.noteWatch(t.resource.Resource+"/"+t.ns, err)
	if err != nil {
		return nil, err
	}
	return w, nil
}

func (p *process) noteWatch(what string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failedWatches = slices.DeleteFunc(p.failedWatches, func(other string) bool { return other == what })
	if err != nil {
		p.failedWatches = append(p.failedWatches, what)
	}
}

// retriesWatch reports whether the latest attempt to start one of the process's watches has failed.
func (p *process) retriesWatch() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.failedWatches) > 0
}

// client is a process's connection to the API server.
type client struct{ p *process }

// IsWatchListSemanticsUnSupported makes informers list and then watch.
func (client) IsWatchListSemanticsUnSupported() bool { return true }

type (
	coreClient struct {
		typedcorev1.CoreV1Interface
		p *process
	}
	coordinationClient struct {
		typedcoordinationv1.CoordinationV1Interface
		p *process
	}
	storageClient struct {
		typedstoragev1.StorageV1Interface
		p *process
	}

	// These types supply the methods that nodefence does not use. Calling one panics.
	otherNodeCalls      struct{ typedcorev1.NodeInterface }
	otherPodCalls       struct{ typedcorev1.PodInterface }
	otherSecretCalls    struct{ typedcorev1.SecretInterface }
	otherNamespaceCalls struct {
		typedcorev1.NamespaceInterface
	}
	otherVolumeCalls struct {
		typedcorev1.PersistentVolumeInterface
	}
	otherLeaseCalls struct {
		typedcoordinationv1.LeaseInterface
	}
	otherAttachmentCalls struct {
		typedstoragev1.VolumeAttachmentInterface
	}
)

// CoreV1 returns the core group.
func (c client) CoreV1() typedcorev1.CoreV1Interface { return coreClient{p: c.p} }

// CoordinationV1 returns the group of the Leases.
func (c client) CoordinationV1() typedcoordinationv1.CoordinationV1Interface {
	return coordinationClient{p: c.p}
}

// StorageV1 returns the group of the VolumeAttachments.
func (c client) StorageV1() typedstoragev1.StorageV1Interface { return storageClient{p: c.p} }

// Nodes returns the Nodes.
func (c coreClient) Nodes() typedcorev1.NodeInterface {
	return nodeTable{table: table[*corev1.Node, *corev1.NodeList]{c.p, nodesResource, "", func(version string, items []object) *corev1.NodeList {
		return &corev1.NodeList{ListMeta: metav1.ListMeta{ResourceVersion: version}, Items: copies[corev1.Node](items)}
	}}}
}

// nodeTable is the client for Nodes.
type nodeTable struct {
	table[*corev1.Node, *corev1.NodeList]
	otherNodeCalls
}

// Delete deletes a Node.
func (t nodeTable) Delete(ctx context.Context, name string, opts metav1.DeleteOptions) error {
	return t.remove(ctx, name, opts)
}

// remove deletes an object if it meets the preconditions.
func (t table[T, L]) remove(ctx context.Context, name string, opts metav1.DeleteOptions) error {
	c := t.call("delete", name)
	c.dryRun = len(opts.DryRun) > 0
	_, err := t.p.callAPI(ctx, c, func() (object, error) {
		o, err := t.p.w.api.get(t.resource, t.ns, name)
		if err != nil {
			return nil, err
		}
		if p := opts.Preconditions; p != nil && (p.UID != nil && *p.UID != o.GetUID() || p.ResourceVersion != nil && *p.ResourceVersion != o.GetResourceVersion()) {
			return nil, apierrors.NewConflict(t.resource.GroupResource(), name, fmt.Errorf("it is not the one that was looked at"))
		}
		if c.dryRun {
			return o, nil
		}
		if pod, is := o.(*corev1.Pod); is {
			return o, t.p.forceDeleteInTwoWrites(ctx, pod)
		}
		return o, t.p.w.api.remove(t.resource, t.ns, name)
	})
	return err
}

// Pods returns the Pods.
func (c coreClient) Pods(ns string) typedcorev1.PodInterface {
	return podTable{table: table[*corev1.Pod, *corev1.PodList]{c.p, podsResource, ns, func(version string, items []object) *corev1.PodList {
		return &corev1.PodList{ListMeta: metav1.ListMeta{ResourceVersion: version}, Items: copies[corev1.Pod](items)}
	}}}
}

// podTable is the client for Pods.
type podTable struct {
	table[*corev1.Pod, *corev1.PodList]
	otherPodCalls
}

// Delete deletes a Pod, and fails the test unless the grace period is zero.
func (t podTable) Delete(ctx context.Context, name string, opts metav1.DeleteOptions) error {
	if opts.GracePeriodSeconds == nil || *opts.GracePeriodSeconds != 0 {
		t.p.w.t.Errorf("pod %s/%s is deleted with a grace period, want none", t.ns, name)
	}
	if t.p.w.podWebhookDown.Load() {
		return errPodWebhookDown
	}
	return t.remove(ctx, name, opts)
}

// Namespaces returns a client that cannot list.
func (c coreClient) Namespaces() typedcorev1.NamespaceInterface {
	return struct {
		table[*corev1.Namespace, *corev1.NamespaceList]
		otherNamespaceCalls
	}{table: table[*corev1.Namespace, *corev1.NamespaceList]{p: c.p, resource: namespacesResource}}
}

// Secrets returns a client that cannot list.
func (c coreClient) Secrets(ns string) typedcorev1.SecretInterface {
	return struct {
		table[*corev1.Secret, *corev1.SecretList]
		otherSecretCalls
	}{table: table[*corev1.Secret, *corev1.SecretList]{p: c.p, resource: secretsResource, ns: ns}}
}

// PersistentVolumes returns a client that cannot list.
func (c coreClient) PersistentVolumes() typedcorev1.PersistentVolumeInterface {
	return struct {
		table[*corev1.PersistentVolume, *corev1.PersistentVolumeList]
		otherVolumeCalls
	}{table: table[*corev1.PersistentVolume, *corev1.PersistentVolumeList]{p: c.p, resource: corev1.SchemeGroupVersion.WithResource("persistentvolumes")}}
}

// Leases returns the Leases.
func (c coordinationClient) Leases(ns string) typedcoordinationv1.LeaseInterface {
	return struct {
		table[*coordinationv1.Lease, *coordinationv1.LeaseList]
		otherLeaseCalls
	}{table: table[*coordinationv1.Lease, *coordinationv1.LeaseList]{c.p, leasesResource, ns, func(version string, items []object) *coordinationv1.LeaseList {
		return &coordinationv1.LeaseList{ListMeta: metav1.ListMeta{ResourceVersion: version}, Items: copies[coordinationv1.Lease](items)}
	}}}
}

// VolumeAttachments returns the VolumeAttachments.
func (c storageClient) VolumeAttachments() typedstoragev1.VolumeAttachmentInterface {
	return struct {
		table[*storagev1.VolumeAttachment, *storagev1.VolumeAttachmentList]
		otherAttachmentCalls
	}{table: table[*storagev1.VolumeAttachment, *storagev1.VolumeAttachmentList]{c.p, attachmentsResource, "", func(version string, items []object) *storagev1.VolumeAttachmentList {
		return &storagev1.VolumeAttachmentList{ListMeta: metav1.ListMeta{ResourceVersion: version}, Items: copies[storagev1.VolumeAttachment](items)}
	}}}
}

// copies returns deep copies of the objects.
func copies[T any](items []object) []T {
	out := make([]T, 0, len(items))
	for _, o := range items {
		if c, ok := any(o.DeepCopyObject()).(*T); ok {
			out = append(out, *c)
		}
	}
	return out
}

// caseTable is the client for custom resources.
type caseTable struct {
	table[*unstructured.Unstructured, *unstructured.UnstructuredList]
	otherCaseCalls
}

type otherCaseCalls struct {
	dynamic.NamespaceableResourceInterface
}

// Resource returns the client of a custom resource.
func (c client) Resource(r schema.GroupVersionResource) dynamic.NamespaceableResourceInterface {
	return caseTable{table: table[*unstructured.Unstructured, *unstructured.UnstructuredList]{c.p, r, "", func(version string, items []object) *unstructured.UnstructuredList {
		list := &unstructured.UnstructuredList{Object: map[string]any{}}
		list.SetResourceVersion(version)
		for _, o := range items {
			if u, ok := o.(*unstructured.Unstructured); ok {
				list.Items = append(list.Items, *u)
			}
		}
		return list
	}}}
}

// Namespace returns the client of one namespace.
func (t caseTable) Namespace(ns string) dynamic.ResourceInterface {
	t.ns = ns
	return t
}

// Patch changes an object, or its status.
func (t caseTable) Patch(ctx context.Context, name string, kind types.PatchType, patch []byte, opts metav1.PatchOptions, subresources ...string) (*unstructured.Unstructured, error) {
	return t.table.Patch(ctx, name, kind, patch, opts, subresources...)
}

// Create creates an object without its status, because the resource has a status subresource.
func (t caseTable) Create(ctx context.Context, u *unstructured.Unstructured, opts metav1.CreateOptions, _ ...string) (*unstructured.Unstructured, error) {
	u = u.DeepCopy()
	delete(u.Object, "status")
	return t.table.Create(ctx, u, opts)
}

// Get reads a case.
func (t caseTable) Get(ctx context.Context, name string, opts metav1.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	return t.table.Get(ctx, name, opts)
}

// Delete deletes a case.
func (t caseTable) Delete(ctx context.Context, name string, opts metav1.DeleteOptions, _ ...string) error {
	return t.remove(ctx, name, opts)
}

// Update is not used by nodefence.
func (t caseTable) Update(context.Context, *unstructured.Unstructured, metav1.UpdateOptions, ...string) (*unstructured.Unstructured, error) {
	return nil, fmt.Errorf("the simulation has no update of all of a case")
}

// UpdateStatus writes the status of a case.
func (t caseTable) UpdateStatus(ctx context.Context, u *unstructured.Unstructured, _ metav1.UpdateOptions) (*unstructured.Unstructured, error) {
	c := t.call("update", u.GetName())
	c.subresource, c.object = "status", u
	return t.one(ctx, c, func() (object, error) { return t.p.w.api.updateStatus(t.resource, u) })
}

var eventsResource = corev1.SchemeGroupVersion.WithResource("events")

// ownerEvents is the client of one process that writes Events into all namespaces.
type ownerEvents struct{ p *process }

// CreateWithEventNamespaceWithContext creates an Event.
func (c ownerEvents) CreateWithEventNamespaceWithContext(ctx context.Context, e *corev1.Event) (*corev1.Event, error) {
	_, err := c.p.callAPI(ctx, call{verb: "create", resource: "events", namespace: e.Namespace, name: e.Name}, func() (object, error) {
		return c.p.w.api.create(eventsResource, e.DeepCopy())
	})
	return e, err
}

type otherEventCalls struct{ typedcorev1.EventInterface }

// Events returns the client that lists a namespace's Events. It ignores field selectors.
func (c coreClient) Events(ns string) typedcorev1.EventInterface {
	return struct {
		table[*corev1.Event, *corev1.EventList]
		otherEventCalls
	}{table: table[*corev1.Event, *corev1.EventList]{c.p, eventsResource, ns, func(_ string, items []object) *corev1.EventList {
		return &corev1.EventList{Items: copies[corev1.Event](items)}
	}}}
}

type otherClaimCalls struct {
	typedcorev1.PersistentVolumeClaimInterface
}

// PersistentVolumeClaims returns a client that cannot list.
func (c coreClient) PersistentVolumeClaims(ns string) typedcorev1.PersistentVolumeClaimInterface {
	return struct {
		table[*corev1.PersistentVolumeClaim, *corev1.PersistentVolumeClaimList]
		otherClaimCalls
	}{table: table[*corev1.PersistentVolumeClaim, *corev1.PersistentVolumeClaimList]{p: c.p, resource: pvcsResource, ns: ns}}
}

// management enables Cluster API if the world has Machines. The namespace fleet represents the management cluster.
func (c client) management() *detectors.Management {
	if machines, _ := c.p.w.api.list(clusterMachines, "", ""); len(machines) == 0 {
		return nil
	}
	return &detectors.Management{Dynamic: c, Namespace: "fleet", Cluster: "shop"}
}

// policyClient has the PodDisruptionBudgets.
type policyClient struct {
	typedpolicyv1.PolicyV1Interface
	p *process
}

type otherBudgetCalls struct {
	typedpolicyv1.PodDisruptionBudgetInterface
}

// PolicyV1 returns the group of the PodDisruptionBudgets.
func (c client) PolicyV1() typedpolicyv1.PolicyV1Interface { return policyClient{p: c.p} }

// PodDisruptionBudgets returns the PodDisruptionBudgets.
func (c policyClient) PodDisruptionBudgets(ns string) typedpolicyv1.PodDisruptionBudgetInterface {
	return struct {
		table[*policyv1.PodDisruptionBudget, *policyv1.PodDisruptionBudgetList]
		otherBudgetCalls
	}{table: table[*policyv1.PodDisruptionBudget, *policyv1.PodDisruptionBudgetList]{c.p, budgetsResource, ns, func(version string, items []object) *policyv1.PodDisruptionBudgetList {
		return &policyv1.PodDisruptionBudgetList{ListMeta: metav1.ListMeta{ResourceVersion: version}, Items: copies[policyv1.PodDisruptionBudget](items)}
	}}}
}
