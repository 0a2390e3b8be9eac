package kube

import (
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/fencing"
)

// PodDisruptionBudgets change with every pod, so they are listed only while a case needs them.
// These are the maximum ages of that list, normally and just after a node is lost.
const (
	pdbMaxAge          = time.Minute
	pdbMaxAgeAfterLoss = 10 * time.Second
)

// PDBMaxAge returns the maximum age of the list for a case that was recorded that long ago.
func PDBMaxAge(recorded time.Duration) time.Duration {
	if recorded < pdbMaxAge {
		return pdbMaxAgeAfterLoss
	}
	return pdbMaxAge
}

// PDBCache caches the PodDisruptionBudgets for all cases.
type PDBCache struct {
	// reading admits one reader at a time, so that a storm causes one list call.
	reading *semaphore.Weighted

	mu     sync.Mutex
	readAt time.Time
	// begunAt is when a case last requested a refresh.
	begunAt time.Time
	all     []PDB
	err     error
}

func newPDBCache() *PDBCache { return &PDBCache{reading: semaphore.NewWeighted(1)} }

// PDB is one PodDisruptionBudget.
type PDB struct {
	namespace, name string
	selector        labels.Selector
	Allowed         int
	// Drains lists the drains that the budget is blocking.
	Drains []fencing.Drain
}

// Key returns NAMESPACE/NAME.
func (b PDB) Key() string { return b.namespace + "/" + b.name }

// Get returns the cached PDBs, and whether their age is below within.
func (pc *PDBCache) Get(now time.Time, within time.Duration) (all []PDB, fresh bool, err error) {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	return pc.all, !pc.readAt.IsZero() && now.Sub(pc.readAt) < within, pc.err
}

// Begin reports whether the caller should refresh the list. It is true once per within.
func (pc *PDBCache) Begin(now time.Time, within time.Duration) bool {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	if now.Sub(pc.begunAt) < within {
		return false
	}
	pc.begunAt = now
	return true
}

// Drop empties the cache.
func (pc *PDBCache) Drop() {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	pc.readAt = time.Time{}
	pc.begunAt = time.Time{}
	pc.all = nil
	pc.err = nil
}

// ReadPDBs returns the PodDisruptionBudgets, listing them again unless their age is below
// within.
func (k *Cluster) ReadPDBs(ctx context.Context, within time.Duration) ([]PDB, error) {
	l := k.PDBs
	if err := l.reading.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("the PodDisruptionBudgets could not be read: %w", err)
	}
	defer l.reading.Release(1)
	if all, fresh, err := l.Get(k.clock.Now(), within); fresh {
		return all, err
	}
	// The API server's cache is cheap, and fresh enough.
	list, err := k.Client.PolicyV1().PodDisruptionBudgets(metav1.NamespaceAll).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	var all []PDB
	if err != nil {
		err = fmt.Errorf("the PodDisruptionBudgets could not be read: %w", err)
	} else {
		all = slimPDBs(list.Items)
		err = k.findDrains(ctx, all)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readAt = k.clock.Now()
	l.all = all
	l.err = err
	return all, err
}

func slimPDBs(items []policyv1.PodDisruptionBudget) []PDB {
	all := make([]PDB, 0, len(items))
	for i := range items {
		p := &items[i]
		selector, err := metav1.LabelSelectorAsSelector(p.Spec.Selector)
		if err != nil {
			continue // An invalid selector matches nothing in Kubernetes either.
		}
		all = append(all, PDB{namespace: p.Namespace, name: p.Name, selector: selector, Allowed: int(p.Status.DisruptionsAllowed)})
	}
	return all
}
