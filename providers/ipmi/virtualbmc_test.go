package ipmi_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
	"github.com/nodefence/nodefence/test/lab/memnet"
)

// TestBMCRespondsWithTheNextPermittedSuite covers VirtualBMC, which responds to every Open Session with the
// algorithms of suite 3. The default options permit that suite.
func TestBMCRespondsWithTheNextPermittedSuite(t *testing.T) {
	r := newRig(t, "")
	r.relay.set(false, func(pkt []byte) []byte {
		if pkt[5] == 0x11 && len(pkt) > 48 {
			pkt[32], pkt[40], pkt[48] = 1, 1, 1
		}
		return pkt
	})
	wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
}

// TestNoRAKP3WithoutRAKP2 covers VirtualBMC, which ignores RAKP 1 for an unknown user, and exits if RAKP 3
// follows.
func TestNoRAKP3WithoutRAKP2(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New()
		defer network.Close()
		conn := network.ListenPacket("192.0.2.3:623")
		r := newVirtualRig(t, "")
		r.end.Driver = newDriverOn(t, network.Dial, `{"cipherSuites":[3]}`)
		var rakp3 atomic.Bool
		done := make(chan struct{})
		go func() {
			defer close(done)
			for pkt := make([]byte, 1024); ; {
				_, from, err := conn.ReadFrom(pkt)
				switch {
				case err != nil:
					return
				case pkt[5] == 0x14:
					rakp3.Store(true)
				case pkt[5] == 0x10: // Accept Open Session as it was proposed.
					header := []byte{6, 0, 0xff, 7, 6, 0x11, 14: 36, 15: 0}
					_, _ = conn.WriteTo(slices.Concat(header, []byte{pkt[16], 0, 4, 0}, pkt[20:24], []byte{1, 2, 3, 4}, pkt[24:48]), from)
				}
			}
		}()
		r.m.Address = conn.LocalAddr().String()
		got := r.read(t, time.Second)
		_ = conn.SetReadDeadline(time.Now().Add(500 * time.Millisecond))
		<-done
		_ = conn.Close()
		if rakp3.Load() {
			t.Error("the driver sent RAKP 3, although it had received no RAKP 2")
		}
		if !strings.Contains(got.Failure.Message, "user") {
			t.Errorf("the BMC responded until it received the username, but the message is %q", got.Failure.Message)
		}
	})
}

func TestNextSuiteAfterAnyStatus(t *testing.T) {
	for _, status := range []byte{0x01, 0x09, 0x12, 0xff} {
		r := newRig(t, "", 3)
		r.relay.set(false, func(pkt []byte) []byte {
			if pkt[5] == 0x11 && pkt[17] != 0 {
				pkt[17] = status
			}
			return pkt
		})
		wantPower(t, r.read(t, callTimeout), fencing.On, fencing.NoFailure)
	}
}

func TestIgnoreLoginGUIDKeepsOtherMismatches(t *testing.T) {
	r := newRig(t, `{"ignoreLoginGUID": true}`)
	r.m.AllowUnproved = true
	r.bmc.SetFaults(ipmibmc.Faults{OtherMachine: true})
	if err := r.powerOff(t, callTimeout); providertest.KindOf(err) != fencing.WrongMachine {
		t.Errorf("got %v, want WrongMachine", err)
	}
}
