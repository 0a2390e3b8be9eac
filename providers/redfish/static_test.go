package redfish_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// staticBMC is a Redfish service made of a few static documents. It covers what the lab's service cannot simulate:
// a different response for each member, and required ETags.
type staticBMC struct {
	*fixture
	mu      sync.Mutex
	pages   map[string]string // by path; other paths return 404
	action  func(*http.Request) int
	actions []string // path, ETag and body of each POST
	gets    []string
}

func document(path, uuid, power string) string {
	return fmt.Sprintf(`{"@odata.id":%q,"@odata.type":"#ComputerSystem.v1_20_0.ComputerSystem","UUID":%q,"PowerState":%q,
		"Actions":{"#ComputerSystem.Reset":{"target":"%s/Actions/ComputerSystem.Reset"}}}`, path, uuid, power, path)
}

func newStaticBMC(t *testing.T) *staticBMC {
	t.Helper()
	h := &staticBMC{pages: map[string]string{
		"/redfish/v1/":          `{"@odata.id":"/redfish/v1/","@odata.type":"#ServiceRoot.v1_11_0.ServiceRoot","Systems":{"@odata.id":"/redfish/v1/Systems"}}`,
		"/redfish/v1/Systems":   `{"Members":[{"@odata.id":"/redfish/v1/Systems/1"}]}`,
		"/redfish/v1/Systems/1": document("/redfish/v1/Systems/1", uuid, "On"),
	}, action: func(*http.Request) int { return http.StatusNoContent }}
	srv := fasttls.NewServer(http.HandlerFunc(h.serve))
	t.Cleanup(srv.Close)
	h.fixture = &fixture{labfixture.Fixture{T: t, Driver: newStaticDriver(t, "0s", time.Now), Timeout: 20 * time.Second, Target: providers.Machine{
		Node: "node-1", Address: srv.URL, Expected: fencing.Expectation{Identity: fencing.Identity{UUID: uuid}},
		Credentials: providers.Credentials{Username: "fencer", Password: password},
	}}}
	return h
}

// newStaticDriver returns a driver for the static service, with keepSession set to keep.
func newStaticDriver(t *testing.T, keep string, now func() time.Time) providers.Driver {
	t.Helper()
	return newFrom(t, providers.Settings{
		Name: "x", TLS: providers.TLS{Insecure: true}, Options: fmt.Appendf(nil, `{"basicAuth":true,"keepSession":%q}`, keep), Now: now,
	})
}

func (b *staticBMC) serve(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.Method == http.MethodPost {
		body, _ := io.ReadAll(r.Body)
		b.actions = append(b.actions, r.URL.Path+" "+r.Header.Get("If-Match")+" "+string(body))
		w.WriteHeader(b.action(r))
		return
	}
	b.gets = append(b.gets, r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:])
	page, ok := b.pages[r.URL.Path]
	if !ok {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	w.Header().Set("ETag", `"e1"`)
	_, _ = io.WriteString(w, page)
}

// TestASystemThatCannotBeRead checks that a reading is Ambiguous if one system matches and another is unreadable,
// because that system could have the same identity.
func TestASystemThatCannotBeRead(t *testing.T) {
	two := `{"Members":[{"@odata.id":"/redfish/v1/Systems/1"},{"@odata.id":"/redfish/v1/Systems/2"}]}`
	var h *staticBMC
	for name, second := range map[string]string{"missing": "", "web page": "<html>", "null": "null", "without identity": document("/redfish/v1/Systems/2", "", "Off")} {
		h = newStaticBMC(t)
		h.pages["/redfish/v1/Systems"], h.pages["/redfish/v1/Systems/2"] = two, second
		if second == "" {
			delete(h.pages, "/redfish/v1/Systems/2")
		}
		r := h.Read()
		if name == "without identity" { // readable, and does not match
			wantPower(t, r, fencing.On)
			continue
		}
		if wantPower(t, r, fencing.Unknown); r.Failure.Kind != fencing.Ambiguous || !strings.Contains(r.Failure.Message, "could not be read") {
			t.Errorf("%s: got %v (%s), want Ambiguous because of an unreadable system", name, r.Failure.Kind, r.Failure.Message)
		}
		if err := h.PowerOff(); providertest.KindOf(err) != fencing.Ambiguous || len(h.actions) != 0 {
			t.Errorf("%s: got %v, %q; want Ambiguous and no command", name, err, h.actions)
		}
	}
	// A member that is not a ComputerSystem causes no ambiguity.
	h = newStaticBMC(t)
	h.pages["/redfish/v1/Systems"] = two
	h.pages["/redfish/v1/Systems/2"] = `{"@odata.id":"/redfish/v1/Systems/2","@odata.type":"#Chassis.v1_0_0.Chassis","PowerState":"Off"}`
	wantPower(t, h.Read(), fencing.On)
}

