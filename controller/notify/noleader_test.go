package notify_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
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
