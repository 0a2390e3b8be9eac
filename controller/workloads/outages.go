package workloads

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// scanEvery is the minimum interval between scans for recovered workloads.
	scanEvery = 2 * time.Second
	// scanPauseFactor times a scan's duration passes before the next, which bounds the cost in a
	// large cluster.
	scanPauseFactor = 50
	// idleScanEvery applies after activeFor without progress, because an outage may last for days.
	idleScanEvery = 30 * time.Second
	activeFor     = 10 * time.Minute
	// followClosed is how long workloads are tracked after their case closes, while a recovered
	// node starts them.
	followClosed = 10 * time.Minute
	// writeEvery is how often an open case is written only for its workloads.
	writeEvery = 10 * time.Second
	// completeEvery is the same for a closed case.
	completeEvery = time.Minute
)

// outages tracks the workloads lost with unresponsive nodes. It is informational, and is not part
// of decisions or journals.
type outages struct {
	mu sync.Mutex
	// cases is keyed by case name.
	cases map[string]*outage
	// changed is set if a pod or Node has changed since the last scan.
	changed atomic.Bool
}

// outage holds the workloads of one case.
type outage struct {
	node      string
	workloads []fencing.Outage
	total     int
	// counted is set once the replicas on other nodes have been counted.
	counted bool
	// dirty is set while the stored case is out of date. due is when to write it for that alone.
	dirty bool
	due   time.Time
	// closed is the stored case after it closed.
	closed   *v1alpha1.FencingCase
	closedAt time.Time
	// asked is when each workload's wait reason was last queried.
	asked map[string]time.Time
}

func newOutages() *outages { return &outages{cases: map[string]*outage{}} }

// begin records the workloads lost with a node.
func (b *outages) begin(kase, node string, lost []fencing.Outage) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(lost) > 0 {
		b.cases[kase] = &outage{node: node, workloads: fencing.FirstOutages(lost), total: len(lost)}
		b.changed.Store(true)
	}
}

// resume loads the workloads that the previous leader stored.
func (b *outages) resume(stored *v1alpha1.FencingCase) {
	if stored == nil || len(stored.Status.Workloads) == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cases[stored.Name] == nil {
		b.cases[stored.Name] = &outage{node: stored.Spec.NodeName, workloads: stored.Status.ToOutages(), total: int(stored.Status.WorkloadsTotal), counted: true}
		b.changed.Store(true)
	}
}

// down records when the workloads went down, which starts the scans for their recovery.
func (b *outages) down(kase string, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	o := b.cases[kase]
	if o == nil || o.isDown() {
		return
	}
	for i := range o.workloads {
		o.workloads[i].DownSince = since
	}
	o.dirty = true
	b.changed.Store(true)
}

func (o *outage) isDown() bool { return !o.workloads[0].DownSince.IsZero() }

// over reports whether all tracked workloads are running again.
func (o *outage) over() bool {
	return !slices.ContainsFunc(o.workloads, func(w fencing.Outage) bool { return w.RunsSince.IsZero() })
}

// close records the closed case, which starts the followClosed period.
func (b *outages) close(closed *v1alpha1.FencingCase, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o := b.cases[closed.Name]; o != nil {
		o.closed = closed
		if o.closedAt.IsZero() {
			o.closedAt = now
		}
	}
}

// completed returns the closed cases that need another write, and drops those that are finished.
func (b *outages) completed(now time.Time, open func(kase, node string) bool) (all []*v1alpha1.FencingCase) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for kase, o := range b.cases {
		last := o.closed != nil && (o.over() || now.Sub(o.closedAt) >= followClosed)
		if o.closed != nil && o.dirty && (last || !now.Before(o.due)) {
			o.dirty = false
			o.due = now.Add(completeEvery)
			next := o.closed.DeepCopy()
			next.Status.SetOutages(o.workloads, o.total)
			all = append(all, next)
		}
		if last || o.closed == nil && !open(kase, o.node) {
			delete(b.cases, kase)
		}
	}
	return all
}

// pending returns the workloads to scan for: those that are down or not yet counted.
func (b *outages) pending() (lost []kube.Lost) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for kase, o := range b.cases {
		for _, w := range o.workloads {
			if !o.counted || o.isDown() && w.RunsSince.IsZero() {
				lost = append(lost, kube.Lost{Case: kase, Node: o.node, Outage: w})
			}
		}
	}
	return lost
}

// update applies the result of a scan, and reports whether there is anything to store.
func (b *outages) update(lost []kube.Lost, seen []fencing.Replicas, now time.Time) (news bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	counted := map[*outage]bool{}
	for i, l := range lost {
		o := b.cases[l.Case]
		if o == nil {
			continue
		}
		at := slices.IndexFunc(o.workloads, l.Same)
		before := o.workloads[at]
		after := before
		if !o.counted {
			counted[o] = true
			after.Elsewhere = seen[i].Others
		}
		if o.isDown() {
			after = after.Next(seen[i], now)
			o.dirty = o.dirty || !reflect.DeepEqual(before, after)
			news = news || o.dirty
		}
		o.workloads[at] = after
	}
	for o := range counted {
		o.counted = true
	}
	return news
}

