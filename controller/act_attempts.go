package controller

import (
	"errors"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/fencing"
)

// attempts remembers this leader's last changes to each node, for the next decision. The zero value is ready to use.
type attempts struct {
	mu    sync.Mutex
	nodes map[string]lastAttempt
}

type lastAttempt struct {
	failure   string
	renewedAt time.Time
	// taintedAt is when an attempt to apply the taint last ended.
	taintedAt time.Time
}

func (a *attempts) note(node string, action fencing.ActionKind, begin, end time.Time, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.nodes == nil {
		a.nodes = map[string]lastAttempt{}
	}
	last := a.nodes[node]
	last.failure = quoteError(err)
	if action == fencing.ActionRenewTaint || action == fencing.ActionCompleteTaint {
		last.renewedAt = begin
	}
	if action == fencing.ActionTaint {
		last.taintedAt = end
	}
	a.nodes[node] = last
}

func (a *attempts) show(o *fencing.Observation) {
	a.mu.Lock()
	defer a.mu.Unlock()
	last := a.nodes[o.Node.Name]
	o.ActionError, o.Node.Taint.RenewedAt = last.failure, last.renewedAt
}

func (a *attempts) taintedAt(node string) time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.nodes[node].taintedAt
}

func (a *attempts) forget(node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.nodes, node)
}

const maxQuotedError = 500

// quoteError returns an error as one bounded line, in the API server's own words if it has responded. It returns "" for nil.
func quoteError(err error) string {
	if err == nil {
		return ""
	}
	var status *apierrors.StatusError
	if errors.As(err, &status) {
		err = status
	}
	return fencing.Truncate(strings.Join(strings.Fields(err.Error()), " "), maxQuotedError)
}
