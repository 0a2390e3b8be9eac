package machines

import (
	"context"
	"time"
)

// cachedPause is the pause after a cached state. Readings are scheduled from the date of the newest, so after an old state the
// next is due immediately.
const cachedPause = time.Second

// pause delays the path's next reading.
func (a *Prober) pause(path pathOf) {
	over := make(chan struct{})
	a.pauses.Store(path, over)
	time.AfterFunc(cachedPause, func() {
		a.pauses.CompareAndDelete(path, over)
		close(over)
	})
}

func (a *Prober) awaitPause(ctx context.Context, path pathOf) {
	if over, paused := a.pauses.Load(path); paused {
		select {
		case <-ctx.Done():
		case <-over.(chan struct{}):
		}
	}
}
