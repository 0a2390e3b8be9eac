package machines

import (
	"context"
	"time"
)

// cachedPause is the pause after a cached state. Readings are scheduled from the date of the newest, so after an old state the
// next is due immediately.
const cachedPause = time.Second

// pause delays the path's next reading.
func (pr *Prober) pause(path pathOf) {
	over := make(chan struct{})
	pr.pauses.Store(path, over)
	time.AfterFunc(cachedPause, func() {
		pr.pauses.CompareAndDelete(path, over)
		close(over)
	})
}

func (pr *Prober) awaitPause(ctx context.Context, path pathOf) {
	if over, paused := pr.pauses.Load(path); paused {
		select {
		case <-ctx.Done():
		case <-over.(chan struct{}):
		}
	}
}
