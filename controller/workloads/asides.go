// Package workloads finds out what ran on a silent node: which volumes hang there, who runs the pods, and which
// PodDisruptionBudgets cover them. Only people need to know, so that no case waits for it.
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
	// asideAtOnce is about how many nodes the API server is asked at once what only
	// people need to know: a storm of failures must not be in the way of what a case
	// does.
	maxQueries = 2
	// asideDeadline bounds the questions about one node.
	queryDeadline = 15 * time.Second
)

// Inquirer is what is asked of the API server beside the loop.
type Inquirer struct {
	Clock  clock.Clock
	Kube   *kube.Cluster
	Memory *memory.Memory
	Again  *zap.Logger // for what is tried again
	// Wake has a node decided about anew, and background runs what asks until the leader's term ends.
	Wake       func(node string)
	Background func(ask func(context.Context))

	querySlots   chan struct{}
	volumeClaims *claimCache
	inquiries    *inquiries
	outages      *outages
}

// New completes one.
func New(a *Inquirer) *Inquirer {
	a.querySlots, a.volumeClaims, a.inquiries, a.outages = make(chan struct{}, maxQueries), newClaimCache(), newInquiries(), newOutages()
	return a
}

// aside asks the API server beside the loop, so that no case waits for the answer, and
// wakes the node's next turn.
func (a *Inquirer) query(node string, ask func(context.Context)) {
	a.Background(func(ctx context.Context) {
		defer a.Wake(node)
		select {
		case a.querySlots <- struct{}{}:
			defer func() { <-a.querySlots }()
		case <-ctx.Done():
		}
		ctx, cancel := context.WithTimeout(ctx, queryDeadline)
		defer cancel()
		ask(ctx)
	})
}
