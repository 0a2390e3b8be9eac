//go:build integration

package ipmi_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/pyghmi"
	"github.com/nodefence/nodefence/test/peers"
)

func TestPyghmi(t *testing.T) {
	t.Parallel()
	pyghmi.Require(t)
	peers.Isolated(t, func() {
		b := pyghmi.Start(t, "6230")
		m := providers.Machine{Address: "127.0.0.1:6230", AllowUnproved: true, Credentials: providers.Credentials{Username: pyghmi.Username, Password: pyghmi.Password}}
		m.Expected.UUID = testSpec.UUID

		d := newDriver(t, "")
		r, access := providers.Survey(t.Context(), d, m, true)
		ready := fencing.JudgeFenceability(fencing.DefaultPolicy(), fencing.Source{Expected: m.Expected, AllowUnproved: true}, r, access)
		if ready.Fenceable() || !strings.Contains(ready.Message, "ignoreLoginGUID") {
			t.Errorf("with the default options: got %+v, want a mismatch that names ignoreLoginGUID", ready)
		}
		if err := d.PowerOn(t.Context(), m); providertest.KindOf(err) != fencing.WrongMachine {
			t.Errorf("with the default options: got %v, want WrongMachine", err)
		}
		got, err := audit(t, d, m.Address, callTimeout)
		if want := []string{"OnlyWeakCipherSuites", "PasswordHash"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("audit: got %v, %v; want %v", got, err, want)
		}

		// The BMC must survive both logins.
		wrong := m
		wrong.Credentials.Password = "wrong"
		wantPower(t, d.Read(t.Context(), wrong), fencing.Unknown, fencing.Unauthorized)
		wrong.Credentials.Username = "nobody"
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantPower(t, d.Read(ctx, wrong), fencing.Unknown, fencing.TimedOut)

		d = newDriver(t, `{"ignoreLoginGUID": true}`)
		for _, want := range []fencing.PowerState{fencing.On, fencing.Off, fencing.On} {
			command := d.PowerOn
			if want == fencing.Off {
				command = d.PowerOff
			}
			err := command(t.Context(), m)
			if got := b.Power(t, "status"); err != nil || !strings.Contains(got, "is "+strings.ToLower(want.String())) {
				t.Errorf("got %v, and %q from ipmitool; want %v", err, got, want)
			}
			for range 40 {
				if r := d.Read(t.Context(), m); r.Power != want || !r.Identity.Empty() || r.Hints.Uptime != 0 {
					t.Fatalf("got %+v, want %v without an identity or a sign of a restart", r, want)
				}
			}
		}

		d = newDriver(t, `{"ignoreLoginGUID": true, "keepSession": "1m"}`)
		wantPower(t, d.Read(t.Context(), m), fencing.On, fencing.NoFailure)
		b.Stop()
		pyghmi.Start(t, "6230")
		if r := d.Read(t.Context(), m); !r.SaysOff() || r.TroubleAt().IsZero() {
			t.Errorf("after a restart: got %+v, want Off with a sign of the restart", r)
		}
	})
}

// TestPyghmiRespondsLate delays each response of a reading in turn, until the BMC has also responded to the retransmission.
func TestPyghmiRespondsLate(t *testing.T) {
	t.Parallel()
	pyghmi.Require(t)
	peers.Isolated(t, func() {
		pyghmi.Start(t, "6230")
		for n := 1; ; n++ {
			address, delayed := delayResponse(t, "127.0.0.1:6230", n)
			m := providers.Machine{Address: address, AllowUnproved: true, Credentials: providers.Credentials{Username: pyghmi.Username, Password: pyghmi.Password}}
			if r := newDriver(t, `{"ignoreLoginGUID": true}`).Read(t.Context(), m); !r.SaysOff() {
				t.Errorf("with response %d late: got %v (%s), want Off", n, r.Power, r.Failure.Message)
			}
			if !delayed.Load() {
				return
			}
		}
	})
}

// delayResponse starts a relay to a BMC that holds back the n-th response until the next one arrives.
func delayResponse(t *testing.T, bmc string, n int) (address string, delayed *atomic.Bool) {
	t.Helper()
	r := newRelay(t, bmc)
	delayed = new(atomic.Bool)
	var responses atomic.Int32
	late := make(chan []byte, 1)
	r.set(false, func(pkt []byte) []byte {
		if int(responses.Add(1)) == n {
			delayed.Store(true)
			late <- pkt
			return nil
		}
		select {
		case held := <-late:
			r.toDriver(held)
		default:
		}
		return pkt
	})
	return r.addr(), delayed
}
