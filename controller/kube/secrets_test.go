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

// slowSecrets answers after a while, with the count of its calls, or fails.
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
			t.Errorf("%d calls for 100 readings at the same moment", from.calls)
		}
		time.Sleep(secretFresh)
		if got := read(); got != 2 {
			t.Errorf("a second later the Secret is still that of call %d", got)
		}
		time.Sleep(secretFresh)
		from.fail = errors.New("the API server is away")
		if got := read(); got != 2 || from.calls != 3 {
			t.Errorf("while the API server is away the Secret is that of call %d, after %d calls", got, from.calls)
		}
		time.Sleep(secretMaxAge)
		if _, err := s.Secret(t.Context(), "nodefence", "bmc"); !errors.Is(err, from.fail) {
			t.Errorf("error %v", err)
		}
		from.fail = nil
		if got := read(); got != 5 {
			t.Errorf("after a failure the Secret is that of call %d", got)
		}
		time.Sleep(secretFresh)
		from.fail = apierrors.NewNotFound(schema.GroupResource{Resource: "secrets"}, "bmc")
		if _, err := s.Secret(t.Context(), "nodefence", "bmc"); !errors.Is(err, from.fail) {
			t.Errorf("error %v of a Secret that was deleted", err)
		}
	})
}

// TestSlowSecrets: an API server that needs longer for a Secret than that is fresh is asked once for all, and who
// has one from before does not wait.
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
				t.Errorf("100 readings waited for %s", took)
			}
			time.Sleep(secretFresh)
		}
		if from.calls != 2 {
			t.Errorf("%d calls", from.calls)
		}
	})
}

// TestSecretsAreReadAnew: once a Secret is too old to be used, a reading waits for the API server as long as it
// can, and does not fail.
func TestSecretsAreReadAnew(t *testing.T) {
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
			t.Errorf("error %v", err)
		}
	})
}
