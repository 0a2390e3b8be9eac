package ui

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// A request waits this long for a load: refreshWait if it can show the previous result instead, and otherwise firstWait.
	refreshWait, firstWait = time.Second, 4 * time.Second
	loadTimeout            = 30 * time.Second
	// maxPause limits the pause after a slow load.
	maxPause = 15 * time.Second
	// usableFor is how long after its load a result may be shown. It covers a pause and the next load.
	usableFor = maxPause + loadTimeout + 10*time.Second
)

// errLoading means that no recent result exists yet.
var errLoading = errors.New("the first load is incomplete")

// background holds a value that is loaded on demand, apart from the requests that wait for it. However many viewers there are, one
// load runs at a time, and a slow load is followed by a pause of twice its duration. That leaves the API server and the CPU to fencing.
type background[T any] struct {
	load func(context.Context) (T, error)

	mu sync.Mutex
	// loading is closed when the running load ends. It is nil between loads.
	loading chan struct{}
	// value and err are the result of the load that ended at loadedAt.
	value    T
	err      error
	loadedAt time.Time
	// dueAt is the earliest start of the next load.
	dueAt time.Time
}

// get starts a load if one is due, and waits briefly for it. It returns the latest result, or errLoading.
func (b *background[T]) get(ctx context.Context) (value T, err error) {
	if loading, wait := b.start(ctx); loading != nil {
		select {
		case <-loading:
		case <-time.After(wait):
		case <-ctx.Done():
			return value, ctx.Err()
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.usable() {
		return value, errLoading
	}
	return b.value, b.err
}

// usable reports whether the latest result is recent. The caller must hold mu.
func (b *background[T]) usable() bool { return time.Since(b.loadedAt) < usableFor }

// start returns the channel of the running load, if any, and how long to wait for it.
func (b *background[T]) start(ctx context.Context) (loading <-chan struct{}, wait time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.loading == nil && !time.Now().Before(b.dueAt) {
		b.loading = make(chan struct{})
		go b.run(context.WithoutCancel(ctx))
	}
	if b.usable() {
		return b.loading, refreshWait
	}
	return b.loading, firstWait
}

func (b *background[T]) run(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	began := time.Now()
	value, err := b.load(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.value, b.err, b.loadedAt = value, err, time.Now()
	took := b.loadedAt.Sub(began)
	b.dueAt = b.loadedAt.Add(max(freshFor-took, min(2*took, maxPause)))
	close(b.loading)
	b.loading = nil
}
