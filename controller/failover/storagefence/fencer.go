package storagefence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/reporting"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// The fences are listed every pollFast for fastFor after a write, and otherwise every pollSlow. Polling needs no
	// permission and no request in a cluster that does not fence storage.
	pollFast, pollSlow = 500 * time.Millisecond, 5 * time.Second
	fastFor            = 30 * time.Second
	// reportTimeout bounds how long the report of remaining fences delays a shutdown.
	reportTimeout = 2 * time.Second
	// inspectEvery is how often the coverage of a waiting case is inspected, and inspectHeldEvery once it is held. The
	// final safety check inspects it again.
	inspectEvery, inspectHeldEvery = 10 * time.Second, 30 * time.Second
)

// Fencer observes, creates and lifts the fences for the leader.
type Fencer struct {
	*Inspector
	Fleet    fleet.Fleet
	Reporter *reporting.Reporter
	// Events may be nil.
	Events reporting.EventWriter
	// Log should be sampled, because failures are retried.
	Log *zap.Logger
	// Wake queues a node. Background runs a task in the leader's term.
	Wake       func(node string)
	Background func(func(context.Context))
	// StormSeenAt returns when too many nodes of the whole cluster were last unresponsive.
	StormSeenAt func() time.Time

	polling sync.Once
	// wrote signals a write to the polling loop.
	wrote chan struct{}

	stateMu sync.Mutex
	// byNode holds nodefence's fences. It is nil until they have been listed.
	byNode      map[string][]fencing.StorageFence
	inspections map[string]*inspection
}

// inspection is the latest coverage of a node with an open case.
type inspection struct {
	caseName string
	begunAt  time.Time
	inFlight bool
	result   *fencing.StorageCoverage
}

func inUse(p *fencing.Policy, kase *fencing.Case) bool {
	return len(p.StorageFence) > 0 || len(kase.Storage.Fences) > 0
}

// Observe returns the cached facts about a node, and refreshes them in the background.
func (f *Fencer) Observe(o *fencing.Observation, p *fencing.Policy, kase *fencing.Case) fencing.StorageFacts {
	facts := fencing.StorageFacts{DriverFences: (kase.Open() || o.Node.Taint.Present) && f.Kube.DriverFences()}
	if inUse(p, kase) {
		f.polling.Do(func() {
			f.wrote = make(chan struct{}, 1)
			f.Background(f.poll)
		})
	}
	f.stateMu.Lock()
	defer f.stateMu.Unlock()
	node := o.Node.Name
	if f.byNode != nil {
		f.addFences(&facts, node, f.byNode)
	}
	if len(p.StorageFence) == 0 || !mayNeedFence(kase) {
		delete(f.inspections, node)
		return facts
	}
	if f.inspections == nil {
		f.inspections = map[string]*inspection{}
	}
	if f.inspections[node] == nil || f.inspections[node].caseName != kase.Name {
		f.inspections[node] = &inspection{caseName: kase.Name}
	}
	last, every, classes := f.inspections[node], inspectEvery, p.StorageFence
	if kase.Held() {
		every = inspectHeldEvery
	}
	if !last.inFlight && o.Now.Sub(last.begunAt).Abs() >= every {
		last.begunAt, last.inFlight = o.Now, true
		f.Background(func(ctx context.Context) {
			f.record(node, last, f.coverage(ctx, node, classes, inspectEvery))
			f.Wake(node)
		})
	}
	facts.Coverage = last.result
	return facts
}

// mayNeedFence reports whether a case is short of a proof, or is about to rest on a storage fence.
func mayNeedFence(kase *fencing.Case) bool {
	v := kase.Verdict
	untainted := kase.State == fencing.Suspected || kase.State == fencing.PoweringOffMachine || kase.State == fencing.Tainting
	return untainted && (kase.Storage.MayBeInEffect() || v.Kind == fencing.Unverifiable && v.Reason != fencing.ReasonNoReading && v.Reason != fencing.ReasonOffNotProved)
}

func (f *Fencer) record(node string, i *inspection, result *fencing.StorageCoverage) {
	f.stateMu.Lock()
	defer f.stateMu.Unlock()
	if i == nil {
		i = f.inspections[node]
	} else {
		i.inFlight = false
	}
	if i != nil {
		i.result = result
	}
}