// TestKnownSystemBecomesUnreadable covers a second system that becomes unreadable when the host is off. It is ignored
// only if an earlier reading identified it as another machine.
func TestKnownSystemBecomesUnreadable(t *testing.T) {
	h := newStaticBMC(t)
	const ours, board = "/redfish/v1/Systems/1", "/redfish/v1/Systems/Board_0"
	h.pages["/redfish/v1/Systems"] = fmt.Sprintf(`{"Members":[{"@odata.id":%q},{"@odata.id":%q}]}`, ours, board)
	h.pages[board] = document(board, "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6", "On")
	r, a := h.Driver.(providers.Surveyor).Survey(t.Context(), h.Target, false)
	if wantPower(t, r, fencing.On); !slices.Equal(a.Strangers, []string{board}) {
		t.Errorf("got Strangers %q, want %q", a.Strangers, board)
	}
	h.pages[ours] = document(ours, uuid, "Off")
	delete(h.pages, board)
	wantPower(t, h.Read(), fencing.Off)
	if err := h.PowerOff(); err != nil || len(h.actions) != 1 {
		t.Errorf("power off: got %v, %q; want success with 1 command", err, h.actions)
	}
	h.Driver = newStaticDriver(t, "0s", time.Now)
	if r := h.Read(); r.Failure.Kind != fencing.Ambiguous || !strings.Contains(r.Failure.Message, "set `system`") {
		t.Errorf("never read before: got %v (%s), want Ambiguous with the advice to set `system`", r.Failure.Kind, r.Failure.Message)
	}
	// A new controller receives the other systems from its predecessor, and keeps reporting them.
	h.Target.Strangers = a.Strangers
	for range 2 {
		if r, a := h.Driver.(providers.Surveyor).Survey(t.Context(), h.Target, false); r.Power != fencing.Off || !slices.Equal(a.Strangers, []string{board}) {
			t.Errorf("known system: got %v (%s), Strangers %q; want Off, %q", r.Power, r.Failure.Message, a.Strangers, board)
		}
	}
	h.Target.Strangers = []string{"/redfish/v1/Systems/Board_1"}
	h.Driver = newStaticDriver(t, "0s", time.Now)
	if r := h.Read(); r.Failure.Kind != fencing.Ambiguous {
		t.Errorf("a different system was known: got %v (%s), want Ambiguous", r.Power, r.Failure.Message)
	}
}

// TestTargetIsAURL checks that a command goes to the configured address even if the action's target is a URL. Its
// host name may be known only to the BMC.
func TestTargetIsAURL(t *testing.T) {
	const path = "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset"
	h := newStaticBMC(t)
	h.pages["/redfish/v1/Systems/1"] = strings.Replace(h.pages["/redfish/v1/Systems/1"], path, "https://bmc.invalid"+path, 1)
	if err := h.PowerOff(); err != nil || len(h.actions) != 1 || !strings.HasPrefix(h.actions[0], path+" ") {
		t.Errorf("got %v, %q; want 1 successful command to %s", err, h.actions, path)
	}
}

// TestETagIsSentWhenAskedFor checks that a command is repeated with the ETag if the BMC requires it. The first
// attempt omits the ETag, because other BMCs reject it.
func TestETagIsSentWhenAskedFor(t *testing.T) {
	for _, status := range []int{http.StatusPreconditionFailed, http.StatusPreconditionRequired} {
		h := newStaticBMC(t)
		h.action = func(r *http.Request) int {
			if r.Header.Get("If-Match") == "" {
				return status
			}
			return http.StatusAccepted
		}
		if err := h.PowerOff(); err != nil {
			t.Error(err)
		}
		const path, body = "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset", `{"ResetType":"ForceOff"}`
		if got, want := fmt.Sprint(h.actions), fmt.Sprintf(`[%s  %s %s "e1" %s]`, path, body, path, body); got != want {
			t.Errorf("%d: got %s, want %s", status, got, want)
		}
	}
}

