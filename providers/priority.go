package providers

import (
	"context"
	"time"

	"github.com/nodefence/nodefence/providers/internal/priority"
)

// Priority says on whose behalf a machine is read. A RateLimiter serves the highest one first.
type Priority int

// The priorities of the power watch, the periodic check and an open case. A call without WithPriority has the last.
const (
	WatchPriority = Priority(priority.Watch)
	CheckPriority = Priority(priority.Check)
	CasePriority  = Priority(priority.Case)
)

// WithPriority returns the context for one reading, whose priority can rise while it waits. skipped reports whether one of its
// requests was left out for lack of spare capacity. onPause, if not nil, is called when a request must wait because the endpoint has
// throttled the account. Both callbacks are called concurrently, and must not block.
func WithPriority(ctx context.Context, current func() Priority, onPause func(time.Duration)) (_ context.Context, skipped func() bool) {
	r := &priority.Reader{Urgency: func() priority.Level { return priority.Level(current()) }, OnPause: onPause}
	return priority.With(ctx, r), r.WasSkipped
}
