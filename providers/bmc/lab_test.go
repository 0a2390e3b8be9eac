package bmc_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	rf "github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const gofish = `{"drivers":["gofish"]}`

// newFixture starts a BMC, and a driver that pins the BMC's certificate.
func newFixture(t testing.TB, options string, ids ...fencing.Identity) *labfixture.Fixture {
	t.Helper()
	s := labfixture.StartFixture(t, ids...)
	s.Driver = newDriver(t, options)
	s.Target.Address, s.Target.Fingerprint = s.Addr(), s.Fingerprint()
	s.Target.Expected.UUID = "" // bmclib reports only the serial number
	return &s
}

// TestFaults checks that each fault causes an Unknown reading that explains it, whether the machine is on or off.
// The driver must recover when the fault ends.
func TestFaults(t *testing.T) {
	for _, f := range labfixture.Faults {
		t.Run(f.Name, func(t *testing.T) {
			t.Parallel()
			s := newFixture(t, gofish)
			generous := s.Timeout
			for _, truth := range []fencing.PowerState{fencing.On, fencing.Off} {
				labfixture.SetPower(s.Machines[0], truth)
				s.Set(f.Quirk)
				if f.BMC.Kind == fencing.TimedOut {
					s.Timeout = 500 * time.Millisecond
				}
				r := s.Read()
				if r.Power != fencing.Unknown || r.SaysOff() || r.Failure.Kind != f.BMC.Kind || !strings.Contains(r.Failure.Message, f.BMC.Text) {
					t.Errorf("machine %v: got %v, failure %v (%s); want Unknown, failure %v with %q", truth, r.Power, r.Failure.Kind, r.Failure.Message, f.BMC.Kind, f.BMC.Text)
				}
				s.Clear()
				s.Timeout = generous
				if r := s.Read(); r.Failed() || r.Power != truth {
					t.Errorf("after the fault: got %v, failure %v (%s); want %v", r.Power, r.Failure.Kind, r.Failure.Message, truth)
				}
			}
		})
	}
}

// TestReadingNamesTheDriver checks that unsuitable bmclib drivers are skipped, and that the reading names the
// one that succeeded.
func TestReadingNamesTheDriver(t *testing.T) {
	for drivers, want := range map[string]string{`["gofish"]`: "bmc/gofish", `["dell","gofish"]`: "bmc/gofish", `["openbmc","dell","gofish"]`: "bmc/gofish"} {
		s := newFixture(t, `{"drivers":`+drivers+`}`)
		if r := s.Read(); r.Failed() || r.Driver != want || r.Identity.Serial != labfixture.FixtureSerial {
			t.Errorf("%s: got %s, serial %q, failure %v (%s); want %s, serial %q", drivers, r.Driver, r.Identity.Serial, r.Failure.Kind, r.Failure.Message, want, labfixture.FixtureSerial)
		}
	}
	s := newFixture(t, `{"drivers":["openbmc","dell"]}`)
	if r := s.Read(); r.Power != fencing.Unknown || !strings.Contains(r.Failure.Message, "none of the configured drivers supports") {
		t.Errorf("got %v (%s), want Unknown because no driver supports the BMC", r.Power, r.Failure.Message)
	}
}

// TestNoFallbackAfterAWrongPassword checks that no further bmclib driver is tried after a rejected password, because
// each attempt brings the account closer to a lockout.
func TestNoFallbackAfterAWrongPassword(t *testing.T) {
	s := newFixture(t, `{"drivers":["dell","gofish"]}`)
	s.Target.Credentials.Password = "cAnArY-wrong"
	if r := s.Read(); r.Failure.Kind != fencing.Unauthorized {
		t.Errorf("got %v (%s), want Unauthorized", r.Failure.Kind, r.Failure.Message)
	}
	if n := labfixture.Count(s.BMC, func(r rf.Request) bool { return r.Method == http.MethodPost }); n != 1 {
		t.Errorf("got %d login attempts, want 1", n)
	}
}

// TestOnlyThePinnedDriverLogsIn checks that only the configured driver logs in. By default, bmclib tries all of
// its drivers concurrently.
func TestOnlyThePinnedDriverLogsIn(t *testing.T) {
	s := newFixture(t, gofish)
	s.Read()
	if n := labfixture.Count(s.BMC, func(r rf.Request) bool { return r.Method == http.MethodPost }); n != 1 {
		t.Errorf("got %d POSTs, want 1: %+v", n, s.Requests())
	}
	if n := labfixture.Count(s.BMC, func(r rf.Request) bool { return !strings.HasPrefix(r.Path, "/redfish/") }); n != 0 {
		t.Errorf("got %d requests outside of Redfish, want none", n)
	}
}