// due returns the nodes whose case should be written for its workloads.
func (b *outages) due(now time.Time) (nodes []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, o := range b.cases {
		if o.isDue(now) {
			nodes = append(nodes, o.node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

func (o *outage) isDue(now time.Time) bool {
	return o != nil && o.closed == nil && o.dirty && !now.Before(o.due)
}

func (b *outages) isDue(kase string, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.cases[kase].isDue(now)
}

// take copies a case's workloads into the status that is about to be stored.
func (b *outages) take(kase string, into *v1alpha1.FencingCaseStatus, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o := b.cases[kase]; o != nil && o.isDown() {
		o.dirty = false
		o.due = now.Add(writeEvery)
		into.SetOutages(o.workloads, o.total)
	}
}

func (b *outages) markDirty(kase string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o := b.cases[kase]; o != nil {
		o.dirty = true
	}
}

// Follow tracks the recovery of lost workloads until ctx ends.
func (a *Inquirer) Follow(ctx context.Context) {
	tick := time.NewTicker(scanEvery)
	defer tick.Stop()
	var scanned, news time.Time
	var took time.Duration
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := a.Clock.Now()
		if a.anyMoves() {
			news = now
		}
		wait := idleScanEvery
		if now.Sub(news) < activeFor {
			wait = took * scanPauseFactor
		}
		if lost := a.outages.pending(); len(lost) > 0 && now.Sub(scanned) >= wait && a.outages.changed.Swap(false) {
			scanned = now
			seen := a.Kube.Replicas(lost)
			if a.outages.update(lost, seen, now) {
				news = now
			}
			a.queryWaitReasons(lost, seen, now)
			took = a.Clock.Now().Sub(now)
		}
		for _, node := range a.outages.due(now) {
			a.Wake(node)
		}
		for _, fc := range a.outages.completed(now, a.isOpen) {
			a.query(fc.Spec.NodeName, func(ctx context.Context) { a.complete(ctx, fc) })
		}
	}
}

// anyMoves reports whether pods are leaving the node of any case.
func (a *Inquirer) anyMoves() bool {
	a.outages.mu.Lock()
	defer a.outages.mu.Unlock()
	for _, o := range a.outages.cases {
		if kase, _ := a.Memory.Cases.Get(o.node); kase.Moving() {
			return true
		}
	}
	return false
}

func (a *Inquirer) isOpen(kase, node string) bool {
	k, _ := a.Memory.Cases.Get(node)
	return k.Open() && k.Name == kase
}

// complete updates a closed case. Its only other writer reduces it to a summary later.
func (a *Inquirer) complete(ctx context.Context, fc *v1alpha1.FencingCase) {
	stored, err := kube.NewCaseClient(a.Kube.Dynamic).UpdateStatus(ctx, fc)
	if err == nil {
		a.outages.close(stored, a.Clock.Now())
	} else if !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
		a.Again.Warn("failed to store the outcome for a node's workloads after its case closed", zap.String("node", fc.Spec.NodeName), zap.String("case", fc.Name), zap.Error(err))
	}
}

// Losses returns the tracked workloads that went down, with their cases.
func (a *Inquirer) Losses() (all []message.Loss) {
	a.outages.mu.Lock()
	defer a.outages.mu.Unlock()
	for name, o := range a.outages.cases {
		if !o.isDown() {
			continue
		}
		kase, _ := a.Memory.Cases.Get(o.node)
		if kase.Name != name {
			kase = fencing.Case{Name: name, Node: o.node}
		}
		for _, w := range o.workloads {
			all = append(all, message.Loss{Case: kase, Outage: w})
		}
	}
	return all
}

// Stir records that a pod or Node has changed, which allows another scan.
func (a *Inquirer) Stir() { a.outages.changed.Store(true) }

// HasNews reports whether the case should be written for its workloads.
func (a *Inquirer) HasNews(kase string) bool { return a.outages.isDue(kase, a.Clock.Now()) }

// Record adds the workloads' progress to the status s, which is about to be stored.
func (a *Inquirer) Record(kase string, s, before *v1alpha1.FencingCaseStatus) {
	s.Workloads, s.WorkloadsTotal = before.Workloads, before.WorkloadsTotal
	a.outages.take(kase, s, a.Clock.Now())
}

// NotRecorded undoes Record after a failed write.
func (a *Inquirer) NotRecorded(kase string) { a.outages.markDirty(kase) }
