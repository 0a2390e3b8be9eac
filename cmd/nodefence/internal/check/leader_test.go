package check

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
)

// leaseHistory returns the leader's Lease at a time since the start of the check.
type leaseHistory func(elapsed time.Duration) (*coordinationv1.Lease, error)

// changingLease serves a leaseHistory.
type changingLease struct {
	began time.Time
	at    leaseHistory
}

func (l changingLease) Get(context.Context, string, metav1.GetOptions) (*coordinationv1.Lease, error) {
	return l.at(time.Since(l.began))
}

func TestLeaderIsFoundWhateverTheClocks(t *testing.T) {
	const never = time.Hour
	lease := func(holder string, renewed time.Time) (*coordinationv1.Lease, error) {
		return &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{
			HolderIdentity: &holder, LeaseDurationSeconds: ptr.To[int32](30), RenewTime: &metav1.MicroTime{Time: renewed},
		}}, nil
	}
	// renewing and stopped describe a leader whose clock differs from the workstation's by skew.
	renewing := func(skew time.Duration) leaseHistory {
		return func(time.Duration) (*coordinationv1.Lease, error) {
			return lease("a", time.Now().Truncate(3*time.Second).Add(skew))
		}
	}
	stopped := func(holder string, skew time.Duration) leaseHistory {
		return func(elapsed time.Duration) (*coordinationv1.Lease, error) {
			return lease(holder, time.Now().Add(skew-elapsed))
		}
	}
	absent := func(time.Duration) (*coordinationv1.Lease, error) {
		return nil, apierrors.NewNotFound(coordinationv1.Resource("leases"), "nodefence")
	}
	refused := func(time.Duration) (*coordinationv1.Lease, error) { return nil, errors.New("connection refused") }
	until := func(end time.Duration, before, after leaseHistory) leaseHistory {
		return func(elapsed time.Duration) (*coordinationv1.Lease, error) {
			if elapsed < end {
				return before(elapsed)
			}
			return after(elapsed)
		}
	}
	deployed := func(replicas, available int64) cli.Installation {
		return cli.Installation{Namespace: "fencing", Deployed: true, Replicas: replicas, Available: available}
	}
	const ok, missing = installation.OK, installation.Missing
	for name, c := range map[string]struct {
		installed cli.Installation
		lease     leaseHistory
		want      installation.Status
		within    time.Duration
		remedy    string
	}{
		"a leader":                          {deployed(2, 2), renewing(0), ok, 0, ""},
		"the workstation is ahead":          {deployed(2, 2), renewing(-time.Hour), ok, 3 * time.Second, ""},
		"the workstation is behind":         {deployed(2, 2), renewing(time.Hour), ok, 3 * time.Second, ""},
		"outside the cluster, with skew":    {cli.Installation{}, renewing(-time.Hour), ok, 3 * time.Second, ""},
		"a handover":                        {deployed(2, 1), until(2*time.Second, stopped("", 0), renewing(0)), ok, 5 * time.Second, ""},
		"the first election":                {deployed(2, 2), until(5*time.Second, absent, renewing(0)), ok, 5 * time.Second, ""},
		"a takeover":                        {deployed(2, 1), until(12*time.Second, stopped("a", -31*time.Second), renewing(0)), ok, 12 * time.Second, ""},
		"a whole takeover, with skew":       {deployed(2, 1), until(43*time.Second, stopped("a", -time.Hour), renewing(-time.Hour)), ok, never, ""},
		"an API server fails in a takeover": {deployed(2, 1), until(2*time.Second, stopped("a", -time.Minute), until(9*time.Second, refused, renewing(0))), ok, never, ""},
		"no pod has started":                {deployed(2, 0), absent, missing, 0, "describe replicasets,pods"},
		"the pods have died":                {deployed(2, 0), stopped("a", -time.Hour), missing, renewalWait, "describe replicasets,pods"},
		"no replica can lead":               {deployed(2, 2), stopped("", 0), missing, renewalWait, "describe replicasets,pods"},
		"dead, the workstation is behind":   {deployed(2, 2), stopped("a", time.Hour), missing, time.Minute, "describe replicasets,pods"},
		"scaled to zero":                    {deployed(0, 0), stopped("", -time.Hour), missing, 0, "scale deployment"},
		"not deployed":                      {cli.Installation{}, absent, installation.Weak, 0, "3-install.md"},
		"the API server stays away":         {deployed(2, 1), until(time.Second, stopped("a", -time.Minute), refused), installation.Unknown, time.Minute, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				f, _ := leaderFindings(t.Context(), changingLease{began, c.lease}, "fencing", c.installed)
				if took := time.Since(began); f.Status != c.want || took > c.within {
					t.Errorf("got %+v after %s, want %s within %s", f, took, c.want, c.within)
				}
				if !strings.Contains(f.Remedy, c.remedy) || strings.Contains(f.Remedy, "nodefence controller") {
					t.Errorf("got the remedy %q, want %q, and no advice to start a controller", f.Remedy, c.remedy)
				}
			})
		})
	}
}
