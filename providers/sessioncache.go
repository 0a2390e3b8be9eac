package providers

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// closeTime is how long Close waits for those who still use what is to be ended.
const closeTimeout = 3 * time.Second

// Kept keeps what a driver opens, such as a session, from one call to the next: one for each
// key, for one caller at a time. The zero value of T is nothing.
type Kept[K, T comparable] struct {
	// For is how long something is kept that nobody uses; when zero, no longer than a call.
	For time.Duration
	// End is called once for each that is kept no longer. It does not outstay its context,
	// nor take more than a moment without a deadline.
	End func(context.Context, T)

	mu     sync.Mutex
	slots  map[K]*slot[T]
	closed bool
}

// place is where callers with the same key wait for each other.
type slot[T any] struct {
	// turn is full while somebody has it. All below belongs to them, but for users.
	lock chan struct{}
	open T
	// idle ends what is open, and not before due: a timer may fire just when it is stopped.
	idle *time.Timer
	due  time.Time
	// users have the turn or wait for it; Kept.mu guards them.
	users int
}

// Use waits for the turn, and gives do what is kept, or nothing. What do returns is kept.
// An error says that do was not called, because the turn did not come in time.
func (k *Kept[K, T]) Use(ctx context.Context, key K, do func(T) T) error {
	p := k.enter(key)
	defer k.leave(key, p)
	select {
	case p.lock <- struct{}{}:
		k.useLocked(ctx, key, p, do)
		return nil
	case <-ctx.Done():
		return Refusedf(fencing.TimedOut, "nothing was sent: timed out waiting for an earlier request to the same endpoint")
	}
}

// UseNow is Use for what must not wait, and tells whether do was called.
func (k *Kept[K, T]) UseNow(ctx context.Context, key K, do func(T) T) bool {
	p := k.enter(key)
	defer k.leave(key, p)
	select {
	case p.lock <- struct{}{}:
		k.useLocked(ctx, key, p, do)
		return true
	default:
		return false
	}
}

// take calls do in its turn, and ends that.
func (k *Kept[K, T]) useLocked(ctx context.Context, key K, p *slot[T], do func(T) T) {
	defer func() { <-p.lock }()
	if p.idle != nil {
		p.idle.Stop()
	}
	p.open = do(p.open)
	var zero T
	switch {
	case p.open == zero:
	case k.retains():
		p.due = time.Now().Add(k.For)
		p.idle = time.AfterFunc(k.For, func() { k.expire(key) })
	default:
		k.End(ctx, p.open)
		p.open = zero
	}
}

func (k *Kept[K, T]) retains() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.For > 0 && !k.closed
}

func (k *Kept[K, T]) enter(key K) *slot[T] {
	k.mu.Lock()
	defer k.mu.Unlock()
	p := k.slots[key]
	if p == nil {
		if k.slots == nil {
			k.slots = map[K]*slot[T]{}
		}
		p = &slot[T]{lock: make(chan struct{}, 1)}
		k.slots[key] = p
	}
	p.users++
	return p
}

// leave gives a place up with its last user when nothing is kept there: keys come and go,
// as passwords do.
func (k *Kept[K, T]) leave(key K, p *slot[T]) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var zero T
	p.users--
	if p.users == 0 && p.open == zero {
		delete(k.slots, key)
	}
}

// expire ends what nobody has used for long enough.
func (k *Kept[K, T]) expire(key K) {
	p := k.enter(key)
	defer k.leave(key, p)
	select {
	case p.lock <- struct{}{}:
	default:
		return
	}
	defer func() { <-p.lock }()
	var zero T
	if p.open != zero && !time.Now().Before(p.due) {
		k.End(context.Background(), p.open)
		p.open = zero
	}
}

// Close ends all that is kept, and what is in use when its callers have done with it. It
// waits for them a while. What is used afterwards is kept no longer than a call.
func (k *Kept[K, T]) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	k.mu.Lock()
	k.closed = true
	keys := slices.Collect(maps.Keys(k.slots))
	k.mu.Unlock()
	var wg sync.WaitGroup
	for _, key := range keys {
		wg.Go(func() {
			_ = k.Use(ctx, key, func(open T) T { return open }) // who uses it now ends it
		})
	}
	wg.Wait()
}