// TestTrust checks that the driver verifies the certificate, which bmclib does not do by default.
func TestTrust(t *testing.T) {
	for name, c := range map[string]struct {
		tls  func(*rf.BMC) providers.TLS
		cert rf.Certificate
		kind fencing.FailureKind
	}{
		"CA":                        {func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, rf.CertGood, fencing.NoFailure},
		"system's roots":            {func(*rf.BMC) providers.TLS { return providers.TLS{} }, rf.CertGood, fencing.Untrusted},
		"CA, self-signed":           {func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, rf.CertSelfSigned, fencing.Untrusted},
		"CA, other name":            {func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, rf.CertOtherName, fencing.Untrusted},
		"CA, expired":               {func(b *rf.BMC) providers.TLS { return providers.TLS{CA: b.CAPEM()} }, rf.CertExpired, fencing.Untrusted},
		"pin":                       {func(b *rf.BMC) providers.TLS { return providers.TLS{Fingerprint: b.Fingerprint()} }, rf.CertGood, fencing.NoFailure},
		"pin, certificate replaced": {func(b *rf.BMC) providers.TLS { return providers.TLS{Fingerprint: b.Fingerprint()} }, rf.CertSelfSigned, fencing.Untrusted},
		"explicitly insecure":       {func(*rf.BMC) providers.TLS { return providers.TLS{Insecure: true} }, rf.CertSelfSigned, fencing.NoFailure},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, gofish)
			d, err := bmc.New(providers.Settings{Name: "x", TLS: c.tls(s.BMC), Options: []byte(gofish), Now: time.Now})
			if err != nil {
				t.Fatal(err)
			}
			s.Driver, s.Target.Fingerprint = d, ""
			if err := s.SetCertificate(c.cert); err != nil {
				t.Fatal(err)
			}
			r := s.Read()
			if r.Failure.Kind != c.kind || (r.Power == fencing.On) != (c.kind == fencing.NoFailure) {
				t.Errorf("got %v, failure %v (%s); want failure %q", r.Power, r.Failure.Kind, r.Failure.Message, c.kind)
			}
			if c.kind != fencing.NoFailure && len(s.Requests()) != 0 {
				t.Errorf("got %d requests at an untrusted endpoint, want none", len(s.Requests()))
			}
		})
	}
}

// TestSeveralSystems checks that readings fail and no command is sent if the BMC has several systems. bmclib would
// use the serial number and power state of the first system with a matching name.
func TestSeveralSystems(t *testing.T) {
	s := newFixture(t, gofish,
		fencing.Identity{UUID: labfixture.FixtureUUID, Serial: labfixture.FixtureSerial},
		fencing.Identity{UUID: "9b2e7f04-1c3d-4a5b-8e6f-70819243a5b6", Serial: "OTHER-1"})
	labfixture.SetPower(s.Machines[1], fencing.Off)
	for system, kind := range map[string]fencing.FailureKind{"": fencing.Failed, "System": fencing.Misconfigured} {
		s.Target.System, s.Target.AllowUnproved = system, true
		if r := s.Read(); r.Power != fencing.Unknown || r.Failure.Kind != kind {
			t.Errorf("system %q: got %v, failure %v (%s); want Unknown, failure %v", system, r.Power, r.Failure.Kind, r.Failure.Message, kind)
		}
		if err := s.PowerOff(); providertest.KindOf(err) != kind {
			t.Errorf("power-off of system %q: got %v, want %v", system, err, kind)
		}
	}
	if n := s.Commands(); n != 0 {
		t.Errorf("got %d commands, want none", n)
	}
}

// TestPowerOffIsJudgedByTheState checks the result of a power-off for each response. The machine's state takes
// precedence over an error from bmclib.
func TestPowerOffIsJudgedByTheState(t *testing.T) {
	for name, c := range map[string]struct {
		quirk rf.Quirk
		kind  fencing.FailureKind
		power fencing.PowerState
	}{
		"412 with If-Match":       {rf.PreconditionFailed, fencing.NoFailure, fencing.Off},
		"executed, response lost": {rf.ResetDoneAnswerLost, fencing.NoFailure, fencing.Off},
		"accepted but ignored":    {rf.IgnoresReset, fencing.NoFailure, fencing.On},
		"refused":                 {rf.Forbidden.At(rf.AreaAction), fencing.Forbidden, fencing.On},
		"ForceOff is not offered": {rf.WithoutForceOff, fencing.Failed, fencing.On},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, gofish)
			s.Set(c.quirk)
			if err := s.PowerOff(); providertest.KindOf(err) != c.kind {
				t.Errorf("got failure %q, want %q: %v", providertest.KindOf(err), c.kind, err)
			}
			if got := labfixture.Power(s.Machines[0]); got != c.power {
				t.Errorf("the machine is %v, want %v", got, c.power)
			}
			if n := labfixture.Count(s.BMC, func(r rf.Request) bool { return r.IfMatch != "" }); n != 0 {
				t.Errorf("got %d requests with If-Match, want none unless the BMC demands it", n)
			}
			s.Clear()
			if r := s.Read(); r.Power != c.power {
				t.Errorf("got reading %v, want %v", r.Power, c.power)
			}
		})
	}
}

