package redfish_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// dropLatency is the time of a request in these tests.
const dropLatency = time.Second

// powerOffOpenBMC sends a power-off, and returns the given time before the power drops.
func (f *virtualFixture) powerOffOpenBMC(ahead time.Duration) {
	f.T.Helper()
	f.Set(append(rf.OpenBMC(), rf.Slow(dropLatency))...)
	f.Read()
	if err := f.PowerOff(); err != nil {
		f.T.Fatal(err)
	}
	time.Sleep(rf.ButtonOverride - ahead)
}

// Whenever the power drops during a reading, the first Off must have the reset time of the later ones. It must not be dated before the drop.
func TestCrossCheckFollowsThePowerDrop(t *testing.T) {
	for ahead := 100 * time.Millisecond; ahead < rf.ButtonOverride; ahead += 500 * time.Millisecond {
		inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
			s.powerOffOpenBMC(ahead)
			first := s.Read()
			for range 3 {
				if !first.SaysOff() {
					first = s.Read()
				}
			}
			if next := s.Read(); !first.SaysOff() || !next.SaysOff() || !first.Hints.LastReset.Equal(next.Hints.LastReset) {
				t.Errorf("%s before the drop: got %+v and %+v, want two Offs with one reset time", ahead, first, next)
			}
			if dropped := s.Machines[0].State().OffSince; first.AnsweredAt.Before(dropped) {
				t.Errorf("%s before the drop: got an Off from %s, want one from %s on", ahead, first.AnsweredAt, dropped)
			}
		})
	}
}

// The machine starts between the chassis' response and the second one of the system.
func TestCrossCheckSeesAStartAfterThePowerDrop(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		s.powerOffOpenBMC(0)
		time.AfterFunc(5*dropLatency/2, func() { labfixture.SetPower(s.Machines[0], fencing.On) })
		if r := s.Read(); r.SaysOff() || r.Hints.Conflict == "" {
			t.Errorf("got %+v, want a conflict", r)
		}
	})
}

func TestOnlyTheFirstOffAfterAPowerOffReadsTheSystemTwice(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualFixture) {
		expectRequests := func(when string, want int) {
			ofSystem := func(r rf.Request) bool { return r.Path == s.SystemURI("1") }
			before := labfixture.Count(s.BMC, ofSystem)
			wantPower(t, s.Read(), fencing.Off)
			if got := labfixture.Count(s.BMC, ofSystem) - before; got != want {
				t.Errorf("%s: got %d requests for the system, want %d", when, got, want)
			}
		}
		s.powerOffOpenBMC(0)
		expectRequests("the first Off", 2)
		expectRequests("the second Off", 1)
		labfixture.SetPower(s.Machines[0], fencing.On)
		time.Sleep(time.Minute)
		s.Read()
		labfixture.SetPower(s.Machines[0], fencing.Off)
		expectRequests("a later power loss", 1)
	})
}
