package webhook_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/webhook"
	"github.com/nodefence/nodefence/test/lab/webhookapi"
)

var (
	one   = webhookapi.Machine{Name: "one", Power: "Off", UUID: "7c9e6679-7425-40de-944b-e07fc1f90001", Serial: "SN1"}
	other = webhookapi.Machine{Name: "other", Power: "On", UUID: "7c9e6679-7425-40de-944b-e07fc1f90002", Serial: "SN2"}
)

// endpoint starts an endpoint with two machines, and returns it with a driver and the first machine.
func endpoint(t *testing.T) (*webhookapi.Server, providers.Driver, providers.Machine) {
	t.Helper()
	s := webhookapi.Start(webhookapi.Key{Name: "nodefence", Secret: "the key"})
	t.Cleanup(s.Close)
	s.Put(one)
	s.Put(other)
	return s, newDriver(t, s.URL(), s.CAPEM()), providers.Machine{
		Node: "node-1", Address: one.Name, Credentials: providers.Credentials{Username: "nodefence", Password: "the key"},
		Expected: fencing.Expectation{Identity: fencing.Identity{UUID: one.UUID}},
	}
}

func read(t *testing.T, d providers.Driver, m providers.Machine) fencing.Reading {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	return d.Read(ctx, m)
}

// TestForgedResponses checks that Off counts only in a valid response that the endpoint signed for this machine and
// this request.
func TestForgedResponses(t *testing.T) {
	s, d, m := endpoint(t)
	// Record a complete, correctly signed response to an earlier request.
	recorded := httptest.NewRecorder()
	s.Intercept(func(_ http.ResponseWriter, _ *http.Request, c webhookapi.Call) bool {
		s.Answer(recorded, c, one, time.Now())
		return false
	})
	if r := read(t, d, m); r.Power != fencing.Off {
		t.Fatalf("got %v (%s), want Off", r.Power, r.Failure.Message)
	}
	replay := func(w http.ResponseWriter, body string) {
		for k, v := range recorded.Header() {
			w.Header()[k] = v
		}
		_, _ = io.WriteString(w, body)
	}
	body := func(c webhookapi.Call, rest string) string {
		return `{"version": 1, "nonce": "` + c.Nonce + `", "machine": "one", ` + rest + `}`
	}
	for name, v := range map[string]struct {
		answer func(http.ResponseWriter, *http.Request, webhookapi.Call)
		kind   fencing.FailureKind
	}{
		"a replayed response": {func(w http.ResponseWriter, _ *http.Request, _ webhookapi.Call) { replay(w, recorded.Body.String()) }, fencing.Untrusted},
		"an old signature": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			replay(w, body(c, `"power": "Off", "ageSeconds": 0`))
		}, fencing.Untrusted},
		"no signature": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			_, _ = io.WriteString(w, body(c, `"power": "Off", "ageSeconds": 0`))
		}, fencing.Untrusted},
		"the request's signature": {func(w http.ResponseWriter, r *http.Request, c webhookapi.Call) {
			for _, k := range []string{"Nodefence-Time", "Nodefence-Signature"} {
				w.Header().Set(k, r.Header.Get(k))
			}
			_, _ = io.WriteString(w, body(c, `"power": "Off", "ageSeconds": 0`))
		}, fencing.Untrusted},
		"another key": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Answer(w, webhookapi.Call{Machine: c.Machine, Nonce: c.Nonce}, one, time.Now())
		}, fencing.Untrusted},
		"a clock that is behind": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Answer(w, c, one, time.Now().Add(-2*time.Minute))
		}, fencing.Untrusted},
		"another nonce in the body": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, `{"version": 1, "nonce": "x", "machine": "one", "power": "Off", "ageSeconds": 0}`, time.Now())
		}, fencing.Malformed},
		"another machine": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			c.Machine = other.Name
			s.Answer(w, c, one, time.Now())
		}, fencing.Malformed},
		"another version": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, strings.Replace(body(c, `"power": "Off", "ageSeconds": 0`), "1", "2", 1), time.Now())
		}, fencing.Malformed},
		"no age": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, body(c, `"power": "Off"`), time.Now())
		}, fencing.Malformed},
		"a negative age": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, body(c, `"power": "Off", "ageSeconds": -9`), time.Now())
		}, fencing.Malformed},
		"off in lower case": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, body(c, `"power": "off", "ageSeconds": 0`), time.Now())
		}, fencing.Malformed},
		"two documents": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, strings.Repeat(body(c, `"power": "Off", "ageSeconds": 0`), 2), time.Now())
		}, fencing.Malformed},
		"Unknown": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, body(c, `"power": "Unknown", "ageSeconds": 0`), time.Now())
		}, fencing.Failed},
		"body too long": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			s.Sign(w, c, body(c, `"power": "Off", "ageSeconds": 0`)+strings.Repeat(" ", 1<<17), time.Now())
		}, fencing.Malformed},
		"a redirect": {func(w http.ResponseWriter, r *http.Request, _ webhookapi.Call) {
			http.Redirect(w, r, "/else", http.StatusTemporaryRedirect)
		}, fencing.Failed},
		"not found, and Off": {func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) {
			w.WriteHeader(http.StatusNotFound)
			s.Answer(w, c, one, time.Now())
		}, fencing.NotFound},
		"the key in an error": {func(w http.ResponseWriter, _ *http.Request, _ webhookapi.Call) {
			w.WriteHeader(http.StatusTeapot)
			_, _ = io.WriteString(w, `{"error": "I know that it is the key"}`)
		}, fencing.Failed},
	} {
		s.Intercept(func(w http.ResponseWriter, r *http.Request, c webhookapi.Call) bool { v.answer(w, r, c); return true })
		r := read(t, d, m)
		if r.Power != fencing.Unknown || r.Failure.Kind != v.kind || strings.Contains(r.Failure.Message, "the key in") || strings.Contains(r.Failure.Message, "it is the key") {
			t.Errorf("%s: got %v, failure %v (%s); want Unknown, failure %v without the key", name, r.Power, r.Failure.Kind, r.Failure.Message, v.kind)
		}
	}
}

