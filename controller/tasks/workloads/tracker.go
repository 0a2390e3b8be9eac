// Package workloads finds the volumes, pod owners and PodDisruptionBudgets of an unresponsive node,
// and tracks their failover. Its queries run in the background, so no case waits for them.
//
// This package is part of nodefence's implementation, and is not meant for other programs.
package workloads

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/memory"
)

const (
	// maxQueries bounds the nodes queried concurrently, so that a storm's queries do not delay
	// actions.
	maxQueries = 2
	// queryDeadline bounds the queries about one node.
	queryDeadline = 15 * time.Second
)

// Tracker queries the API server about workloads in the background.
type Tracker struct {
	Clock    clock.Clock
	Kube     *kube.Cluster
	Memory   *memory.Memory
	RetryLog *zap.Logger // logs retried failures
	// Wake queues a node. Background runs a task within the leader's term.
	Wake       func(node string)
	Background func(ask func(context.Context))

	querySlots   chan struct{}
	volumeClaims *claimCache
	// lookups has the first query of each case, and refreshes the later ones.
	lookups, refreshes *ownerLookups
	outages            *outages
}

// New initialises and returns a.
func New(a *Tracker) *Tracker {
	a.querySlots, a.volumeClaims, a.lookups, a.outages = make(chan struct{}, maxQueries), newClaimCache(), newOwnerLookups(), newOutages()
	a.refreshes = newOwnerLookups()
	return a
}

// query runs ask in the background when a slot is free, then queues the node.
func (t *Tracker) query(node string, ask func(context.Context)) {
	t.Background(func(ctx context.Context) {
		defer t.Wake(node)
		select {
		case t.querySlots <- struct{}{}:
			defer func() { <-t.querySlots }()
		case <-ctx.Done():
		}
		ctx, cancel := context.WithTimeout(ctx, queryDeadline)
		defer cancel()
		ask(ctx)
	})
}
