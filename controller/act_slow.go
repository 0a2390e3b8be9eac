package controller

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// An admission webhook may have run on the failed node. If it fails open, the API server accepts each write only after the
// webhook's timeout, 10 seconds by default. So once a write for a node has timed out, the next ones get longer.

// recheckEvery is how often the final safety check is repeated while such a write is waiting.
const recheckEvery = 2 * time.Second

// actionDeadline returns how long the next change of a node may take (S8).
func (c *Controller) actionDeadline(node string) time.Duration {
	longest := c.election.Settings.LongestAction()
	if _, slow := c.slowWrites.Load(node); slow && c.election.MayAct(longest) == nil {
		return longest
	}
	return kube.PatchDeadline
}

// timeWrite calls write, and records whether the node's writes need more than kube.PatchDeadline.
func (c *Controller) timeWrite(ctx context.Context, node string, write func(context.Context) error) error {
	begin := time.Now()
	err := write(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		c.slowWrites.Store(node, true)
	case err == nil && time.Since(begin) < recheckEvery:
		c.slowWrites.Delete(node)
	}
	return err
}

// whilePermitted returns a context that lasts only while the final safety check keeps passing. However long a write waits,
// its last check is therefore at most kube.PatchDeadline old (S4).
func (c *Controller) whilePermitted(ctx context.Context, kase fencing.Case, action fencing.ActionKind) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	expiry := time.AfterFunc(kube.PatchDeadline, cancel)
	var checking sync.WaitGroup
	checking.Go(func() {
		defer expiry.Stop()
		for clock.Sleep(ctx, recheckEvery) {
			validUntil := time.Now().Add(kube.PatchDeadline)
			switch _, err := c.finalCheck(ctx, kase, action); {
			case err == nil:
				expiry.Reset(time.Until(validUntil))
			case errors.Is(err, errForbidden):
				cancel()
			}
		}
	})
	return ctx, func() { cancel(); checking.Wait() }
}
