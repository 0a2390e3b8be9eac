// Package detectors reads and updates FencingRemediations, through which Medik8s' NodeHealthCheck
// and Cluster API's MachineHealthCheck request fencing. Package fencing decides on the requests.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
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
	// crdCheckEvery is how often to retry if the CRD is missing or forbidden.
	crdCheckEvery = 5 * time.Minute
	// syncTimeout bounds how long a new leader waits for the detectors' requests.
	syncTimeout = 10 * time.Second
	// messageEvery is how often conditions are updated if only their messages changed.
	messageEvery = 30 * time.Second
)

// Tracker tracks the detectors' requests while the controller is the leader.
type Tracker struct {
	Clock   clock.Clock
	Dynamic dynamic.Interface
	// Namespace is nodefence's own. Only its resources are watched.
	Namespace string
	RetryLog  *zap.Logger // logs retried failures
	// Wake queues a node.
	Wake func(node string)
	// Management is nil without Cluster API.
	Management *Management
	// Node looks up a cached Node. It is optional without Management.
	Node func(name string) (*corev1.Node, bool)

	informer cache.SharedIndexInformer
	dirty    chan struct{}
	mu       sync.Mutex
	// outcomes holds the latest outcome for each node.
	outcomes map[string]Outcome
	// machineRequests was last read from the management cluster. It is replaced, never modified.
	machineRequests []machineRequest
}

// New initialises and returns b.
func New(b *Tracker) (*Tracker, error) {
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

func (t *Tracker) changed(o any) {
	if u, ok := o.(*unstructured.Unstructured); ok && (remediation{u}).node() != "" {
		t.Wake(remediation{u}.node())
	}
}

// updated queues the node only if the change affects its requests. Any change may have made a status
// update conflict, so that is repeated.
func (t *Tracker) updated(was, is any) {
	x, ok := was.(*unstructured.Unstructured)
	y, too := is.(*unstructured.Unstructured)
	if !ok || !too {
		return
	}
	before, after := remediation{x}, remediation{y}
	if before.active() != after.active() || before.node() != after.node() || hasAnswer(before.conditions()) != hasAnswer(after.conditions()) {
		t.changed(was)
		t.changed(is)
	}
	t.scheduleUpdate()
}

func (t *Tracker) scheduleUpdate() {
	select {
	case t.dirty <- struct{}{}:
	default: // already signalled
	}
}

func (t *Tracker) requestOf(r remediation) fencing.DetectorRequest {
	var n *corev1.Node
	if t.Node != nil {
		n, _ = t.Node(r.node())
	}
	return r.request(n, t.Clock.FromWallTime)
}

// Begin watches for requests until ctx ends. It returns once they are loaded, or after syncTimeout.
// ended waits for the watches to stop.
func (t *Tracker) Begin(ctx context.Context) (ended func()) {
	known := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { t.run(ctx, sync.OnceFunc(func() { close(known) })) })
	if t.Management != nil {
		running.Go(func() { t.pollManagement(ctx) })
	}
	select {
	case <-known:
	case <-ctx.Done():
	case <-time.After(syncTimeout):
	}
	return running.Wait
}

// run starts the watch once the CRD exists and is readable. Few installations have it.
func (t *Tracker) run(ctx context.Context, known func()) {
	for {
		_, err := t.remediations().List(ctx, metav1.ListOptions{Limit: 1})
		if err == nil {
			break
		}
		retryAfter := syncTimeout
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			retryAfter = crdCheckEvery
			known()
		} else {
			t.RetryLog.Warn("failed to check for remediation requests from detectors; retrying", zap.Error(err))
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryAfter):
		}
	}
	var running sync.WaitGroup
	running.Go(func() { t.informer.RunWithContext(ctx) })
	defer running.Wait()
	if !cache.WaitForCacheSync(ctx.Done(), t.informer.HasSynced) {
		return
	}
	known()
	t.updateAll(ctx)
}

func (t *Tracker) remediations() dynamic.ResourceInterface {
	return t.Dynamic.Resource(v1alpha1.FencingRemediations).Namespace(t.Namespace)
}

func (t *Tracker) forNode(node string) []remediation {
	all, err := kube.ByNode[*unstructured.Unstructured](t.informer.GetIndexer(), node)
	if err != nil {
		return nil // New always adds the index.
	}
	rs := make([]remediation, 0, len(all))
	for _, u := range all {
		rs = append(rs, remediation{u})
	}
	slices.SortFunc(rs, func(x, y remediation) int { return strings.Compare(x.GetName(), y.GetName()) })
	return rs
}

// Requests returns the cached requests for a node.
func (t *Tracker) Requests(node string) (requests []fencing.DetectorRequest) {
	for _, r := range t.forNode(node) {
		if r.active() {
			requests = append(requests, t.requestOf(r))
		}
	}
	return append(requests, t.managementRequests(node)...)
}

// Live returns the cached requests that the API server confirms. An unreadable one is dropped (S4).
// Cluster API's are not read again; see validFor.
func (t *Tracker) Live(ctx context.Context, node string) (requests []fencing.DetectorRequest) {
	for _, r := range t.forNode(node) {
		if !r.active() {
			continue
		}
		u, err := t.remediations().Get(ctx, r.GetName(), metav1.GetOptions{})
		if err != nil {
			t.RetryLog.Warn("ignoring a detector's request, because it could not be re-read", zap.String("node", node), zap.String("fencingremediation", r.GetName()), zap.Error(err))
			continue
		}
		if now := (remediation{u}); now.active() && now.node() == node {
			requests = append(requests, t.requestOf(now))
		}
	}
	return append(requests, t.managementRequests(node)...)
}

// SetOutcome schedules a status update for the node's requests, if it has any. It does not block.
func (t *Tracker) SetOutcome(node string, outcome func() Outcome) {
	wanted := len(t.forNode(node))+len(t.managementRequests(node)) > 0
	t.mu.Lock()
	defer t.mu.Unlock()
	if !wanted {
		delete(t.outcomes, node)
		return
	}
	t.outcomes[node] = outcome()
	t.scheduleUpdate()
}

func (t *Tracker) outcome(node string) (to Outcome, known bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	to, known = t.outcomes[node]
	return to, known
}
