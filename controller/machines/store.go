package machines

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic/dynamicinformer"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/memory"
)

const (
	// machineWrites limits FencingMachine writes per second, because a BMC network outage changes
	// them all. machineBurst fits one tick of a 5,000-node periodic check, since waking for each
	// write costs more than the write.
	machineWrites, machineBurst = 8, 40
	// machineRetry is how long writes are suspended if the CRD is missing or forbidden.
	machineRetry = 10 * time.Minute
	// loadTimeout bounds how long a new leader waits for the stored machines.
	loadTimeout = 30 * time.Second
)

// Store persists memory.Machines as FencingMachines for the next leader.
// Without the CRD, the controller warns and continues. Node annotations would be unsafe, because a
// compromised kubelet could erase them (S3).
type Store struct {
	prober  *Prober
	client  kube.MachineClient
	limiter flowcontrol.RateLimiter

	// gone holds the UIDs of deleted objects that the watch has not yet reported.
	gone sync.Map
	// writing has an entry for each node whose object is being written. The value is the UID of an
	// object deleted meanwhile, if any, because the watch can overtake the response.
	writing sync.Map
	// locks has a channel for each node whose record is being changed. It is closed afterwards.
	locks sync.Map

	mu             sync.Mutex
	suspendedUntil time.Time
	// syncing has an entry for each node for which followDoubts is running. It is true if a record has changed since its
	// last pass.
	syncing map[string]bool
}

func newStore(c *Prober) *Store {
	return &Store{prober: c, syncing: map[string]bool{}, client: kube.NewMachineClient(c.MachineClient), limiter: flowcontrol.NewTokenBucketRateLimiter(machineWrites, machineBurst)}
}

// Load reads the stored machines, and watches for deletions until ctx ends.
func (st *Store) Load(ctx context.Context) (wait func(), err error) {
	watch := dynamicinformer.NewFilteredDynamicInformer(st.prober.MachineClient, v1alpha1.FencingMachines, metav1.NamespaceAll, 0, cache.Indexers{}, nil).Informer()
	synced, enough := context.WithTimeout(ctx, loadTimeout)
	defer enough()
	for _, step := range []func() error{
		func() error { return watch.SetTransform(st.trim) },
		func() error { return kube.Handle(watch, func(*machineStub) {}, st.deleted) },
		func() error {
			return watch.SetWatchErrorHandlerWithContext(func(ctx context.Context, r *cache.Reflector, err error) {
				if st.refused(err) {
					enough()
					return
				}
				cache.DefaultWatchErrorHandler(ctx, r, err)
			})
		},
	} {
		if err := step(); err != nil {
			return nil, fmt.Errorf("watch machines: %w", err)
		}
	}
	var done sync.WaitGroup
	done.Go(func() { watch.RunWithContext(ctx) })
	if !cache.WaitForCacheSync(synced.Done(), watch.HasSynced) {
		st.prober.Log.Warn("recorded machine identities are not loaded yet; using only the Nodes' own identifiers until they are")
	}
	return done.Wait, nil
}

// trim adds a watched object to memory and returns a stub, so that the cache holds no second copy.
// An unreadable object is treated as empty.
func (st *Store) trim(o any) (any, error) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return o, nil
	}
	if st.prober.Memory.Machines.Knows(u.GetName()) { // usually this leader's own write
		return &machineStub{u.GetName(), u.GetResourceVersion(), u.GetUID()}, nil
	}
	fm, err := st.client.Typed(u, nil)
	if err != nil {
		st.prober.Log.Warn("a FencingMachine is unreadable; nodefence will record the machine again", zap.String("node", u.GetName()), zap.Error(err))
		fm = &v1alpha1.FencingMachine{}
	}
	fm.ObjectMeta = metav1.ObjectMeta{Name: u.GetName(), UID: u.GetUID(), ResourceVersion: u.GetResourceVersion(), OwnerReferences: u.GetOwnerReferences()}
	if _, gone := st.gone.Load(fm.UID); !gone {
		st.prober.Memory.Machines.Add(fm)
	}
	return stubOf(fm), nil
}

// machineStub identifies a FencingMachine.
type machineStub struct {
	Name, version string
	UID           types.UID
}

