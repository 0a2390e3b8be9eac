package redfish_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/providertest"
)

// TestSiblingsOfAConfiguredSystem checks that the siblings are read once per 10 seconds and before
// every command, and that a twin is not forgotten while it is unreadable.
func TestSiblingsOfAConfiguredSystem(t *testing.T) {
	h, elapsed := newStaticBMC(t), time.Duration(0)
	h.Driver = newStaticDriver(t, "1m", func() time.Time { return time.Now().Add(elapsed) })
	h.Target.System, h.pages["/redfish/v1/Systems"], h.pages[second] = first, both, document(second, another, "On")
	read := func(want fencing.IdentityMatch, requests string) {
		t.Helper()
		h.gets = nil
		r := h.Read()
		wantPower(t, r, fencing.On)
		if got := strings.Join(h.gets, " "); match(h.fixture, r) != want || got != requests {
			t.Errorf("got %v after %q, want %v after %q", match(h.fixture, r), got, want, requests)
		}
		if strings.Contains(r.Raw, second+" shares") != (want == fencing.IdentityUnproved) {
			t.Errorf("the record does not explain the identity: %s", r.Raw)
		}
	}
	read(fencing.IdentityProved, "1 Systems 2")
	read(fencing.IdentityProved, "1")

	h.pages[second] = document(second, uuid, "On")
	elapsed += 11 * time.Second
	read(fencing.IdentityUnproved, "1 Systems 2")

	delete(h.pages, second)
	elapsed += 11 * time.Second
	read(fencing.IdentityUnproved, "1 Systems 2")

	h.pages["/redfish/v1/Systems"] = onlyFirst
	elapsed += 11 * time.Second
	read(fencing.IdentityProved, "1 Systems")

	h.pages["/redfish/v1/Systems"], h.pages[second] = both, document(second, uuid, "On")
	if err := h.PowerOff(); providertest.KindOf(err) != fencing.Ambiguous || len(h.actions) != 0 {
		t.Errorf("power-off: got %v, sent %q; want Ambiguous and no command", err, h.actions)
	}
}

// TestTwinAtAnUnusualPathIsNotForgotten checks that no response turns a known system into a member
// that can be skipped.
func TestTwinAtAnUnusualPathIsNotForgotten(t *testing.T) {
	const twin = "/redfish/v1/Systems/Rack/Blade2"
	for _, page := range []string{"", "<html>", "{}", `{"error":{"code":"Base.1.8.ServiceTemporarilyUnavailable"}}`} {
		for _, configured := range []string{"", first} {
			h := newStaticBMC(t)
			h.Target.System, h.pages["/redfish/v1/Systems"], h.pages[twin] = configured, strings.Replace(both, second, twin, 1), document(twin, uuid, "On")
			h.Read()
			h.pages[twin] = page
			if err := h.PowerOff(); providertest.KindOf(err) != fencing.Ambiguous || len(h.actions) != 0 {
				t.Errorf("twin responds %q, system %q: got %v, sent %q; want Ambiguous and no command", page, configured, err, h.actions)
			}
		}
	}
}
