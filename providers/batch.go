package providers

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"
)

// DefaultGather is how long the first question of a Batch waits for others.
const DefaultGather = 50 * time.Millisecond

// ErrNoAnswer is what Batch.Get gives for a key that the call's answer lacks.
var ErrNoAnswer = errors.New("the response does not include the machine")

// Batch answers many questions with few calls, for APIs that tell of many machines at
// once and throttle who asks for each: a failing zone has all its machines read within
// the same second.
//
// Questions of one group that arrive within Gather go into one call. No question joins a
// call that has been sent: what the call says would be older than the question. Each
// caller gets its own answer or error, and waits no longer than its own context allows;
// the call goes on while anybody waits for it.
//
// G is what the questions of one call have in common, such as region and credentials; K
// names one thing; V is what is said of it.
type Batch[G, K comparable, V any] struct {
	// Ask makes the call. No key is there twice.
	Ask func(ctx context.Context, group G, keys []K) (map[K]V, error)
	// Divides tells whether an error may be about some of the keys only, as when one that
	// does not exist makes the call fail for all. They are then asked in halves, until
	// those that are to blame stand alone.
	Divides func(error) bool
	// Most is how many keys a call may have.
	Most int
	// Gather is how long the first question waits for others; DefaultGather when zero.
	Gather time.Duration

	mu   sync.Mutex
	open map[G]*batchCall[K, V]
}

// batchCall is one call, from its first question to its answer.
type batchCall[K comparable, V any] struct {
	ctx     context.Context // ends when nobody waits any more
	cancel  context.CancelFunc
	send    *time.Timer
	keys    []K
	waiting int
	done    chan struct{} // closed when answers is complete
	results map[K]batchResult[V]
}

type batchResult[V any] struct {
	value V
	err   error
}

// Get gives what the API says of one key.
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

// join puts the question into the group's open call, or begins one.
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
		gather := b.Gather
		if gather == 0 {
			gather = DefaultGather
		}
		c.send = time.AfterFunc(gather, func() { b.run(group, c) })
		b.open[group] = c
	}
	c.waiting++
	for _, k := range c.keys {
		if k == key {
			return c
		}
	}
	c.keys = append(c.keys, key)
	if len(c.keys) >= b.Most && c.send.Stop() {
		delete(b.open, group)
		go b.run(group, c)
	}
	return c
}

// leave ends the call when its last caller goes.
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

// run makes the call. From here on nobody joins it.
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
	if err != nil && len(keys) > 1 && ctx.Err() == nil && b.Divides(err) {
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
