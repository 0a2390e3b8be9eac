package redfish_test

import (
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// TestTrust checks that the certificate is verified before any request is sent, and that a rejection says what to
// do.
func TestTrust(t *testing.T) {
	for name, c := range map[string]struct {
		cert     rf.Certificate
		settings func(*rf.BMC) providers.TLS
		wantText string // empty if the certificate is trusted
	}{
		"CA":              {rf.CertGood, func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, ""},
		"system's roots":  {rf.CertGood, func(*rf.BMC) providers.TLS { return providers.TLS{} }, "authority"},
		"self-signed":     {rf.CertSelfSigned, func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, "pin"},
		"expired":         {rf.CertExpired, func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, "expired"},
		"other name":      {rf.CertOtherName, func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, "another name"},
		"pinned":          {rf.CertGood, func(b *rf.BMC) providers.TLS { return providers.TLS{Fingerprint: b.Fingerprint()} }, ""},
		"pinned, renewed": {rf.CertSelfSigned, func(b *rf.BMC) providers.TLS { return providers.TLS{Fingerprint: b.Fingerprint()} }, "renewed"},
		"insecure":        {rf.CertSelfSigned, func(*rf.BMC) providers.TLS { return providers.TLS{Insecure: true} }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, "")
			s.Driver = newFrom(t, providers.Settings{Name: "rack-1", TLS: c.settings(s.BMC), Now: time.Now})
			if err := s.SetCertificate(c.cert); err != nil {
				t.Fatal(err)
			}
			r := s.Read()
			if c.wantText == "" {
				wantPower(t, r, fencing.On)
				return
			}
			wantPower(t, r, fencing.Unknown)
			if r.Failure.Kind != fencing.Untrusted || !strings.Contains(r.Failure.Message, c.wantText) || len(s.Requests()) != 0 {
				t.Errorf("got failure %v, %d requests (%s); want Untrusted with %q and no request", r.Failure.Kind, len(s.Requests()), r.Failure.Message, c.wantText)
			}
		})
	}
}

// TestMisconfigured checks that invalid options and machine settings are rejected, and that no command is sent.
func TestMisconfigured(t *testing.T) {
	for options, wantText := range map[string]string{
		`{"System":"/redfish/v1/Systems/1"}`: "options.System: no such option", `{"basicauth":true}`: "options.basicauth",
		`{"basicAuth":"yes"}`: "options.basicAuth", `{"basicAuth":null}`: "options.basicAuth", `{"system":"Systems/1"}`: "options.system",
		`{"keepSession":"11m"}`: "options.keepSession", `{"keepSession":"-1s"}`: "options.keepSession", `{"keepSession":"30"}`: "options.keepSession",
		`{"keepSession":30}`: "options.keepSession", `{"maxBodyBytes":1}`: "options.maxBodyBytes", `[]`: "options", `{"basicAuth":true,"basicAuth":false}`: "duplicate key", `{} {}`: "unexpected data",
	} {
		if _, err := newWithOptions(options); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%s: got %v, want an error with %q", options, err, wantText)
		}
	}
	s := newFixture(t, "")
	for name, modify := range map[string]func(*providers.Machine){
		"no address": func(m *providers.Machine) { m.Address = "" }, "http": func(m *providers.Machine) { m.Address = "http://" + s.Addr() },
		"a path":      func(m *providers.Machine) { m.Address += "/redfish/v1" },
		"credentials": func(m *providers.Machine) { m.Address = "https://fencer:" + password + "@host" },
		"port":        func(m *providers.Machine) { m.Address = "host:0" }, "system": func(m *providers.Machine) { m.System = "/etc/passwd" },
		"root as system": func(m *providers.Machine) { m.System = "/redfish/v1/" }, "no password": func(m *providers.Machine) { m.Credentials.Password = "" },
		"pin": func(m *providers.Machine) { m.Fingerprint = "zz" },
	} {
		good := s.Target
		modify(&s.Target)
		if r := s.Read(); r.Failure.Kind != fencing.Misconfigured {
			t.Errorf("%s: got %v, failure %v (%s); want Misconfigured", name, r.Power, r.Failure.Kind, r.Failure.Message)
		}
		s.Target = good
	}
	if s.Commands() != 0 {
		t.Error("a command was sent")
	}
}
