package labfixture

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// A Fixture's default identity, and the password of its accounts "fencer" (operator) and "watcher" (read-only).
const (
	FixtureUUID     = "4c4c4544-0035-3410-8050-c6c04f314733"
	FixtureSerial   = "5A41GS3"
	FixturePassword = `cAnArY-s3cret/&+"x` // escaped differently in URLs and JSON
)

// Fixture is a Redfish BMC with its machines, and a driver for that BMC.
type Fixture struct {
	*redfishbmc.BMC
	T        testing.TB
	Machines []*lab.Machine
	Driver   providers.Driver
	// Target is the argument of the driver's calls.
	Target providers.Machine
	// Timeout bounds each call.
	Timeout time.Duration
}

// StartFixture starts a BMC with one running machine for each identity, or with the default machine. The first machine is
// the target. All systems have the same name, as on real BMCs. The caller must set Driver.
func StartFixture(t testing.TB, ids ...fencing.Identity) Fixture {
	t.Helper()
	if len(ids) == 0 {
		ids = []fencing.Identity{{UUID: FixtureUUID, Serial: FixtureSerial}}
	}
	cfg := redfishbmc.Config{Accounts: []redfishbmc.Account{
		{Name: "fencer", Password: FixturePassword, Role: redfishbmc.Operator},
		{Name: "watcher", Password: FixturePassword, Role: redfishbmc.ReadOnly},
	}}
	var machines []*lab.Machine
	for _, id := range ids {
		m := lab.New(lab.Config{Name: "m", UUID: lab.MustUUID(id.UUID), Serial: id.Serial, Running: true, ShutdownTime: time.Hour})
		t.Cleanup(m.Close)
		machines = append(machines, m)
		cfg.Systems = append(cfg.Systems, redfishbmc.System{Machine: m})
	}
	b, err := redfishbmc.Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return Fixture{BMC: b, T: t, Machines: machines, Timeout: 20 * time.Second, Target: providers.Machine{
		Node: "node-1", Address: b.URL(),
		Expected:    fencing.Expectation{Identity: ids[0]},
		Credentials: providers.Credentials{Username: "fencer", Password: FixturePassword},
	}}
}

// Read reads the target with the checks of checkedCall. A failed reading must also be Unknown and explain itself.
func (f *Fixture) Read() fencing.Reading {
	f.T.Helper()
	r := checkedCall(f.T, f.Timeout, f.Target, f.Driver.Read)
	if r.Failed() && (r.Power != fencing.Unknown || len(r.Failure.Message) < 20) {
		f.T.Errorf("got %v with failure %v (%q), want Unknown with a descriptive message", r.Power, r.Failure.Kind, r.Failure.Message)
	}
	return r
}

// PowerOff powers the target off with the checks of checkedCall.
func (f *Fixture) PowerOff() error {
	f.T.Helper()
	return checkedCall(f.T, f.Timeout, f.Target, f.Driver.PowerOff)
}

// Commands counts the power commands that the BMC has received.
func (f *Fixture) Commands() int { return Count(f.BMC, IsCommand) }
