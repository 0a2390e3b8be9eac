package notify_test

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/providers"
)

// watchLeaderFor runs a replica that is not the leader. It sees either constant renewals or none.
func watchLeaderFor(t *testing.T, n *testNotifier, d time.Duration, renewing bool) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	renewed := func() time.Time { return time.Time{} }
	if renewing {
		renewed = time.Now
	}
	n.end()
	n.WatchLeader(ctx, "replica-1", renewed, func(context.Context) error { return errors.New("etcd is down") })
}

func TestNoLeaderIsReportedOnce(t *testing.T) {
	eachService(t, anyService, func(t *testing.T, v virtual) {
		n := v.startLeader(t, "")
		watchLeaderFor(t, n, time.Minute, true)
		watchLeaderFor(t, n, 80*time.Second, false)
		if got := v.notifications(); len(got) != 0 {
			t.Errorf("got %q before 90 s had passed, want nothing", got)
		}
		watchLeaderFor(t, n, 10*time.Minute, false)
		if got := v.notifications(); len(got) != 1 || !strings.Contains(v.requests(), "sees no leader") {
			t.Errorf("got %q, want one warning", got)
		}
		watchLeaderFor(t, n, time.Minute, true)
		if open, _ := v.open(); v.spec.alerts && len(open) != 0 {
			t.Errorf("got the open alerts %v after the recovery, want none", open)
		}
	})
}

func TestNewReplicaResolvesTheSharedNoLeaderAlert(t *testing.T) {
	eachService(t, isPager, func(t *testing.T, v virtual) {
		for range 2 {
			watchLeaderFor(t, v.startLeader(t, ""), 2*time.Minute, false)
		}
		if open, _ := v.open(); len(open) != 1 {
			t.Errorf("got the open alerts %v from two replicas, want one", open)
		}
		watchLeaderFor(t, v.startLeader(t, ""), time.Minute, true)
		if open, _ := v.open(); len(open) != 0 {
			t.Errorf("got the open alerts %v, want none", open)
		}
	})
}

// stalledConnection delivers each request, but no response before a given time.
type stalledConnection struct {
	inMemory
	until time.Time
}

func (c stalledConnection) Do(ctx context.Context, r providers.Request) (providers.Answer, error) {
	defer time.Sleep(time.Until(c.until))
	return c.inMemory.Do(ctx, r)
}

// The replica warns after 90 s, and is stopped just before or after it notices the leader at 95 s.
func TestStoppedReplicaResolvesAWarningThatIsStillInFlight(t *testing.T) {
	eachService(t, func(s *serviceSpec) bool { return s.alerts }, func(t *testing.T, v virtual) {
		for _, stop := range []time.Duration{94 * time.Second, 96 * time.Second} {
			began := time.Now()
			n := start(t, v.channel, func(s *notify.Settings) {
				s.Connect = func(*tls.Config) notify.Connection {
					return stalledConnection{inMemory{v.x}, began.Add(102 * time.Second)}
				}
			})
			n.end()
			ctx, cancel := context.WithTimeout(t.Context(), stop)
			n.WatchLeader(ctx, "replica-1", func() time.Time {
				if time.Since(began) < 93*time.Second {
					return time.Time{}
				}
				return time.Now()
			}, func(context.Context) error { return errors.New("no route to host") })
			cancel()
			if open, opened := v.open(); len(open) != 0 || opened == 0 {
				t.Errorf("stopped after %s: got the open alerts %v of %d, want one that is resolved", stop, open, opened)
			}
		}
	})
}
