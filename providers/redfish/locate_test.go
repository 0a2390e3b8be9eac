package redfish_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const (
	first, second = "/redfish/v1/Systems/1", "/redfish/v1/Systems/2"
	another       = "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6"
	onlyFirst     = `{"Members":[{"@odata.id":"/redfish/v1/Systems/1"}]}`
	onlySecond    = `{"Members":[{"@odata.id":"/redfish/v1/Systems/2"}]}`
	both          = `{"Members":[{"@odata.id":"/redfish/v1/Systems/1"},{"@odata.id":"/redfish/v1/Systems/2"}]}`
)

// TestRememberedSystem checks that a cached system path is used only while it still proves the machine's identity.
// After a change, the same reading searches again.
func TestRememberedSystem(t *testing.T) {
	for name, c := range map[string]struct {
		members, first, second string
		power                  fencing.PowerState
		match                  fencing.IdentityMatch
		gets                   string
	}{
		"nothing has changed":           {onlyFirst, document(first, uuid, "Off"), "", fencing.Off, fencing.IdentityProved, "1"},
		"a second system appeared":      {both, document(first, uuid, "Off"), document(second, another, "On"), fencing.Off, fencing.IdentityProved, "1"},
		"the systems changed places":    {both, document(first, another, "Off"), document(second, uuid, "On"), fencing.On, fencing.IdentityProved, "1 Systems 1 2"},
		"the system moved":              {onlySecond, "", document(second, uuid, "On"), fencing.On, fencing.IdentityProved, "1 Systems 2"},
		"the path has another resource": {both, `{"PowerState":"Off"}`, document(second, uuid, "On"), fencing.On, fencing.IdentityProved, "1 Systems 1 2"},
		"the system is another machine": {onlyFirst, document(first, another, "Off"), "", fencing.Off, fencing.IdentityMismatch, "1 Systems 1"},
		"the system has no identity":    {onlyFirst, document(first, "", "Off"), "", fencing.Off, fencing.IdentityUnproved, "1 Systems 1"},
		"no system has an identity":     {both, document(first, "", "Off"), document(second, "", "Off"), fencing.Unknown, fencing.IdentityUnproved, "1 Systems 1 2"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newStaticBMC(t)
			h.Driver = newStaticDriver(t, "1m", time.Now)
			wantPower(t, h.Read(), fencing.On)
			h.gets, h.pages = nil, map[string]string{"/redfish/v1/": h.pages["/redfish/v1/"], "/redfish/v1/Systems": c.members, first: c.first, second: c.second}
			for path, page := range h.pages {
				if page == "" {
					delete(h.pages, path)
				}
			}
			r := h.Read()
			wantPower(t, r, c.power)
			if got := match(h.fixture, r); got != c.match {
				t.Errorf("got identity %v, want %v", got, c.match)
			}
			if got := strings.Join(h.gets, " "); got != c.gets {
				t.Errorf("got requests %q, want %q", got, c.gets)
			}
		})
	}
}

// TestUnprovedSystemIsNotRemembered checks that the path of an unproved system is not cached, because a second
// system may appear.
func TestUnprovedSystemIsNotRemembered(t *testing.T) {
	h := newStaticBMC(t)
	h.Driver = newStaticDriver(t, "1m", time.Now)
	h.pages[first] = document(first, "", "Off")
	wantPower(t, h.Read(), fencing.Off)
	h.gets = nil
	wantPower(t, h.Read(), fencing.Off)
	if got := strings.Join(h.gets, " "); got != "Systems 1" {
		t.Errorf("got requests %q, want the collection and the system", got)
	}
	h.pages["/redfish/v1/Systems"], h.pages[second] = both, document(second, "", "On")
	if r := h.Read(); r.Failure.Kind != fencing.Ambiguous {
		t.Errorf("got %v, failure %v (%s); want Ambiguous", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

// TestSecondSystemOfTheSameIdentity checks that a second system with the same identity blocks commands
// immediately, and that readings detect it within one proof window.
func TestSecondSystemOfTheSameIdentity(t *testing.T) {
	h, later := newStaticBMC(t), time.Duration(0)
	h.Driver = newStaticDriver(t, "1m", func() time.Time { return time.Now().Add(later) })
	wantPower(t, h.Read(), fencing.On)
	h.pages["/redfish/v1/Systems"], h.pages[second] = both, document(second, uuid, "Off")
	if err := h.PowerOff(); providertest.KindOf(err) != fencing.Ambiguous || len(h.actions) != 0 {
		t.Errorf("got %v, %q; want Ambiguous and no command", err, h.actions)
	}
	h.pages["/redfish/v1/Systems"] = onlyFirst
	wantPower(t, h.Read(), fencing.On)
	h.pages["/redfish/v1/Systems"] = both
	later = 25 * time.Second
	if r := h.Read(); r.Failure.Kind != fencing.Ambiguous {
		t.Errorf("got %v, failure %v (%s); want Ambiguous", r.Power, r.Failure.Kind, r.Failure.Message)
	}
}

// TestBusyIsLeftAlone checks that a reading sends no further request to a busy BMC, and keeps its session.
func TestBusyIsLeftAlone(t *testing.T) {
	s := newFixture(t, "")
	wantPower(t, s.Read(), fencing.On)
	s.Set(rf.Unavailable(time.Second))
	before := len(s.Requests())
	if r := s.Read(); r.Failure.Kind != fencing.Busy {
		t.Errorf("got %v, failure %v (%s); want Busy", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	if got := s.since(before); len(got) != 1 || s.OpenSessions() != 1 {
		t.Errorf("got requests %q, %d sessions; want 1 of each", got, s.OpenSessions())
	}
}

// TestSearchAfterInconclusiveReading checks that the driver searches for the system again after an inconclusive
// reading, in the same session.
func TestSearchAfterInconclusiveReading(t *testing.T) {
	s := newFixture(t, "")
	wantPower(t, s.Read(), fencing.On)
	s.Set(rf.PowerStateNull)
	wantPower(t, s.Read(), fencing.Unknown)
	s.Clear()
	before := len(s.Requests())
	wantPower(t, s.Read(), fencing.On)
	if got := strings.Join(s.since(before), ", "); got != "GET Systems, GET 1, GET 1" {
		t.Errorf("got requests %s, want the collection, the system and the chassis", got)
	}
}