// coverage inspects a node. A failure is an unmet condition.
func (f *Fencer) coverage(ctx context.Context, node string, classes []string, maxAge time.Duration) *fencing.StorageCoverage {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	n, exists := f.Kube.Node(node)
	if !exists {
		return nil
	}
	var found coverage
	d, err := f.readDirectory(ctx, maxAge)
	if err == nil {
		found, err = f.inspect(ctx, d, n, classes, f.learned(n).Clients, newest)
	}
	if err != nil {
		found.Unmet = []string{fencing.Truncate(err.Error(), fencing.MaxRawLength)}
	}
	found.Unmet = found.Unmet[:min(len(found.Unmet), maxListed)]
	return &found.StorageCoverage
}

// addFences adds a node's fences, and the facts that limit a new one.
func (f *Fencer) addFences(facts *fencing.StorageFacts, node string, byNode map[string][]fencing.StorageFence) {
	facts.Known, facts.Fences, facts.StormSeenAt = true, byNode[node], f.StormSeenAt()
	for other := range byNode {
		if n, exists := f.Kube.Node(other); exists && other != node && (n.Spec.Unschedulable || !f.Memory.Renewals.Late(other, f.Clock.Now())) {
			facts.Uncounted++
		}
	}
}

// Live reads the facts on which an action depends from the API server, for the final safety check (S4).
func (f *Fencer) Live(ctx context.Context, kase *fencing.Case, action fencing.ActionKind) (facts fencing.StorageFacts, err error) {
	fences := action == fencing.ActionFenceStorage
	taints := action == fencing.ActionTaint && kase.Verdict.Reason == fencing.ReasonStorageFenced
	// The case of an adopted taint may not have seen its fences yet.
	adopted := action == fencing.ActionUntaint && kase.Taint.IntendedAt.IsZero()
	n, exists := f.Kube.Node(kase.Node)
	if !exists || !fences && !taints && !adopted {
		return facts, nil
	}
	p := f.Fleet.Assign(n).Policy
	if !inUse(&p, kase) {
		return facts, nil
	}
	if fences || taints {
		facts.Coverage = f.coverage(ctx, kase.Node, p.StorageFence, 0)
		f.record(kase.Node, nil, facts.Coverage)
	}
	all, err := listFences(ctx, f.Kube.Dynamic)
	if adopted && (apierrors.IsForbidden(err) || apierrors.IsNotFound(err)) {
		return facts, nil // nodefence cannot have created any.
	}
	f.addFences(&facts, kase.Node, ownFences(all))
	return facts, err
}

// ownFences returns nodefence's fences by node. One is undone if someone else's Unfenced object names its
// address, because csi-addons repeats that object's call whenever it restarts.
func ownFences(all []networkFence) map[string][]fencing.StorageFence {
	byNode := map[string][]fencing.StorageFence{}
	for i := range all {
		node, facts := all[i].node(), all[i].facts()
		if node == "" {
			continue
		}
		if k := slices.IndexFunc(all, func(other networkFence) bool {
			return other.node() != node && other.Spec.State == unfenced && overlap(other.Spec.CIDRs, facts.CIDRs)
		}); k >= 0 && !facts.Lifting {
			facts.Done, facts.Undone = false, "is undone by NetworkFence "+all[k].Name
		}
		byNode[node] = append(byNode[node], facts)
	}
	return byNode
}

// poll keeps the fences up to date until ctx ends.
func (f *Fencer) poll(ctx context.Context) {
	defer f.reportRemaining(ctx)
	var fastUntil time.Time
	for {
		if err := f.refresh(ctx); err != nil && ctx.Err() == nil {
			f.Log.Warn("failed to update the storage fences; retrying", zap.Error(err))
		}
		wait := pollSlow
		if time.Now().Before(fastUntil) {
			wait = pollFast
		}
		select {
		case <-ctx.Done():
			return
		case <-f.wrote:
			fastUntil = time.Now().Add(fastFor)
		case <-time.After(wait):
		}
	}
}

// refresh lists the fences, queues the nodes whose fences have changed, and deletes the objects of lifted ones.
func (f *Fencer) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(kube.WithoutRateLimit(ctx), kube.PatchDeadline)
	defer cancel()
	all, err := listFences(ctx, f.Kube.Dynamic)
	if err != nil {
		return err
	}
	now := ownFences(all)
	f.stateMu.Lock()
	before := f.byNode
	f.byNode = now
	f.stateMu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(before)) {
		if now[node] == nil {
			f.Wake(node)
		}
	}
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(now)) {
		kase, _ := f.Memory.Cases.Get(node)
		if !reflect.DeepEqual(now[node], before[node]) {
			f.Wake(node)
		} else if !kase.Open() {
			f.Log.Warn("ALERT: a NetworkFence of nodefence's has no case, so nothing will lift it", zap.String("node", node), zap.String("fence", now[node][0].Name))
		}
		errs = append(errs, f.deleteLifted(ctx, &kase.Storage, now[node]))
	}
	return errors.Join(errs...)
}

