package redfish

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// handoverPause is the pause before a queued reading. The controller cancels that reading once the earlier one has returned, and
// cancelling a request that was already sent would cost the BMC a TLS handshake.
const handoverPause = 10 * time.Millisecond

// readQueue runs a machine's readings one at a time, because many BMCs cannot handle concurrent requests. One more reading may
// overtake a reading whose request is overdue, so that a lost request does not break a proof.
type readQueue struct {
	// regular and overtaking are full while they are taken.
	regular, overtaking chan struct{}

	mu sync.Mutex
	// sentAt is when the regular reading began, or sent its latest request.
	sentAt time.Time
	// recent holds the latest response times, enough for a whole reading.
	recent [4]time.Duration
}

func newReadQueue() *readQueue {
	return &readQueue{regular: make(chan struct{}, 1), overtaking: make(chan struct{}, 1), sentAt: time.Now()}
}

// overdueAfter returns how long a request may take before it is presumed lost, given the slowest recent response.
func overdueAfter(slowest time.Duration) time.Duration { return max(time.Second, slowest*3/2) }

// take waits for a turn. The reading must pass each response time to progress, and call done at its end.
func (q *readQueue) take(ctx context.Context) (progress func(time.Duration), done func(), err error) {
	for {
		var overtaking chan struct{}
		wait := q.untilOverdue()
		if wait <= 0 {
			wait = time.Second
			if len(q.regular) > 0 {
				overtaking = q.overtaking
			}
		}
		queued := len(q.regular) > 0 && overtaking == nil
		select {
		case q.regular <- struct{}{}:
			q.progress(0)
			if queued {
				time.Sleep(handoverPause)
			}
			return q.progress, func() { q.progress(0); <-q.regular }, nil
		case overtaking <- struct{}{}:
			return nil, func() { <-q.overtaking }, nil
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, nil, providers.Refusedf(fencing.TimedOut, "nothing was sent: timed out waiting for an earlier request to the same endpoint")
		}
	}
}

// progress records that the regular reading has advanced. took is the time of a response, or 0.
func (q *readQueue) progress(took time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sentAt = time.Now()
	if took > 0 {
		copy(q.recent[1:], q.recent[:])
		q.recent[0] = took
	}
}

func (q *readQueue) untilOverdue() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	return time.Until(q.sentAt.Add(overdueAfter(slices.Max(q.recent[:]))))
}
