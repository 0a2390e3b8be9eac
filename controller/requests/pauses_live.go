package requests

import (
	"context"
	"fmt"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// sharedPauses shares one list call among concurrent final safety checks, to spare the API server
// when many machines fail. A check uses only a call that started after it did, because the node may
// have just been paused (S4).
type sharedPauses struct {
	// lock is a cancellable mutex for the other fields.
	lock chan struct{}
	// askedAt is when the last call started, or zero if it failed.
	askedAt time.Time
	pauses  []*v1alpha1.FencingRequest
}

// LivePauses reads the pauses from the API server. The result must not be modified.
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
