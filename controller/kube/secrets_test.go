package kube

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// slowSecrets responds after a delay with the number of calls so far, and with the error in fail.
type slowSecrets struct {
	calls int
	takes time.Duration
	fail  error
}

func (s *slowSecrets) Secret(ctx context.Context, _, _ string) (map[string][]byte, error) {
	s.calls++
	answer := map[string][]byte{"calls": {byte(s.calls)}}
	select {
	case <-time.After(max(s.takes, 100*time.Millisecond)):
		return answer, s.fail
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestSecretsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &slowSecrets{}
		s := NewSharedSecrets(from)
		read := func() byte {
			data, err := s.Secret(t.Context(), "nodefence", "bmc")
			if err != nil {
				t.Error(err)
				return 0
			}
			return data["calls"][0]
		}
		var all sync.WaitGroup
		for range 100 {
			all.Go(func() { read() })
		}
		all.Wait()
		if from.calls != 1 {
			t.Errorf("got %d calls for 100 concurrent reads, want 1", from.calls)
		}
		time.Sleep(secretFresh)
		if got := read(); got != 2 {
			t.Errorf("after secretFresh: got the Secret from call %d, want call 2", got)
		}
		time.Sleep(secretFresh)
		from.fail = errors.New("the API server is away")
		if got := read(); got != 2 || from.calls != 3 {
			t.Errorf("API server down: got the Secret from call %d after %d calls, want call 2 after 3", got, from.calls)
		}
		time.Sleep(secretMaxAge)
		if _, err := s.Secret(t.Context(), "nodefence", "bmc"); !errors.Is(err, from.fail) {
			t.Errorf("after secretMaxAge: got error %v, want %v", err, from.fail)
		}
		from.fail = nil
		if got := read(); got != 5 {
			t.Errorf("after recovery: got the Secret from call %d, want call 5", got)
		}
		time.Sleep(secretFresh)
		from.fail = apierrors.NewNotFound(schema.GroupResource{Resource: "secrets"}, "bmc")
		if _, err := s.Secret(t.Context(), "nodefence", "bmc"); !errors.Is(err, from.fail) {
			t.Errorf("deleted Secret: got error %v, want NotFound", err)
		}
	})
}

// TestSlowSecrets checks that callers share one request even if it takes longer than secretFresh, and that they wait
// at most secretWait if there is a cached copy.
func TestSlowSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &slowSecrets{takes: 5 * time.Second}
		s := NewSharedSecrets(from)
		for range 2 {
			begin := time.Now()
			var all sync.WaitGroup
			for range 100 {
				all.Go(func() {
					if _, err := s.Secret(t.Context(), "nodefence", "bmc"); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			t.Log(time.Since(begin))
			if took := time.Since(begin); took > from.takes || from.calls > 1 && took > secretWait {
				t.Errorf("100 concurrent reads took %s, want at most %s, or %s with a cached copy", took, from.takes, secretWait)
			}
			time.Sleep(secretFresh)
		}
		if from.calls != 2 {
			t.Errorf("got %d calls, want 2", from.calls)
		}
	})
}

// TestExpiredSecretIsReadAgain checks that a caller waits for a slow API server, instead of failing, once the cached copy is
// too old to use.
func TestExpiredSecretIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &slowSecrets{takes: 2 * time.Second}
		s := NewSharedSecrets(from)
		for range 2 {
			if _, err := s.Secret(t.Context(), "nodefence", "bmc"); err != nil {
				t.Errorf("after %d calls: %v", from.calls, err)
			}
			time.Sleep(secretMaxAge + time.Second)
		}
	})
}

func TestWaitForASharedSecretHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSharedSecrets(&slowSecrets{})
		go func() { _, _ = s.Secret(t.Context(), "nodefence", "bmc") }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if _, err := s.Secret(ctx, "nodefence", "bmc"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got error %v, want the caller's deadline", err)
		}
	})
}

func TestRefusedSecretIsRequestedAtMostOnceASecond(t *testing.T) {
	secrets := schema.GroupResource{Resource: "secrets"}
	for _, refusal := range []error{apierrors.NewForbidden(secrets, "bmc", errors.New("no role")), apierrors.NewNotFound(secrets, "bmc")} {
		synctest.Test(t, func(t *testing.T) {
			from := &slowSecrets{fail: refusal}
			s := NewSharedSecrets(from)
			read := func() error { _, err := s.Secret(t.Context(), "nodefence", "bmc"); return err }
			for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(5 * time.Millisecond) {
				if err := read(); !errors.Is(err, refusal) {
					t.Fatalf("got the error %v, want %v", err, refusal)
				}
			}
			if from.calls > 60 {
				t.Errorf("got %d requests in a minute, want at most 60", from.calls)
			}
			from.fail = nil
			if time.Sleep(time.Second); read() != nil {
				t.Error("got an error a second after the repair, want the Secret")
			}
			from.fail = refusal
			time.Sleep(secretFresh)
			stray := read()
			if from.fail = nil; stray == nil || read() != nil {
				t.Error("got no error for a stray refusal, or one for its immediate retry")
			}
		})
	}
}
