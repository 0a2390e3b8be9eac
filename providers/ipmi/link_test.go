package ipmi_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

// callTimeout is the deadline of a call that should succeed.
const callTimeout = 20 * time.Second

func TestKeptSession(t *testing.T) {
	r := newRig(t, "")
	for range 100 {
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	}
	if logins, open := r.relay.logIns(), r.bmc.Sessions(); logins != 1 || open != 1 {
		t.Errorf("got %d logins and %d sessions, want 1 of each", logins, open)
	}
	_ = r.end.Driver.(io.Closer).Close()
	for end := time.Now().Add(callTimeout); r.bmc.Sessions() > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the session is still open after Close")
		}
	}
}

func TestSurveyNoticesAChangedPassword(t *testing.T) {
	r := newRig(t, "")
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	r.bmc.SetFaults(ipmibmc.Faults{WrongPassword: true})
	got, _ := providers.Survey(t.Context(), r.end.Driver, r.m, false)
	wantPower(t, got, fencing.Unknown, fencing.Unauthorized)
}

// TestLostSessionIsASignOfARestart checks that a BMC restart marks every Off until the next On, whether or not a
// reading failed during the restart.
func TestLostSessionIsASignOfARestart(t *testing.T) {
	// Not parallel: another test could take the closed port, or hold it in a child process that is starting.
	for _, failedReading := range []bool{false, true} {
		r := newRig(t, "")
		r.m.Address = r.bmc.Addr()
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
		_ = r.bmc.Close()
		if failedReading {
			wantPower(t, r.read(t, callTimeout), fencing.Unknown, fencing.Unreachable)
		}
		restarted, err := ipmibmc.Start(r.machine, ipmibmc.Config{Users: users(testSpec), Port: r.bmc.Port()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = restarted.Close() })
		for i, step := range []struct{ off, marked bool }{{true, true}, {true, true}, {false, false}, {true, false}} {
			restarted.SetFaults(ipmibmc.Faults{ReadsOff: step.off})
			if got := r.read(t, callTimeout); got.Failed() || got.SaysOff() != step.off || got.TroubleAt().IsZero() == step.marked {
				t.Errorf("reading %d: got %+v, want %+v", i, got, step)
			}
		}
	}
}

func TestLinkLossIsNoSignOfARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newVirtualRig(t, "")
		_ = r.machine.ForceOff("test")
		wantPower(t, r.read(t, callTimeout), fencing.Off, fencing.NoFailure)
		r.relay.set(true, nil)
		wantPower(t, r.read(t, 100*time.Millisecond), fencing.Unknown, fencing.TimedOut)
		r.relay.set(false, func(pkt []byte) []byte {
			if r.relay.logIns() < 2 { // the link returns only after the driver has given up on its session
				return dropSessionPackets(pkt)
			}
			return pkt
		})
		if got := r.read(t, callTimeout); !got.SaysOff() || got.Hints.Uptime != 0 {
			t.Errorf("got %+v, want Off without a sign of a restart", got)
		}
	})
}

// A slow BMC loses the first packet of a reading. A retransmission fits in the default timeout, so the reading must succeed.
func TestKeptSessionOfASlowBMCSurvivesOneLostPacket(t *testing.T) {
	t.Parallel()
	for roundTrip := 200 * time.Millisecond; roundTrip <= 1800*time.Millisecond; roundTrip += 200 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			const host = "127.0.1.1"
			network, m := memnet.New(), labMachine(t, testSpec)
			t.Cleanup(network.Close)
			b, err := ipmibmc.Start(m, ipmibmc.Config{Users: users(testSpec), Conn: network.ListenPacket(host + ":623")})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = b.Close() })
			_ = m.ForceOff("test")
			d := newDriverOn(t, network.Dial, "")
			read := func() fencing.Reading {
				ctx, cancel := context.WithTimeout(t.Context(), fencing.DefaultPolicy().ReadTimeout)
				defer cancel()
				return d.Read(ctx, providers.Machine{Node: "node-1", Address: host, Credentials: testSpec.Operator})
			}
			read()
			network.SetDelay(host, roundTrip)
			for range 3 {
				wantPower(t, read(), fencing.Off, fencing.NoFailure)
			}
			network.SetDown(host, true)
			time.AfterFunc(10*time.Millisecond, func() { network.SetDown(host, false) })
			if r := read(); !r.SaysOff() || !r.TroubleAt().IsZero() {
				t.Errorf("at %s a packet: got %+v after one lost packet, want an ordinary Off", roundTrip, r)
			}
		})
	}
}

// TestOldResponseInAKeptSession checks that a response that is replayed within a session is ignored. The command
// sequence number repeats, so it cannot expose an old response.
func TestOldResponseInAKeptSession(t *testing.T) {
	r := newRig(t, `{"ignoreACPIPowerState": true}`)
	var off atomic.Pointer[[]byte]
	r.relay.set(false, func(pkt []byte) []byte {
		off.Store(&pkt)
		return pkt
	})
	_ = r.machine.ForceOff("test")
	wantPower(t, r.read(t, callTimeout), fencing.Off, fencing.NoFailure)
	_ = r.machine.PowerOn("test")
	r.relay.set(false, func(pkt []byte) []byte {
		r.relay.toDriver(*off.Load())
		return pkt
	})
	for range 70 {
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	}
}

func TestPowerOffTakesTheKeptSessionsSlot(t *testing.T) {
	r := newRig(t, "")
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	for others := 0; !newDriver(t, "").Read(t.Context(), r.m).Failed(); others++ {
		if others > 64 {
			t.Fatal("the BMC has no session limit")
		}
	}
	if err := r.powerOff(t, callTimeout); err != nil {
		t.Error(err)
	}
}