func stubOf(fm *v1alpha1.FencingMachine) *machineStub {
	return &machineStub{fm.Name, fm.ResourceVersion, fm.UID}
}

// GetObjectMeta returns the identity and version for the cache.
func (s *machineStub) GetObjectMeta() metav1.Object {
	return &metav1.ObjectMeta{Name: s.Name, UID: s.UID, ResourceVersion: s.version}
}

// doubtOutlivesNode reports whether the stored FencingMachine has a doubt about a path, and its Node has since been recreated.
func (st *Store) doubtOutlivesNode(node string) bool {
	_, stored := st.prober.Memory.Machines.Get(node)
	if stored == nil || !slices.ContainsFunc(stored.Status.Providers, hasPassingDoubt) {
		return false
	}
	n, there := st.prober.Kube.Node(node)
	return there && ownedByAnother(stored, n)
}

// deleted forgets a machine and reads it again immediately. Operators delete the object after
// replacing hardware.
func (st *Store) deleted(fm *machineStub) {
	st.gone.Delete(fm.UID)
	st.writing.CompareAndSwap(fm.Name, types.UID(""), fm.UID)
	if st.doubtOutlivesNode(fm.Name) {
		// The object was collected with an earlier Node. Load the paths' records from it, and store them in a new one.
		st.prober.Memory.Paths.Change(fm.Name, func(map[string]memory.PathState) {})
		defer st.syncDoubts(fm.Name)
	}
	if st.prober.Memory.Machines.Forget(fm.Name, string(fm.UID)) {
		st.prober.Log.Info("a FencingMachine was deleted; discarding what was recorded about the machine", zap.String("node", fm.Name))
		st.prober.Memory.Paths.ForgetChassis(fm.Name)
		st.prober.ScheduleCheck(fm.Name, 0)
		st.prober.Wake(fm.Name)
	}
}

// Note records the result of a periodic check, and stores it if it has changed.
func (st *Store) Note(ctx context.Context, n *corev1.Node, status v1alpha1.FencingMachineStatus) {
	defer st.lock(n.Name)()
	before, _ := st.prober.Memory.Machines.Get(n.Name)
	if slices.ContainsFunc(before.Providers, hasPassingDoubt) || slices.ContainsFunc(status.Providers, hasPassingDoubt) {
		// The paths' records may have changed since status was computed.
		status, _ = st.withDoubts(n, withTroubleOf(before, status), true)
		defer st.syncDoubts(n.Name)
	}
	st.put(ctx, n, status)
}

// Amend changes the result of the node's last periodic check, if it has one, and stores it. change must not modify what the
// status refers to.
func (st *Store) Amend(ctx context.Context, n *corev1.Node, change func(*v1alpha1.FencingMachineStatus)) {
	defer st.lock(n.Name)()
	if status, _ := st.prober.Memory.Machines.Get(n.Name); status.NodeUID == string(n.UID) {
		change(&status)
		st.put(ctx, n, status)
	}
}

// lock waits until nothing else is changing the node's record.
func (st *Store) lock(node string) (unlock func()) {
	done := make(chan struct{})
	for {
		holder, taken := st.locks.LoadOrStore(node, done)
		if !taken {
			return func() { st.locks.Delete(node); close(done) }
		}
		<-holder.(chan struct{})
	}
}

