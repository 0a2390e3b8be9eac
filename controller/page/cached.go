package page

import (
	"context"
	"time"
)

// place is for one at a time; the others wait as long as they like.
type lock chan struct{}

func newLock() lock { return make(lock, 1) }

func (p lock) acquire(ctx context.Context) (release func(), err error) {
	select {
	case p <- struct{}{}:
		return func() { <-p }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// shared is what was seen last. One looks, and the others wait for what they see.
type cached[T any] struct {
	lock
	at   time.Time
	last T
}

// see gives what is no older than freshFor, and when it was seen.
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
