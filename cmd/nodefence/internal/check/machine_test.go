package check

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// delayedDriver reads every machine as on, after a delay.
type delayedDriver struct {
	providers.Driver
	delay time.Duration
}

func (d delayedDriver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	select {
	case <-time.After(d.delay):
		return fencing.Reading{Power: fencing.On, Identity: m.Expected.Identity}
	case <-ctx.Done():
		return fencing.Reading{Failure: providers.FailureOf(ctx.Err())}
	}
}

func TestCheckMeasuresASlowMachine(t *testing.T) {
	for delay, want := range map[time.Duration]string{
		6 * time.Second:  "",
		12 * time.Second: "set proof.timeout to 25s and proof.freshness to 30s",
		time.Hour:        "a proof.timeout of 32s would not have been enough",
	} {
		synctest.Test(t, func(t *testing.T) {
			w := fleet.ManagementPath{Driver: delayedDriver{delay: delay}}
			w.Expected.UUID = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
			var r Result
			r.read(t.Context(), &corev1.Node{}, fencing.DefaultPolicy(), w, providers.Machine{Expected: w.Expected})
			if fast := want == ""; r.Fenceable != fast || (r.Reason == "") != fast || !strings.Contains(r.Message, want) {
				t.Errorf("%s: got %+v, want %q", delay, r, want)
			}
		})
	}
}
