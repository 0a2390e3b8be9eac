package controller

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/controller/clock"
)

// heartbeatEvery is how often the leader reports to the dead man's switch.
const heartbeatEvery = time.Minute

// heartbeatSender is a notifier that can report to a dead man's switch.
type heartbeatSender interface {
	SendHeartbeat(ctx context.Context)
}

// sendHeartbeats reports that nodefence works, whenever the self-check agrees, until ctx ends (S14). The notifier withholds
// the heartbeat while it cannot deliver a page. Nothing waits for it.
func (c *Controller) sendHeartbeats(ctx context.Context) {
	n, ok := c.reporter.Notifier.(heartbeatSender)
	for wait := selfCheckEvery; ok && clock.Sleep(ctx, wait); {
		wait = selfCheckEvery
		if c.works.Load() {
			began := time.Now()
			n.SendHeartbeat(ctx)
			wait = heartbeatEvery - time.Since(began)
		}
	}
}