// TestOneRequestForEachConnection covers BMCs that never respond to a second request on a connection. Only the
// first reading may fail.
func TestOneRequestForEachConnection(t *testing.T) {
	t.Parallel()
	s := newFixture(t, gofish)
	d, err := bmc.New(providers.Settings{Name: "x", TLS: providers.TLS{Insecure: true}, Options: []byte(gofish), Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	s.Driver, s.Target.Address, s.Target.Fingerprint = d, providertest.OneRequestEach(t, s.URL()), ""
	s.Timeout = 10 * time.Second // generous, because the driver must get to its second request
	if r := s.Read(); r.Failure.Kind != fencing.TimedOut {
		t.Errorf("first reading: got %v (%s), want TimedOut", r.Failure.Kind, r.Failure.Message)
	}
	s.Timeout = time.Minute
	for range 3 {
		if r := s.Read(); r.Power != fencing.On {
			t.Errorf("later reading: got failure %v (%s), want On", r.Failure.Kind, r.Failure.Message)
		}
	}
}

// TestOptions checks that New rejects invalid settings with an explanation.
func TestOptions(t *testing.T) {
	for options, wantText := range map[string]string{
		``: "list at least one", `{}`: "list at least one", `{"drivers":[]}`: "list at least one", `{"drivers":["Gofish"]}`: "is not one of",
		`{"drivers":["gofish","gofish"]}`: "twice", `{"drivers":["ipmitool"]}`: "use the ipmi driver", `{"drivers":["IntelAMT"]}`: "hibernation",
		`{"drivers":["asrockrack"]}`: "without a power state", `{"drivers":["supermicro"]}`: "without verifying the certificate",
		`{"drivers":["gofish"],"port":0}`: "not a valid port", `{"drivers":["gofish"],"inventory":"sometimes"}`: "inventory",
		`{"drivers":["gofish"],"password":"x"}`: "password", `{"drivers":["gofish"]} {}`: "more than one", `{"drivers":"gofish"}`: "options",
	} {
		if _, err := bmc.New(providers.Settings{Options: []byte(options), Now: time.Now}); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%s: got %v, want an error with %q", options, err, wantText)
		}
	}
	if _, err := bmc.New(providers.Settings{Options: []byte(gofish), TLS: providers.TLS{CA: []byte("x")}, Now: time.Now}); err == nil {
		t.Error("New accepted a CA bundle without a certificate")
	}
	t.Setenv("DEBUG_BMCLIB", "true")
	if _, err := bmc.New(providers.Settings{Options: []byte(gofish), Now: time.Now}); err == nil || !strings.Contains(err.Error(), "DEBUG_BMCLIB") {
		t.Errorf("got %v, want an error that names DEBUG_BMCLIB, which makes bmclib print passwords", err)
	}
}

func TestMisconfiguredMachines(t *testing.T) {
	s := newFixture(t, gofish)
	for name, misconfigure := range map[string]func(*providers.Machine){
		"no address":  func(m *providers.Machine) { m.Address = "" },
		"a path":      func(m *providers.Machine) { m.Address += "/redfish/v1" },
		"http":        func(m *providers.Machine) { m.Address = "http://" + m.Address },
		"a user":      func(m *providers.Machine) { m.Address = "user@" + m.Address },
		"a password":  func(m *providers.Machine) { m.Address = "https://user:cAnArY@" + m.Address },
		"port 0":      func(m *providers.Machine) { m.Address = "127.0.0.1:0" },
		"no password": func(m *providers.Machine) { m.Credentials.Password = "" },
		"no user":     func(m *providers.Machine) { m.Credentials.Username = "" },
		"bad pin":     func(m *providers.Machine) { m.Fingerprint = "00:11" },
	} {
		good := s.Target
		misconfigure(&s.Target)
		if r := s.Read(); r.Power != fencing.Unknown || r.Failure.Kind != fencing.Misconfigured {
			t.Errorf("%s: got %v, failure %v (%s); want Unknown, failure Misconfigured", name, r.Power, r.Failure.Kind, r.Failure.Message)
		}
		if err := s.PowerOff(); providertest.KindOf(err) != fencing.Misconfigured {
			t.Errorf("%s: power-off returned %v, want Misconfigured", name, err)
		}
		s.Target = good
	}
	if n := len(s.Requests()); n != 0 {
		t.Errorf("got %d requests, want none", n)
	}
}
