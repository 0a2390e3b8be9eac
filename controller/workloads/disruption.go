package workloads

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// countedAfter is when Kubernetes has noticed, after a node is no longer Ready, that its
// pods are not either, and what their budgets allow then.
const countedAfter = 2 * time.Second

// inquiries are what was found out about the pods of nodes with an open case: who runs
// them, and which PodDisruptionBudgets cover them. The caches keep neither. It is asked
// once, when the case is opened, because budgets lose their room soon after that; or when it is stored,
// where many nodes are silent at once.
type inquiries struct {
	mu    sync.Mutex
	nodes map[string]*fencing.Inquiry // nil while it is being asked
}

func newInquiries() *inquiries { return &inquiries{nodes: map[string]*fencing.Inquiry{}} }

// get gives what was found out about a node; begin is set when the caller, who may, is to ask.
func (q *inquiries) get(node string, may bool) (found *fencing.Inquiry, begin bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	found, begun := q.nodes[node]
	begin = may && !begun
	if begin {
		q.nodes[node] = nil
	}
	return found, begin
}

// wants tells whether an answer about a node is still waited for.
func (q *inquiries) wants(node string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	found, begun := q.nodes[node]
	return begun && found == nil
}

// put keeps an answer, unless the case has come to its end meanwhile.
func (q *inquiries) put(node string, found *fencing.Inquiry) (kept bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	_, wanted := q.nodes[node]
	if wanted {
		q.nodes[node] = found
	}
	return wanted
}

// forget drops a node, and tells whether it was the last.
func (q *inquiries) forget(node string) (last bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.nodes, node)
	return len(q.nodes) == 0
}

// AddDisruption adds what was found out about the node's pods, and what the budgets of
// the case's record allow now.
func (a *Inquirer) AddDisruption(o *fencing.Observation, kase fencing.Case) {
	node := o.Node.Name
	r := kase.Disruption
	_, stored := a.Memory.Cases.Get(node)
	a.outages.resume(stored)
	if o.Node.NotReady() {
		a.outages.down(kase.Name, o.SilentSince())
	}
	if r.RecordedAt.IsZero() {
		// Where many nodes are silent for a moment, nobody is to wait for what concerns those.
		found, begin := a.inquiries.get(node, stored != nil || len(a.querySlots) < maxQueries)
		o.Inquiry = found
		if begin {
			a.query(node, func(ctx context.Context) {
				if !a.inquiries.wants(node) {
					return
				}
				found, lost := a.Kube.Inquire(ctx, node)
				if a.inquiries.put(node, found) {
					a.outages.begin(kase.Name, node, lost)
				}
			})
		}
		return
	}
	recorded := o.Now.Sub(r.RecordedAt)
	if len(r.Budgets) == 0 || recorded < countedAfter {
		return
	}
	within := kube.FreshBudgets(recorded)
	all, fresh, err := a.Kube.Budgets.Get(o.Now, within)
	if !fresh && a.Kube.Budgets.Begin(o.Now, within) {
		a.query(node, func(ctx context.Context) { _, _ = a.Kube.ReadBudgets(ctx, within) }) // what fails is tried again
	}
	if err != nil {
		return
	}
	o.AllowedNow = make(map[string]int, len(r.Budgets))
	for _, b := range all {
		if !slices.ContainsFunc(r.Budgets, func(kept fencing.BudgetRecord) bool { return kept.Name == b.Key() }) {
			continue
		}
		o.AllowedNow[b.Key()] = b.Allowed
		for _, drain := range b.Drains {
			if drain.Node != node {
				o.Drains = append(o.Drains, drain)
			}
		}
	}
}

// Forget drops what was asked for a case that has come to its end.
func (a *Inquirer) Forget(node string) {
	a.volumeClaims.forget(node)
	if a.inquiries.forget(node) {
		a.Kube.Budgets.Drop()
	}
}

// Close does so for one that was stored as closed. What ran on its node may begin again only now.
func (a *Inquirer) Close(node string, closed *v1alpha1.FencingCase) {
	a.Forget(node)
	a.outages.close(closed, a.Clock.Now())
}

// Reopen goes on with one that another leader has closed lately.
func (a *Inquirer) Reopen(closed *v1alpha1.FencingCase) {
	if at := closed.Status.ClosedAt; at != nil && a.Clock.Now().Sub(at.Time) < followClosed {
		a.outages.resume(closed)
		a.outages.close(closed, at.Time)
	}
}
