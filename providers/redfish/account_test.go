package redfish_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

func (f *fixture) survey(powerOff bool) (fencing.Reading, fencing.Access) {
	f.T.Helper()
	ctx, cancel := context.WithTimeout(f.T.Context(), f.Timeout)
	defer cancel()
	r, a := providers.Survey(ctx, f.Driver, f.Target, powerOff)
	if r.Failed() || r.Power != fencing.On {
		f.T.Errorf("got %v, failure %v (%s); want On", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	return r, a
}

// TestAccount checks that the role comes from the session if the session names one, and otherwise from the
// account. If the BMC hides the role, the permission is unknown, but the reading succeeds.
func TestAccount(t *testing.T) {
	const accounts = "/AccountService/Accounts"
	for _, k := range []struct {
		name, user string
		quirks     []rf.Quirk
		want       fencing.Permission
		wantText   string
		// wantRequests is the number of account requests in two calls of Survey.
		wantRequests int
	}{
		{"an operator", "fencer", nil, fencing.Permitted, "Operator has Login, ConfigureSelf, ConfigureComponents", 2},
		{"a reader", "watcher", nil, fencing.Denied, "ReadOnly has Login, ConfigureSelf; ConfigureComponents is required", 3},
		{"the session names the operator role", "fencer", []rf.Quirk{rf.SessionNamesItsRole}, fencing.Permitted, "Operator", 0},
		{"the session names the read-only role", "watcher", []rf.Quirk{rf.SessionNamesItsRole}, fencing.Denied, "ReadOnly", 0},
		{"accounts are hidden", "fencer", []rf.Quirk{rf.Forbidden.At(rf.AreaOther)}, fencing.PermissionUnknown, "", 0},
		{"a web page", "watcher", []rf.Quirk{rf.HTMLBody.At(rf.AreaOther)}, fencing.PermissionUnknown, "", 0},
		{"no ForceOff", "fencer", []rf.Quirk{rf.WithoutForceOff}, fencing.Denied, "does not offer ForceOff", 2},
		{"no Reset", "fencer", []rf.Quirk{rf.WithoutReset}, fencing.Denied, "offers no Reset", 2},
		{"null", "watcher", []rf.Quirk{rf.NullBody.At(rf.AreaOther)}, fencing.PermissionUnknown, "", 0},
	} {
		t.Run(k.name, func(t *testing.T) {
			s := newFixture(t, "")
			s.Set(k.quirks...)
			s.Target.Credentials.Username = k.user
			for range 2 {
				_, a := s.survey(true)
				if a.PowerOff != k.want || !strings.Contains(a.Account, k.wantText) {
					t.Errorf("got %q, %q; want %q, %q", a.PowerOff, a.Account, k.want, k.wantText)
				}
			}
			asked := 0
			for _, r := range s.Requests() {
				if strings.Contains(r.Path, accounts+"/") {
					asked++
				}
			}
			if asked != k.wantRequests {
				t.Errorf("two calls of Survey made %d account requests, want %d", asked, k.wantRequests)
			}
		})
	}
}

// TestAccountHangs checks that the reading still succeeds if the permission lookup times out.
func TestAccountHangs(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.HangForever.At(rf.AreaOther))
		s.Timeout = 600 * time.Millisecond
		began := time.Now()
		if _, a := s.survey(true); a.PowerOff != fencing.PermissionUnknown || time.Since(began) > s.Timeout {
			t.Errorf("got %+v, want an unknown permission by the deadline", a)
		}
	})
}

// TestTrustedUntil checks that Survey reports the expiry of a verified certificate. The expiry of a pinned
// certificate does not matter.
func TestTrustedUntil(t *testing.T) {
	s := newFixture(t, "")
	_, a := s.survey(false)
	if left := time.Until(a.TrustedUntil); left < 170*24*time.Hour || left > 190*24*time.Hour {
		t.Errorf("got TrustedUntil %s, want about 180 days from now", a.TrustedUntil)
	}
	s.Target.Fingerprint = s.Fingerprint()
	if _, a = s.survey(false); !a.TrustedUntil.IsZero() {
		t.Errorf("pinned certificate: got TrustedUntil %s, want zero", a.TrustedUntil)
	}
}
