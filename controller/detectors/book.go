// Package detectors is what detectors outside nodefence ask by a resource that nodefence brings for them
// (FencingRemediation), as Medik8s' NodeHealthCheck and Cluster API's MachineHealthCheck do, and what they are told.
//
// What lives here: the resource, as detectors write and read it. What must not: judgement, which is package fencing's.
package detectors

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// lookEvery is how often an installation without the resource is looked at for it.
	crdCheckEvery = 5 * time.Minute
	// firstLook bounds how long a new leader waits until it knows what detectors ask.
	syncTimeout = 10 * time.Second
	// tellEvery is how often words are renewed where nothing else has changed.
	messageEvery = 30 * time.Second
)

// Book knows what detectors ask, while the controller leads.
type Book struct {
	Clock   clock.Clock
	Dynamic dynamic.Interface
	// Namespace is where the resources are heard: nodefence's own.
	Namespace string
	Again     *zap.Logger // for what is tried again
	// Wake has a node decided about anew.
	Wake func(node string)
	// Management is nil where Cluster API is not heard. Node gives the Node that a Machine names, or nil.
	Management *Management
	Node       func(name string) (*corev1.Node, bool)

	informer cache.SharedIndexInformer
	dirty    chan struct{}
	mu       sync.Mutex
	// outcomes are the newest, by node.
	outcomes map[string]Outcome
	// asked is what was last read in the management cluster. It is replaced, and never changed.
	machineRequests []machineRequest
}

// New completes one.
func New(b *Book) (*Book, error) {
	b.outcomes = map[string]Outcome{}
	b.dirty = make(chan struct{}, 1)
	b.informer = dynamicinformer.NewFilteredDynamicInformer(b.Dynamic, v1alpha1.FencingRemediations, b.Namespace, 0, cache.Indexers{kube.NodeIndex: byNode}, nil).Informer()
	_, err := b.informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    b.changed,
		UpdateFunc: func(was, is any) { b.updated(was, is) },
		DeleteFunc: func(o any) {
			if gone, ok := o.(cache.DeletedFinalStateUnknown); ok {
				o = gone.Obj
			}
			b.changed(o)
		},
	})
	return b, err
}

func byNode(o any) ([]string, error) {
	if u, ok := o.(*unstructured.Unstructured); ok {
		return []string{remediation{u}.node()}, nil
	}
	return nil, nil
}

func (b *Book) changed(o any) {
	if u, ok := o.(*unstructured.Unstructured); ok && (remediation{u}).node() != "" {
		b.Wake(remediation{u}.node())
	}
}

// updated wakes nobody for what nodefence itself has written.
func (b *Book) updated(was, is any) {
	before, ok := was.(*unstructured.Unstructured)
	after, too := is.(*unstructured.Unstructured)
	if !ok || !too || (remediation{before}).active() == (remediation{after}).active() && (remediation{before}).node() == (remediation{after}).node() {
		return
	}
	b.changed(was)
	b.changed(is)
}

// Begin hears detectors until ctx ends. It returns once it is known what they ask, or after a while, and gives what
// waits for its end.
func (b *Book) Begin(ctx context.Context) (ended func()) {
	known := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { b.run(ctx, sync.OnceFunc(func() { close(known) })) })
	if b.Management != nil {
		running.Go(func() { b.pollManagement(ctx) })
	}
	select {
	case <-known:
	case <-ctx.Done():
	case <-time.After(syncTimeout):
	}
	return running.Wait
}

// run waits until the resource is there and may be read: few installations have it.
func (b *Book) run(ctx context.Context, known func()) {
	for {
		_, err := b.remediations().List(ctx, metav1.ListOptions{Limit: 1})
		if err == nil {
			break
		}
		retryAfter := syncTimeout
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			retryAfter = crdCheckEvery
			known()
		} else {
			b.Again.Warn("failed to check for remediation requests from detectors; retrying", zap.Error(err))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryAfter):
		}
	}
	var running sync.WaitGroup
	running.Go(func() { b.informer.RunWithContext(ctx) })
	defer running.Wait()
	if !cache.WaitForCacheSync(ctx.Done(), b.informer.HasSynced) {
		return
	}
	known()
	b.updateAll(ctx)
}

func (b *Book) remediations() dynamic.ResourceInterface {
	return b.Dynamic.Resource(v1alpha1.FencingRemediations).Namespace(b.Namespace)
}

func (b *Book) forNode(node string) []remediation {
	all, err := kube.ByNode[*unstructured.Unstructured](b.informer.GetIndexer(), node)
	if err != nil {
		return nil // the index is there since New
	}
	rs := make([]remediation, 0, len(all))
	for _, u := range all {
		rs = append(rs, remediation{u})
	}
	slices.SortFunc(rs, func(x, y remediation) int { return strings.Compare(x.GetName(), y.GetName()) })
	return rs
}

// Orders are what detectors ask about a node, as the cache has it.
func (b *Book) Orders(node string) (orders []fencing.Order) {
	for _, r := range b.forNode(node) {
		if r.active() {
			orders = append(orders, r.order(b.Clock.Ours))
		}
	}
	return append(orders, b.managementOrders(node)...)
}

// Live are those that the API server has, too. One that cannot be read asks for nothing (S4). Cluster API's are not
// read again: see countsFor.
func (b *Book) Live(ctx context.Context, node string) (orders []fencing.Order) {
	for _, r := range b.forNode(node) {
		if !r.active() {
			continue
		}
		u, err := b.remediations().Get(ctx, r.GetName(), metav1.GetOptions{})
		if err != nil {
			b.Again.Warn("ignoring a detector's request, because it could not be re-read", zap.String("node", node), zap.String("fencingremediation", r.GetName()), zap.Error(err))
			continue
		}
		if now := (remediation{u}); now.active() && now.node() == node {
			orders = append(orders, now.order(b.Clock.Ours))
		}
	}
	return append(orders, b.managementOrders(node)...)
}

// Tell has detectors told what becomes of a node that they ask for. It does not wait for that.
func (b *Book) Tell(node string, outcome func() Outcome) {
	wanted := len(b.forNode(node))+len(b.managementOrders(node)) > 0
	b.mu.Lock()
	defer b.mu.Unlock()
	if !wanted {
		delete(b.outcomes, node)
		return
	}
	b.outcomes[node] = outcome()
	select {
	case b.dirty <- struct{}{}:
	default: // it is told already
	}
}

func (b *Book) outcome(node string) (to Outcome, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	to, known = b.outcomes[node]
	return to, known
}