// put replaces a machine's record, and stores it if it has changed. The caller holds the node's lock.
func (st *Store) put(ctx context.Context, n *corev1.Node, status v1alpha1.FencingMachineStatus) {
	_, stored := st.prober.Memory.Machines.Get(n.Name)
	st.prober.Memory.Machines.Put(n.Name, status, stored)
	// The object of an earlier Node is about to be garbage collected, so it is overwritten only with what cannot wait.
	ofEarlierNode := stored != nil && ownedByAnother(stored, n) && stored.Status.NodeUID != status.NodeUID
	if ofEarlierNode && !slices.ContainsFunc(status.Providers, hasPassingDoubt) || st.suspended() {
		return
	}
	if stored != nil && sameMachine(stored.Status, status) {
		// The time of the check alone is stored only if that delays nothing else.
		if stored.Status.CheckedAt.Equal(status.CheckedAt) || st.prober.Memory.Cases.Crowded() || !st.limiter.TryAccept() {
			return
		}
	} else if st.limiter.Wait(ctx) != nil {
		return // The term has ended.
	}
	ctx, cancel := context.WithTimeout(ctx, kube.StoreDeadline)
	defer cancel()
	st.writing.Store(n.Name, types.UID(""))
	defer st.writing.Delete(n.Name)
	updated, err := st.store(ctx, n, stored, status)
	switch {
	case err == nil:
		updated.ManagedFields = nil // The API server keeps them if an update omits them.
		st.prober.Memory.Machines.Put(n.Name, updated.Status, updated)
		if deleted, _ := st.writing.Load(n.Name); deleted == updated.UID && updated.UID != "" {
			st.deleted(stubOf(updated))
		}
		return
	case stored != nil && apierrors.IsNotFound(err):
		st.deleted(stubOf(stored))
		st.gone.Store(stored.UID, true) // Do not learn it again from a late watch event.
		return
	}
	st.prober.Metrics.MachineStoreErrors.Inc()
	if !st.refused(err) {
		st.prober.RetryLog.Warn("failed to store a FencingMachine; retrying at its next reading", zap.String("node", n.Name), zap.Error(err))
	}
}

// store writes the object and returns it as stored. If another leader wrote first, it returns that
// leader's version.
func (st *Store) store(ctx context.Context, n *corev1.Node, stored *v1alpha1.FencingMachine, status v1alpha1.FencingMachineStatus) (*v1alpha1.FencingMachine, error) {
	if stored == nil {
		var err error
		stored, err = st.client.Create(ctx, &v1alpha1.FencingMachine{ObjectMeta: metav1.ObjectMeta{
			Name: n.Name, OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: n.Name, UID: n.UID}},
		}})
		if err == nil {
			term.Wrote(ctx, stored) // This saves a read for each of thousands of machines.
		} else if apierrors.IsAlreadyExists(err) {
			stored, err = st.client.Get(ctx, n.Name)
		}
		if err != nil || stored.Status.NodeUID != "" {
			return stored, err
		}
	}
	next := stored.DeepCopy()
	next.Status = status
	updated, err := st.client.UpdateStatus(ctx, next)
	if apierrors.IsConflict(err) {
		return st.client.Get(ctx, n.Name)
	}
	return updated, err
}

// refused reports whether the CRD is missing or forbidden. If so, it suspends writes, and warns the
// first time.
func (st *Store) refused(err error) bool {
	if !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
		return false
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.suspendedUntil.IsZero() {
		st.prober.Log.Warn("ALERT: cannot store FencingMachines, so recorded machine identities will be lost when the leader changes; upgrade the Helm release or, without Helm, upgrade all of nodefence's manifests", zap.Error(err))
	}
	st.suspendedUntil = st.prober.Clock.Now().Add(machineRetry)
	return true
}

func (st *Store) suspended() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.prober.Clock.Now().Before(st.suspendedUntil)
}

// sameMachine reports whether two statuses differ only in timestamps and messages.
func sameMachine(a, b v1alpha1.FencingMachineStatus) bool {
	plain := func(s v1alpha1.FencingMachineStatus) v1alpha1.FencingMachineStatus {
		s = *s.DeepCopy()
		s.CheckedAt = nil
		for i := range s.Providers {
			s.Providers[i].ProvedAt = nil
			s.Providers[i].LearnedAt = nil
		}
		for i := range s.Conditions {
			s.Conditions[i] = metav1.Condition{Type: s.Conditions[i].Type, Status: s.Conditions[i].Status, Reason: s.Conditions[i].Reason}
		}
		return s
	}
	return equality.Semantic.DeepEqual(plain(a), plain(b))
}

// ownedByAnother reports whether the object belongs to an earlier Node of the same name, and so is
// about to be garbage collected.
func ownedByAnother(fm *v1alpha1.FencingMachine, n *corev1.Node) bool {
	for _, o := range fm.OwnerReferences {
		if ownerkind.Of(&o) == "Node" && o.UID != n.UID {
			return true
		}
	}
	return false
}