// TestTargetOfAnotherSystem checks that a target outside the system's own resource is rejected, because it could
// power off another machine.
func TestTargetOfAnotherSystem(t *testing.T) {
	for _, target := range []string{
		"/redfish/v1/Systems/2/Actions/ComputerSystem.Reset", "/redfish/v1/Systems/1/../2/Actions/ComputerSystem.Reset",
		"https://other.invalid/redfish/v1/Systems/2/Actions/ComputerSystem.Reset", "http://other.invalid/redfish/v1/Systems/1/Actions/ComputerSystem.Reset",
		"/redfish/v1/Systems/1/%2e%2e/2/Actions/ComputerSystem.Reset", "/redfish/v1/Systems/1%2f..%2f2/Actions/ComputerSystem.Reset", "/redfish/v1/Systems/10/Actions/ComputerSystem.Reset", "",
	} {
		h := newStaticBMC(t)
		h.pages["/redfish/v1/Systems/1"] = strings.Replace(h.pages["/redfish/v1/Systems/1"], "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset", target, 1)
		if err := h.PowerOff(); err == nil || len(h.actions) != 0 {
			t.Errorf("%q: got %v, %q; want an error and no command", target, err, h.actions)
		}
	}
}

// TestRefusalsAreNotRepeated checks that a rejected command is sent only once, and fails if the machine is still
// on.
func TestRefusalsAreNotRepeated(t *testing.T) {
	for status, kind := range map[int]fencing.FailureKind{400: fencing.Failed, 401: fencing.Unauthorized, 403: fencing.Forbidden, 404: fencing.NotFound, 409: fencing.Failed, 500: fencing.Failed, 503: fencing.Busy} {
		h := newStaticBMC(t)
		h.action = func(*http.Request) int { return status }
		if err := h.PowerOff(); providertest.KindOf(err) != kind || len(h.actions) != 1 {
			t.Errorf("%d: got %v, sent %d times; want %v, sent once", status, err, len(h.actions), kind)
		}
	}
}

// TestSurveyWarnsAboutChassis checks that the periodic check of a running machine warns about a chassis that would report On
// after a power-off. It recognizes such a chassis by its vendor and version.
func TestSurveyWarnsAboutChassis(t *testing.T) {
	const ours, chassis, bmc = "/redfish/v1/Systems/1", "/redfish/v1/Chassis/1", "/redfish/v1/Managers/bmc"
	for _, c := range []struct {
		maker, manager, version string
		foreseen                bool
	}{
		{"Cisco Systems Inc", "/redfish/v1/Managers/CIMC", "v1_14_0", true},
		{"Cisco Systems Incognito", "/redfish/v1/Managers/CIMC", "v1_14_0", false},
		{"Some Maker", bmc, "v1_4_0", true}, // OpenBMC of 2019
		{"Some Maker", bmc, "v1_14_0", false},
		{"Some Maker", "/redfish/v1/Managers/1", "v1_4_0", false},
	} {
		h := newStaticBMC(t)
		h.pages[ours] = strings.Replace(h.pages[ours], "{", fmt.Sprintf(`{"Manufacturer":%q,"Links":{"Chassis":[{"@odata.id":%q}]},`, c.maker, chassis), 1)
		h.pages[chassis] = fmt.Sprintf(`{"@odata.id":%q,"@odata.type":"#Chassis.%s.Chassis","PowerState":"On","Links":{"ComputerSystems":[{"@odata.id":%q}],"ManagedBy":[{"@odata.id":%q}]}}`,
			chassis, c.version, ours, c.manager)
		r, a := h.Driver.(providers.Surveyor).Survey(t.Context(), h.Target, false)
		wantPower(t, r, fencing.On)
		if warned := strings.Contains(a.OffWarning, "set ignoreChassis to true"); warned != c.foreseen || a.OfChassis != c.foreseen || (a.OffWarning != "") != c.foreseen {
			t.Errorf("%+v: got %q, want warning=%t", c, a.OffWarning, c.foreseen)
		}
		h.Driver = newFrom(t, providers.Settings{Name: "x", TLS: providers.TLS{Insecure: true}, Options: []byte(`{"basicAuth":true,"ignoreChassis":false}`), Now: time.Now})
		if _, a = h.Driver.(providers.Surveyor).Survey(t.Context(), h.Target, false); a.OffWarning != "" {
			t.Errorf("ignoreChassis is explicitly false: got warning %q, want none", a.OffWarning)
		}
	}
}