// deleteLifted deletes the objects of fences once their case has recorded that they are lifted (S9).
func (f *Fencer) deleteLifted(ctx context.Context, r *fencing.StorageRecord, fences []fencing.StorageFence) error {
	for _, fence := range fences {
		recorded := slices.ContainsFunc(r.Fences, func(i fencing.IntendedFence) bool { return i.Name == fence.Name })
		if r.LiftedAt.IsZero() || !recorded || !fence.Lifting || !fence.Done {
			continue
		}
		if err := f.Kube.Dynamic.Resource(networkFences).Delete(ctx, fence.Name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete NetworkFence %s: %w", fence.Name, err)
		}
		f.signalWrite()
	}
	return nil
}

// reportRemaining reports the fences that are left when the leader stops, because there may be no next leader. It writes
// the Events itself, because queued ones are dropped when the process ends.
func (f *Fencer) reportRemaining(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	f.stateMu.Lock()
	byNode := f.byNode
	f.stateMu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		fence, now := byNode[node][0], metav1.NewTime(f.Clock.Now())
		message := "nodefence is stopping while NetworkFence " + fence.Name + " cuts this node off from its storage. " +
			"If you are uninstalling or downgrading nodefence, nothing will lift the fence; see docs/storage-fencing.md"
		f.Reporter.Log.Warn(message, zap.String("node", node))
		if f.Events == nil {
			continue
		}
		_, err := f.Events.CreateWithEventNamespaceWithContext(ctx, &corev1.Event{
			ObjectMeta:     metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: fmt.Sprintf("%s.%x", fence.Name, now.Unix())},
			InvolvedObject: corev1.ObjectReference{APIVersion: "v1", Kind: "Node", Name: node, UID: types.UID(fence.NodeUID)},
			Type:           corev1.EventTypeWarning, Reason: string(fencing.ReasonStorageFenced), Message: message,
			Source: corev1.EventSource{Component: "nodefence"}, FirstTimestamp: now, LastTimestamp: now, Count: 1,
		})
		if err != nil {
			f.Log.Warn("failed to record the remaining fence in an Event", zap.String("node", node), zap.Error(err))
		}
	}
}

func (f *Fencer) signalWrite() {
	select {
	case f.wrote <- struct{}{}:
	default:
	}
}

// Fence creates the case's fences that it has not seen yet.
func (f *Fencer) Fence(ctx context.Context, kase *fencing.Case) error {
	defer f.signalWrite()
	for _, intended := range kase.Storage.Fences {
		if intended.Seen {
			continue
		}
		if err := f.create(ctx, kase, intended, fenced); err != nil {
			return err
		}
	}
	return nil
}

func (f *Fencer) create(ctx context.Context, kase *fencing.Case, intended fencing.IntendedFence, state string) error {
	object, err := newFence(kase, intended, state)
	if err == nil {
		_, err = f.Kube.Dynamic.Resource(networkFences).Create(ctx, object, metav1.CreateOptions{FieldManager: "nodefence"})
	}
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create NetworkFence %s: %w", intended.Name, err)
	}
	return nil
}

// Lift sets the case's fences to Unfenced. It recreates one that someone deleted, because that has not lifted it.
func (f *Fencer) Lift(ctx context.Context, kase *fencing.Case) error {
	defer f.signalWrite()
	for _, intended := range kase.Storage.Fences {
		patch, err := json.Marshal(map[string]networkFenceSpec{"spec": {State: unfenced, CIDRs: intended.CIDRs}})
		if err == nil {
			_, err = f.Kube.Dynamic.Resource(networkFences).Patch(ctx, intended.Name, types.MergePatchType, patch, metav1.PatchOptions{FieldManager: "nodefence"})
		}
		if apierrors.IsNotFound(err) {
			err = f.create(ctx, kase, intended, unfenced)
		}
		if err != nil {
			return fmt.Errorf("lift NetworkFence %s: %w", intended.Name, err)
		}
	}
	return nil
}
