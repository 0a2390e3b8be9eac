package providers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/internal/priority"
)

// defaultGather is how long the first Get of a batch waits for others.
const defaultGather = 50 * time.Millisecond

// ErrNoAnswer is returned by Batch.Get for a key that the response lacks.
var ErrNoAnswer = errors.New("the response does not include the machine")

// Batch combines lookups into few calls, for rate-limited APIs that describe many machines at once:
// when a zone fails, all its machines are read within a second.
//
// Lookups of one group that arrive within Gather share a call. A lookup never joins a call that has
// been sent, because the response could predate it. Each caller gets its own result and waits only
// as long as its own context allows. The call continues while any caller is waiting.
//
// While a RateLimiter delays a group's call, the group's next call keeps gathering until that call returns. Batches thus grow
// as the rate limit tightens, instead of queueing.
//
// G is what the lookups of one call have in common, such as region and credentials. K identifies an
// item, and V describes it.
type Batch[G, K comparable, V any] struct {
	// Call makes the call. keys contains no duplicates. The context's deadline is the latest of the callers'.
	Call func(ctx context.Context, group G, keys []K) (map[K]V, error)
	// ShouldSplit reports whether an error may concern only some keys, as when one unknown key fails
	// the whole call. The keys are then bisected until the failing ones are isolated. It may be nil.
	ShouldSplit func(error) bool
	// MaxKeys is the maximum number of keys in a call.
	MaxKeys int
	// Gather is how long the first Get waits for others. Zero means defaultGather.
	Gather time.Duration

	mu   sync.Mutex
	open map[batchLane[G]]*batchCall[K, V]
	// delayed is each group's latest running call that has waited for a RateLimiter.
	delayed map[batchLane[G]]*batchCall[K, V]
}

// batchLane keeps the lookups of cases apart from those of healthy machines, whose calls are larger and may be skipped.
type batchLane[G comparable] struct {
	group  G
	urgent bool
}

// onDelay is the context key of a func() that RateLimiter.Take calls before it waits.
type onDelay struct{}

type onBatch struct{}

// OnBatch returns a context in which Batch.Get calls batched. It shows a caller that concurrent readings are cheaper.
func OnBatch(ctx context.Context, batched func()) context.Context {
	return context.WithValue(ctx, onBatch{}, batched)
}

// batchCall is one call and the lookups that share it.
type batchCall[K comparable, V any] struct {
	ctx     context.Context // cancelled when the last caller leaves
	cancel  context.CancelFunc
	send    *time.Timer
	keys    []K
	callers priority.Group
	waiting int
	// deadline is the latest of the callers' deadlines, and zero if any caller has none.
	deadline time.Time
	done     chan struct{} // closed when results is complete
	results  map[K]batchResult[V]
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
	if batched, ok := ctx.Value(onBatch{}).(func()); ok {
		batched()
	}
	lane := batchLane[G]{group, priority.Of(ctx) == priority.Case}
	c := b.join(ctx, lane, key)
	defer b.leave(lane, c)
	select {
	case <-c.done:
		a := c.results[key]
		return a.value, a.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// join adds key to the lane's open call, and opens one if necessary.
func (b *Batch[G, K, V]) join(ctx context.Context, lane batchLane[G], key K) *batchCall[K, V] {
	b.mu.Lock()
	defer b.mu.Unlock()
	deadline, _ := ctx.Deadline()
	c := b.open[lane]
	if c == nil {
		if b.open == nil {
			b.open, b.delayed = map[batchLane[G]]*batchCall[K, V]{}, map[batchLane[G]]*batchCall[K, V]{}
		}
		c = &batchCall[K, V]{done: make(chan struct{}), deadline: deadline}
		// The first caller may leave before the others.
		c.ctx, c.cancel = context.WithCancel(context.WithoutCancel(ctx))
		c.send = time.AfterFunc(cmp.Or(b.Gather, defaultGather), func() {
			b.awaitDelayed(lane, c)
			b.run(lane, c)
		})
		b.open[lane] = c
	}
	c.waiting++
	c.callers = append(c.callers, priority.CallOf(ctx))
	if deadline.IsZero() || !c.deadline.IsZero() && deadline.After(c.deadline) {
		c.deadline = deadline
	}
	if slices.Contains(c.keys, key) {
		return c
	}
	c.keys = append(c.keys, key)
	if len(c.keys) >= b.MaxKeys {
		delete(b.open, lane)
		if c.send.Stop() {
			go b.run(lane, c)
		}
	}
	return c
}

// leave cancels the call when its last caller leaves.
func (b *Batch[G, K, V]) leave(lane batchLane[G], c *batchCall[K, V]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	c.waiting--
	if c.waiting > 0 {
		return
	}
	c.cancel()
	if b.open[lane] == c {
		c.send.Stop()
		delete(b.open, lane)
	}
}

// awaitDelayed keeps c open until the lane's delayed call returns. It leaves c at least half of its time, because that
// call may hang.
func (b *Batch[G, K, V]) awaitDelayed(lane batchLane[G], c *batchCall[K, V]) {
	b.mu.Lock()
	ahead, deadline := b.delayed[lane], c.deadline
	b.mu.Unlock()
	if ahead == nil {
		return
	}
	select {
	case <-ahead.done:
	case <-time.After(time.Until(deadline) / 2):
	case <-c.ctx.Done():
	}
}

// run closes the call to new lookups and makes it.
func (b *Batch[G, K, V]) run(lane batchLane[G], c *batchCall[K, V]) {
	b.mu.Lock()
	if b.open[lane] == c {
		delete(b.open, lane)
	}
	keys, deadline := c.keys, c.deadline
	b.mu.Unlock()
	ctx := context.WithValue(priority.With(c.ctx, c.callers), onDelay{}, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.delayed[lane] = c
	})
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	c.results = b.fetch(ctx, lane.group, keys)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.delayed[lane] == c {
		delete(b.delayed, lane)
	}
	close(c.done)
}

func (b *Batch[G, K, V]) fetch(ctx context.Context, group G, keys []K) map[K]batchResult[V] {
	found, err := b.Call(ctx, group, keys)
	if err != nil && len(keys) > 1 && ctx.Err() == nil && b.ShouldSplit != nil && b.ShouldSplit(err) {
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
