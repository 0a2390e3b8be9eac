package ui

import (
	"context"
	"time"
)

// lock is a mutex whose wait can be cancelled.
type lock chan struct{}

func newLock() lock { return make(lock, 1) }

func (l lock) acquire(ctx context.Context) (release func(), err error) {
	select {
	case l <- struct{}{}:
		return func() { <-l }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// cached holds a value that one caller loads while the others wait.
type cached[T any] struct {
	lock
	at   time.Time
	last T
}

// get returns a value no older than freshFor, and the time at which it was loaded.
func (s *cached[T]) get(ctx context.Context, now func() time.Time, load func(context.Context, T) (T, error)) (T, time.Time, error) {
	var none T
	release, err := s.acquire(ctx)
	if err != nil {
		return none, time.Time{}, err
	}
	defer release()
	if !s.at.IsZero() && now().Sub(s.at) < freshFor {
		return s.last, s.at, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	at := now()
	next, err := load(ctx, s.last)
	if err != nil {
		return none, time.Time{}, err
	}
	s.at = at
	s.last = next
	return next, at, nil
}
