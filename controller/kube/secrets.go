package kube

import (
	"context"
	"fmt"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config"
)

const (
	// secretFresh is how long a Secret that was read serves other readings, too. Less than any time
	// between two readings of a machine, so that each finds a rotated one.
	secretFresh = time.Second
	// secretWait is how long a reading waits for a Secret that is known from before, and secretKept how long
	// that one is used while the API server does not answer: when many machines die it is slow, and their
	// proofs must not wait for it.
	secretWait, secretMaxAge = time.Second, 10 * time.Minute
)

// SharedSecrets reads a Secret once for all that need it at the same moment: many machines have
// the same account, and one call for each of their readings is too many when many fail at once.
type SharedSecrets struct {
	from config.SecretGetter

	mu     sync.Mutex
	byName map[string]*sharedSecret
}

type sharedSecret struct {
	// turn has a place for the one that reads, and guards the rest.
	lock chan struct{}
	// readAt is when it was last read, and triedAt when that was last tried.
	readAt, triedAt time.Time
	data            map[string][]byte
}

// NewSharedSecrets shares what another getter reads.
func NewSharedSecrets(from config.SecretGetter) *SharedSecrets {
	return &SharedSecrets{from: from, byName: map[string]*sharedSecret{}}
}

// Secret gives the Secret's data, which nobody may change. A failure is nobody else's.
func (s *SharedSecrets) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	one := s.one(namespace + "/" + name)
	select {
	case one.lock <- struct{}{}:
		defer func() { <-one.lock }()
	case <-ctx.Done():
		return nil, fmt.Errorf("read secret %s/%s: %w", namespace, name, ctx.Err())
	}
	if one.data != nil && time.Since(one.triedAt) < secretFresh {
		return one.data, nil
	}
	if one.data != nil && time.Since(one.readAt) <= secretMaxAge {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, secretWait)
		defer cancel()
	}
	// It comes once a second at most, and many readings wait for it.
	data, err := s.from.Secret(Urgently(ctx), namespace, name)
	one.triedAt = time.Now()
	switch {
	case err == nil:
		one.readAt = one.triedAt
		one.data = data
	case one.data == nil || deniedOrMissing(err) || time.Since(one.readAt) > secretMaxAge:
		one.data = nil
		return nil, err
	}
	return one.data, nil
}

// saysNo tells whether the API server has answered that there is no such Secret, or none for us.
func deniedOrMissing(err error) bool {
	return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err)
}

func (s *SharedSecrets) one(key string) *sharedSecret {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byName[key] == nil {
		s.byName[key] = &sharedSecret{lock: make(chan struct{}, 1)}
	}
	return s.byName[key]
}

// SecretReader reads Secrets from the API server, on demand.
type SecretReader struct{ Client API }

// Secret gives the Secret's data.
func (s SecretReader) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	secret, err := s.Client.CoreV1().Secrets(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("read secret %s/%s: %w", namespace, name, err)
	}
	return secret.Data, nil
}
