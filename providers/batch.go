package providers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

// DefaultGather is how long the first Get of a batch waits for others.
const DefaultGather = 50 * time.Millisecond

// ErrNoAnswer is returned by Batch.Get for a key that the response lacks.
var ErrNoAnswer = errors.New("the response does not include the machine")

// Batch combines lookups into few calls, for rate-limited APIs that describe many machines at once:
// when a zone fails, all its machines are read within a second.
//
// Lookups of one group that arrive within Gather share a call. A lookup never joins a call that has
// been sent, because the response could predate it. Each caller gets its own result and waits only
// as long as its own context allows. The call continues while any caller is waiting.
//
// G is what the lookups of one call have in common, such as region and credentials. K identifies an
// item, and V describes it.
type Batch[G, K comparable, V any] struct {
	// Ask makes the call. keys contains no duplicates.
	Ask func(ctx context.Context, group G, keys []K) (map[K]V, error)
	// Divides reports whether an error may concern only some keys, as when one unknown key fails
	// the whole call. The keys are then bisected until the failing ones are isolated. It may be nil.
	Divides func(error) bool
	// Most is the maximum number of keys in a call.
	Most int
	// Gather is how long the first Get waits for others. Zero means DefaultGather.
	Gather time.Duration

	mu   sync.Mutex
	open map[G]*batchCall[K, V]
}

// batchCall is one call and the lookups that share it.
type batchCall[K comparable, V any] struct {
	ctx     context.Context // cancelled when the last caller leaves
	cancel  context.CancelFunc
	send    *time.Timer
	keys    []K
	waiting int
	done    chan struct{} // closed when results is complete
	results map[K]batchResult[V]
}

type batchResult[V any] struct {
	value V
	err   error
}

// Get returns the API's result for one key.
func (b *Batch[G, K, V]) Get(ctx context.Context, group G, key K) (V, error) {
	var none V
	if err := ctx.Err(); err != nil {
		return none, err
	}
	c := b.join(ctx, group, key)
	defer b.leave(group, c)
	select {
	case <-c.done:
		a := c.results[key]
		return a.value, a.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// join adds key to the group's open call, and opens one if necessary.
func (b *Batch[G, K, V]) join(ctx context.Context, group G, key K) *batchCall[K, V] {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.open[group]
	if c == nil {
		if b.open == nil {
			b.open = map[G]*batchCall[K, V]{}
		}
		c = &batchCall[K, V]{done: make(chan struct{})}
		// The first caller may leave before the others.
		c.ctx, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
		c.send = time.AfterFunc(cmp.Or(b.Gather, DefaultGather), func() { b.run(group, c) })
		b.open[group] = c
	}
	c.waiting++
	if slices.Contains(c.keys, key) {
		return c
	}
	c.keys = append(c.keys, key)
	if len(c.keys) >= b.Most && c.send.Stop() {
		delete(b.open, group)
		go b.run(group, c)
	}
	return c
}

// leave cancels the call when its last caller leaves.
func (b *Batch[G, K, V]) leave(group G, c *batchCall[K, V]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c.waiting--
	if c.waiting > 0 {
		return
	}
	c.cancel()
	if b.open[group] == c {
		c.send.Stop()
		delete(b.open, group)
	}
}

// run closes the call to new lookups and makes it.
func (b *Batch[G, K, V]) run(group G, c *batchCall[K, V]) {
	b.mu.Lock()
	if b.open[group] == c {
		delete(b.open, group)
	}
	keys := c.keys
	b.mu.Unlock()
	c.results = b.fetch(c.ctx, group, keys)
	close(c.done)
}

func (b *Batch[G, K, V]) fetch(ctx context.Context, group G, keys []K) map[K]batchResult[V] {
	found, err := b.Ask(ctx, group, keys)
	if err != nil && len(keys) > 1 && ctx.Err() == nil && b.Divides != nil && b.Divides(err) {
		return b.fetchHalves(ctx, group, keys)
	}
	results := make(map[K]batchResult[V], len(keys))
	for _, k := range keys {
		v, ok := found[k]
		switch {
		case err != nil:
			results[k] = batchResult[V]{err: err}
		case !ok:
			results[k] = batchResult[V]{err: ErrNoAnswer}
		default:
			results[k] = batchResult[V]{value: v}
		}
	}
	return results
}

func (b *Batch[G, K, V]) fetchHalves(ctx context.Context, group G, keys []K) map[K]batchResult[V] {
	var first, second map[K]batchResult[V]
	var wg sync.WaitGroup
	wg.Go(func() { first = b.fetch(ctx, group, keys[:len(keys)/2]) })
	second = b.fetch(ctx, group, keys[len(keys)/2:])
	wg.Wait()
	maps.Copy(first, second)
	return first
}