// TestCachedStateIsBackdated checks that a reading is backdated by the age of the endpoint's cached state.
func TestCachedStateIsBackdated(t *testing.T) {
	s, d, m := endpoint(t)
	old := one
	old.Age = 40 * time.Second
	s.Put(old)
	r := read(t, d, m)
	if age := time.Since(r.AskedAt); r.Power != fencing.Off || age < old.Age || age > old.Age+time.Minute {
		t.Errorf("got %v with age %v (%s), want Off with an age of about 40s", r.Power, age, r.Failure.Message)
	}
	old.Power = "Unknown"
	s.Put(old)
	before := time.Now()
	if r = read(t, d, m); !r.Failed() || r.AskedAt.Before(before) {
		t.Errorf("got %v dated %v, want a failure that is not backdated", r.Power, r.AskedAt)
	}
}

// TestMovedMachine checks that a command does not affect a machine that replaces the original after the identity
// check.
func TestMovedMachine(t *testing.T) {
	s, d, m := endpoint(t)
	on := one
	on.Power = "On"
	s.Put(on)
	s.Intercept(func(w http.ResponseWriter, _ *http.Request, c webhookapi.Call) bool {
		if c.Action != "status" {
			return false
		}
		s.Answer(w, c, on, time.Now())
		s.Put(webhookapi.Machine{Name: one.Name, Power: "On", UUID: other.UUID, Serial: other.Serial})
		return true
	})
	if err := d.PowerOff(t.Context(), m); providertest.KindOf(err) != fencing.WrongMachine {
		t.Errorf("got %v, want WrongMachine", err)
	}
	if got := s.Get(one.Name); got.Power != "On" {
		t.Errorf("the other machine is %s, want On", got.Power)
	}
}

func TestOptions(t *testing.T) {
	for options, ok := range map[string]bool{
		`{"url": "https://power.example.com/nodefence"}`: true,
		`{"url": "https://[fd00::1]:8443/"}`:             true,
		``:                                               false,
		`{"url": "http://power.example.com/"}`:           false,
		`{"url": "https://user:secret@power.example.com/"}`: false,
		`{"url": "https://power.example.com/", "key": "x"}`: false,
		`{"url": "https://power.example.com/"} {}`:          false,
	} {
		_, err := webhook.New(providers.Settings{Name: "own", Options: []byte(options), Now: time.Now})
		if (err == nil) != ok || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want valid=%t and no password in the error", options, err, ok)
		}
	}
}

// TestMisconfigured checks that no request is sent for a machine with invalid settings.
func TestMisconfigured(t *testing.T) {
	s, d, m := endpoint(t)
	for name, change := range map[string]func(*providers.Machine){
		"no address": func(m *providers.Machine) { m.Address = "" },
		"a system":   func(m *providers.Machine) { m.System = "1" },
		"no key":     func(m *providers.Machine) { m.Credentials.Password = "" },
		"a bad pin":  func(m *providers.Machine) { m.Fingerprint = "00" },
	} {
		wrong := m
		change(&wrong)
		if r := read(t, d, wrong); r.Failure.Kind != fencing.Misconfigured {
			t.Errorf("%s: got %v (%s), want Misconfigured", name, r.Failure.Kind, r.Failure.Message)
		}
		if err := d.PowerOff(t.Context(), wrong); providertest.KindOf(err) != fencing.Misconfigured {
			t.Errorf("%s: power-off returned %v, want Misconfigured", name, err)
		}
	}
	if n := len(s.Calls()); n != 0 {
		t.Errorf("got %d requests, want none", n)
	}
}

// TestSuspendedMachineIsNotPoweredOff checks that a machine that may be hibernated gets no command (S12).
func TestSuspendedMachineIsNotPoweredOff(t *testing.T) {
	s, d, m := endpoint(t)
	suspended := one
	suspended.Power = "Suspended"
	s.Put(suspended)
	err := d.PowerOff(t.Context(), m)
	if power := read(t, d, m).Power; err == nil || power != fencing.Suspended {
		t.Errorf("got %v and the error %v, want Suspended and a refusal", power, err)
	}
}
