// Package fresh lets concurrent final safety checks share a read of cluster-wide state, to spare the API server when many
// machines fail. A caller gets only the result of a read that began after its own call did, so the result is as fresh as
// that of its own read would be (S4, S8).
package fresh

import (
	"context"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"
	"golang.org/x/time/rate"
)

// A few failures never wait. Many wait up to a quarter of a second, which collects callers for the next read even if the
// API server responds quickly.
const readsPerSecond, burst = 4, 10

// Shared runs one read at a time. All callers that arrive during a read share the next one. The zero value is ready to use.
type Shared[T any] struct {
	init sync.Once
	// begun counts the reads that have begun.
	begun atomic.Uint64
	// lock is a cancellable mutex for the fields below.
	lock *semaphore.Weighted
	pace *rate.Limiter
	// value is the result of the last successful read, and number is that read's position in begun.
	value  T
	number uint64
}

// Read returns the result of a read that began after this call did, and calls read if there is none. All callers must pass
// the same read, and must not modify its result. Errors are not shared, because they may come from the caller's context.
func (s *Shared[T]) Read(ctx context.Context, read func(context.Context) (T, error)) (value T, err error) {
	stale := s.begun.Load()
	s.init.Do(func() { s.lock, s.pace = semaphore.NewWeighted(1), rate.NewLimiter(readsPerSecond, burst) })
	if err := s.lock.Acquire(ctx, 1); err != nil {
		return value, err
	}
	defer s.lock.Release(1)
	if s.number > stale {
		return s.value, nil
	}
	if err := s.pace.Wait(ctx); err != nil {
		return value, err
	}
	number := s.begun.Add(1)
	if value, err = read(ctx); err == nil {
		s.value, s.number = value, number
	}
	return value, err
}
