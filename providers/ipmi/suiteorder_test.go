package ipmi_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// zeroCodes imitates a BMC that sends zeros for each code of RAKP message 2 that has at least the given size.
func zeroCodes(size int) func([]byte) []byte {
	const rakp2, code = 0x13, 56
	return func(pkt []byte) []byte {
		if pkt[5] == rakp2 && len(pkt) >= code+size {
			clear(pkt[code:])
		}
		return pkt
	}
}

// These are the sizes of the codes of suites 3 and 17.
const sha1Size, sha256Size = 20, 32

func withZeroCodes(t *testing.T, options string, size int, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := newVirtualRig(t, options)
		r.bmc.EnforceLimits(time.Now)
		r.relay.set(false, zeroCodes(size))
		test(t, r)
	})
}

func TestZeroCodeGetsTheNextSuite(t *testing.T) {
	withZeroCodes(t, `{"keepSession": "0s"}`, sha256Size, func(t *testing.T, r *rig) {
		const readings = 30
		for range readings {
			wantPower(t, r.read(t, 8*time.Second), fencing.On, fencing.NoFailure)
			time.Sleep(5 * time.Second)
		}
		if got := r.relay.logIns(); got != readings+1 {
			t.Errorf("got %d logins, want one for each of %d readings, and one with suite 17", got, readings)
		}
	})
}

func TestZeroCodeNeverAuthenticates(t *testing.T) {
	for options, size := range map[string]int{`{"cipherSuites": [17]}`: sha256Size, `{"cipherSuites": [17, 3]}`: sha1Size} {
		withZeroCodes(t, options, size, func(t *testing.T, r *rig) {
			for range 10 {
				got := r.read(t, 8*time.Second)
				wantPower(t, got, fencing.Unknown, fencing.Failed)
				if !strings.Contains(got.Failure.Message, "all-zero") || !strings.Contains(got.Failure.Message, "cipherSuites") {
					t.Fatalf("%s: got %q, want the cause and the option", options, got.Failure.Message)
				}
			}
			synctest.Wait()
			if got := r.bmc.Logins(); got != 0 {
				t.Errorf("%s: the BMC counted %d logins, want none", options, got)
			}
			r.relay.set(false, nil) // The firmware is updated.
			wantPower(t, r.read(t, 8*time.Second), fencing.On, fencing.NoFailure)
		})
	}
}

// Trying the next suite after each rejection would lock accounts.
func TestWrongPasswordCostsOneLoginWithAnySuite(t *testing.T) {
	const noCode = 2 * sha256Size
	for name, c := range map[string]struct{ size, challenges int }{"a healthy BMC": {noCode, 1}, "zeros for suite 17": {sha256Size, 2}} {
		withZeroCodes(t, "", c.size, func(t *testing.T, r *rig) {
			r.m.Credentials.Password = "not-the-password"
			wantPower(t, r.read(t, 8*time.Second), fencing.Unknown, fencing.Unauthorized)
			synctest.Wait()
			if logins, challenges := r.bmc.Logins(), r.relay.logIns(); logins != 1 || challenges != c.challenges {
				t.Errorf("%s: the BMC counted %d logins after %d RAKP 1 messages, want 1 after %d", name, logins, challenges, c.challenges)
			}
			for range 10 {
				wantPower(t, r.read(t, 8*time.Second), fencing.Unknown, fencing.Unauthorized)
			}
			synctest.Wait()
			if r.bmc.Lockouts() > 0 {
				t.Errorf("%s: the account was locked", name)
			}
		})
	}
}
