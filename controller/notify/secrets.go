package notify

import (
	"context"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/clock"
	apihealth "github.com/nodefence/nodefence/controller/leader/health"
	"github.com/nodefence/nodefence/providers"
)

const (
	// secretWait is how long a notification waits for a Secret of which there is a copy.
	secretWait = 2 * time.Second
	// copySecretsEvery keeps the copies of a channel that has nothing to send up to date.
	copySecretsEvery = 5 * time.Minute
)

// secretCopies reads Secrets, and falls back on the last copy while the API server is failing. Otherwise nodefence could not
// report that failure (S14). The copy of a Secret that is deleted or forbidden is dropped.
//
// A lasting 401 drops the copy too. It usually means that this replica's pod was evicted and another replica has taken over. The
// pod has then lost its right to the Secret, and could never resolve a page that it sent with the copy. A brief 401 only fails
// the read, because an API server without etcd rejects valid tokens just before it exits.
type secretCopies struct {
	from config.SecretGetter
	now  func() time.Time
	mu   sync.Mutex
	last map[types.NamespacedName]map[string][]byte
	// rejectedSince is when the current series of 401s began, or zero.
	rejectedSince time.Time
}

// Secret implements config.SecretGetter.
func (s *secretCopies) Secret(ctx context.Context, namespace, name string) (map[string][]byte, error) {
	key := types.NamespacedName{Namespace: namespace, Name: name}
	s.mu.Lock()
	last, known := s.last[key]
	s.mu.Unlock()
	timeout := AttemptTimeout
	if known {
		timeout = secretWait
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	data, err := s.from.Secret(ctx, namespace, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	rejectedFor := s.noteRejection(err)
	switch {
	case err == nil:
		s.last[key] = data
	case apierrors.IsUnauthorized(err) && rejectedFor <= leaderCheckEvery:
	case apihealth.Denied(err) || apierrors.IsNotFound(err):
		delete(s.last, key)
	case known:
		return last, nil
	}
	return data, err
}

// noteRejection records the result of a read, and returns for how long every read has got a 401. The caller holds mu.
func (s *secretCopies) noteRejection(err error) time.Duration {
	if !apierrors.IsUnauthorized(err) {
		s.rejectedSince = time.Time{}
		return 0
	}
	if s.rejectedSince.IsZero() {
		s.rejectedSince = s.now()
	}
	return s.now().Sub(s.rejectedSince)
}

// withCopies returns from with that fallback, or nil if from is nil.
func withCopies(from config.SecretGetter, now func() time.Time) config.SecretGetter {
	if from == nil {
		return nil
	}
	return &secretCopies{from: from, now: now, last: map[types.NamespacedName]map[string][]byte{}}
}

// readSecrets returns the channel's secrets, and updates w.chat and w.pager.
func (w *worker) readSecrets(ctx context.Context) (providers.Credentials, error) {
	c, err := w.ch.Secrets(ctx, w.s.Secrets)
	if err == nil {
		w.chat.Store(isChat(&w.ch, c.Password))
		w.pager.Store(slices.Contains(incidentSchemes, serviceOf(&w.ch, c.Password)))
	}
	return c, err
}

// copySecrets reads the channel's Secret before it is needed, until ctx ends.
func (w *worker) copySecrets(ctx context.Context) {
	for ok := true; ok; ok = clock.Sleep(ctx, copySecretsEvery) {
		_, _ = w.readSecrets(ctx) // The next notification reports a failure.
	}
}

// copySecretsOnStandby does the same for all channels while they have no workers, so that a standby can report the loss of the
// API server.
func (n *Notifier) copySecretsOnStandby(ctx context.Context) {
	for ok := true; ok; ok = clock.Sleep(ctx, resendEvery) {
		n.mu.Lock()
		leading := n.term != nil
		n.mu.Unlock()
		if leading {
			continue
		}
		for _, ch := range n.s.Channels() {
			_, _ = ch.Secrets(ctx, n.s.Secrets) // The leader reports an unreadable Secret.
		}
	}
}
