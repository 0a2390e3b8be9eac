package providers

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// closeTimeout is how long Close waits for values that are in use.
const closeTimeout = 3 * time.Second

// SessionCache caches one value per key, such as a session, between a driver's calls. One caller at a time
// uses a value. The zero value of T means that nothing is cached.
type SessionCache[K, T comparable] struct {
	// TTL is how long an unused value is cached. Zero means for one call only.
	TTL time.Duration
	// OnEvict is called once for each evicted value. It must return by its context's deadline, or
	// promptly if there is none.
	OnEvict func(context.Context, T)

	mu     sync.Mutex
	slots  map[K]*slot[T]
	closed bool
}

// slot serializes the callers of one key.
type slot[T any] struct {
	// lock is full while held. It guards open, idle and due.
	lock chan struct{}
	open T
	// idle evicts open, but not before due, because a timer can fire while it is being stopped.
	idle *time.Timer
	due  time.Time
	// users counts the callers that hold or wait for lock. SessionCache.mu guards it.
	users int
}

// Use locks the key, calls do with the cached or zero value, and caches the result. It returns an
// error, without calling do, if ctx ends first.
func (k *SessionCache[K, T]) Use(ctx context.Context, key K, do func(T) T) error {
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

// UseNow is like Use, but does not wait for the lock. It reports whether it called do.
func (k *SessionCache[K, T]) UseNow(ctx context.Context, key K, do func(T) T) bool {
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

// useLocked calls do and then unlocks the slot.
func (k *SessionCache[K, T]) useLocked(ctx context.Context, key K, p *slot[T], do func(T) T) {
	defer func() { <-p.lock }()
	if p.idle != nil {
		p.idle.Stop()
	}
	p.open = do(p.open)
	var zero T
	switch {
	case p.open == zero:
	case k.retains():
		p.due = time.Now().Add(k.TTL)
		p.idle = time.AfterFunc(k.TTL, func() { k.expire(key) })
	default:
		k.OnEvict(ctx, p.open)
		p.open = zero
	}
}

func (k *SessionCache[K, T]) retains() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.TTL > 0 && !k.closed
}

func (k *SessionCache[K, T]) enter(key K) *slot[T] {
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

// leave deletes an empty slot with its last user, because keys change, for example with a password.
func (k *SessionCache[K, T]) leave(key K, p *slot[T]) {
	k.mu.Lock()
	defer k.mu.Unlock()
	var zero T
	p.users--
	if p.users == 0 && p.open == zero {
		delete(k.slots, key)
	}
}

// expire evicts the key's value if it has been idle for long enough.
func (k *SessionCache[K, T]) expire(key K) {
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
		k.OnEvict(context.Background(), p.open)
		p.open = zero
	}
}

// Close evicts all values, and waits up to closeTimeout for those in use. Afterwards, values are
// cached for one call only.
func (k *SessionCache[K, T]) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	k.mu.Lock()
	k.closed = true
	keys := slices.Collect(maps.Keys(k.slots))
	k.mu.Unlock()
	var wg sync.WaitGroup
	for _, key := range keys {
		wg.Go(func() {
			_ = k.Use(ctx, key, func(open T) T { return open }) // on a timeout, the current user evicts it
		})
	}
	wg.Wait()
}
