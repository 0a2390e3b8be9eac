package kube

import (
	"context"
	"fmt"
	"sync"
	"time"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/fencing"
)

// budgetsFresh is how long a list of the PodDisruptionBudgets serves all cases. None is
// read, watched or kept while no case needs it: their status changes with every pod.
// While a node has just been lost, the list is as old as budgetsNews at most.
const (
	budgetsFresh          = time.Minute
	budgetsFreshAfterLoss = 10 * time.Second
)

// FreshBudgets is how old the list may be for a case that was recorded so long ago.
func FreshBudgets(recorded time.Duration) time.Duration {
	if recorded < budgetsFresh {
		return budgetsFreshAfterLoss
	}
	return budgetsFresh
}

// BudgetList is what was last read of the PodDisruptionBudgets, for all cases together.
type BudgetList struct {
	// reading has a place for the one that reads the list, so that a storm reads it
	// once.
	reading chan struct{}

	mu     sync.Mutex
	readAt time.Time
	// begunAt is when a case last asked for a newer list.
	begunAt time.Time
	all     []PodBudget
	err     error
}

func newBudgetList() *BudgetList { return &BudgetList{reading: make(chan struct{}, 1)} }

// PodBudget is one PodDisruptionBudget.
type PodBudget struct {
	namespace, name string
	selector        labels.Selector
	Allowed         int
	// Drains are the cordoned nodes that it keeps from being emptied, if it has no room.
	Drains []fencing.Drain
}

// Key is NAMESPACE/NAME.
func (b PodBudget) Key() string { return b.namespace + "/" + b.name }

// Get gives the budgets as last read, and whether they are younger than that.
func (l *BudgetList) Get(now time.Time, within time.Duration) (all []PodBudget, fresh bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all, !l.readAt.IsZero() && now.Sub(l.readAt) < within, l.err
}

// Begin tells whether the caller is to read the list anew: one of all cases does.
func (l *BudgetList) Begin(now time.Time, within time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.begunAt) < within {
		return false
	}
	l.begunAt = now
	return true
}

// Drop forgets everything.
func (l *BudgetList) Drop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readAt = time.Time{}
	l.begunAt = time.Time{}
	l.all = nil
	l.err = nil
}

// ReadBudgets gives the PodDisruptionBudgets, read anew unless they are younger than that.
func (k *Cluster) ReadBudgets(ctx context.Context, within time.Duration) ([]PodBudget, error) {
	l := k.Budgets
	select {
	case l.reading <- struct{}{}:
		defer func() { <-l.reading }()
	case <-ctx.Done():
		return nil, fmt.Errorf("the PodDisruptionBudgets could not be read: %w", ctx.Err())
	}
	if all, fresh, err := l.Get(k.clock.Now(), within); fresh {
		return all, err
	}
	// From the API server's cache: a moment's delay is no matter, and it costs little.
	list, err := k.Client.PolicyV1().PodDisruptionBudgets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	var all []PodBudget
	if err != nil {
		err = fmt.Errorf("the PodDisruptionBudgets could not be read: %w", err)
	} else {
		all = slimBudgets(list.Items)
		err = k.findDrains(ctx, all)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readAt = k.clock.Now()
	l.all = all
	l.err = err
	return all, err
}

func slimBudgets(items []policyv1.PodDisruptionBudget) []PodBudget {
	all := make([]PodBudget, 0, len(items))
	for i := range items {
		p := &items[i]
		selector, err := metav1.LabelSelectorAsSelector(p.Spec.Selector)
		if err != nil {
			continue // it covers nothing: Kubernetes cannot read it either
		}
		all = append(all, PodBudget{namespace: p.Namespace, name: p.Name, selector: selector, Allowed: int(p.Status.DisruptionsAllowed)})
	}
	return all
}
