package redfish_test

import (
	"slices"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/internal/priority"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// watch takes a reading for the power watch, 5 seconds after the last.
func (f *virtualFixture) watch() fencing.Reading {
	time.Sleep(5 * time.Second)
	return f.Driver.Read(priority.With(f.T.Context(), priority.Watch), f.Target)
}

func TestWatchSkipsCrossChecksOnlyForAnOn(t *testing.T) {
	for _, options := range []string{"", `{"system":"/redfish/v1/Systems/1"}`} {
		inVirtualTime(t, options, func(t *testing.T, s *virtualFixture) {
			const readings = 20
			s.watch()
			before := len(s.Requests())
			for range readings {
				wantPower(t, s.watch(), fencing.On)
			}
			if got := s.since(before); len(got) != readings {
				t.Fatalf("options %s: got requests %q, want one for each reading", options, got)
			}
			s.Set(rf.ReadsOff)
			if r := s.watch(); !r.Hints.ChassisOn || !slices.Contains(s.since(before), "GET Systems") {
				t.Errorf("options %s: got %+v after %q, want a conflict, and a check for other systems", options, r, s.since(before))
			}
		})
	}
}

func TestWatchRarelyRenewsAFailingSession(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.Set(rf.ExpiredPassword)
		for range 48 {
			wantPower(t, s.watch(), fencing.Unknown)
		}
		if s.logIns() != 2 {
			t.Errorf("got %d logins in 4 minutes, want 2", s.logIns())
		}
	})
}
