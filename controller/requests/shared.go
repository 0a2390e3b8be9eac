package requests

import (
	"context"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// sharedPauses are the pauses as the API server has them, read once for all last looks that need them at the same moment:
// when many machines fail it has few answers to give. What was asked for before a last look began does not count for it,
// as a person may have paused the node since (S4).
type sharedPauses struct {
	// turn has a place for the one that reads, and guards the rest.
	lock chan struct{}
	// askedAt is when the pauses were asked for; zero when they could not be read.
	askedAt time.Time
	pauses  []*v1alpha1.FencingRequest
}

// LivePauses gives the pauses that the API server has now. Nobody may change them.
func (b *Book) LivePauses(ctx context.Context) ([]*v1alpha1.FencingRequest, error) {
	began := time.Now()
	s := &b.pauses
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return nil, fmt.Errorf("read the pauses: %w", ctx.Err())
	}
	if s.askedAt.After(began) {
		return s.pauses, nil
	}
	askedAt := time.Now()
	pauses, err := Pauses(ctx, b.Kube.Dynamic)
	if err != nil {
		s.askedAt = time.Time{}
		return nil, err
	}
	s.askedAt, s.pauses = askedAt, pauses
	return pauses, nil
}
