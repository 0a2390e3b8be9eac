package controller

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"github.com/nodefence/nodefence/fencing"
)

// errYielded ends a controller that has given the lead away.
var errYielded = errors.New("gave up leadership because this controller's own node is unresponsive")

const (
	// othersFirst is how long others may take a lead that was given away: they learn of it
	// at once.
	yieldDelay = 10 * time.Second
	// leadsAlone is how long the lead is kept when nobody took it.
	keepLeadFor = 5 * time.Minute
)

// Runner runs one controller after the other: one that has given the lead away waits for
// it anew, with nothing left of its term.
type Runner struct {
	settings Settings
	current  atomic.Pointer[Controller]
}

// NewRunner makes a runner that has not begun.
func NewRunner(s Settings) (*Runner, error) {
	r := &Runner{settings: s}
	return r, r.newController(time.Time{})
}

// renew makes the next controller; it keeps the lead until then, if it gets it.
func (r *Runner) newController(keepLeadUntil time.Time) error {
	c, err := New(r.settings)
	if err != nil {
		return err
	}
	c.keepLeadUntil = keepLeadUntil
	r.current.Store(c)
	return nil
}

// Run watches at once and acts while it leads, until ctx ends (then nil) or the leader's
// lease is lost (then an error: the process is to start anew).
func (r *Runner) Run(ctx context.Context) error {
	for {
		err := r.current.Load().Run(ctx)
		if !errors.Is(err, errYielded) || ctx.Err() != nil {
			return err
		}
		r.settings.Log.Warn("another replica can now become the leader", zap.Error(err))
		r.settings.Election.After = yieldDelay
		if err := r.newController(r.current.Load().clock.Now().Add(yieldDelay + keepLeadFor)); err != nil {
			return err
		}
	}
}

// Requeue decides anew about every node, after a change of the configuration.
func (r *Runner) Requeue() { r.current.Load().Requeue() }

// Handler serves /metrics, /healthz and /readyz.
func (r *Runner) Handler(g prometheus.Gatherer) http.Handler {
	return handler(g, func() bool { return r.current.Load().ready.Load() })
}

// yieldFor gives the lead away when the node that we run on is silent, so that another
// leader deals with it: one that fences its own node does not live to finish that (S8).
func (c *Controller) yieldIfOwnNodeDown(o fencing.Observation) {
	if o.Node.Host && o.Node.NotReady() && !o.Now.Before(c.keepLeadUntil) {
		c.log.Warn("giving up leadership because this controller's own node is unresponsive", zap.String("node", o.Node.Name))
		c.election.Yield()
	}
}
