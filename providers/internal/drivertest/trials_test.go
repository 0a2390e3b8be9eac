package drivertest_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// These tests cover when the BMC drivers log in, and how long they wait.

// watch keeps the session open for a while, as the power watch does.
func (r *rig) watch(lasts time.Duration) {
	r.Helper()
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(20 * time.Second) {
		r.expect(fencing.On)
	}
}

// expectTrialLogins runs a periodic check, which must succeed with that many logins.
func (r *rig) expectTrialLogins(when string, want int) {
	r.Helper()
	r.expect(fencing.On)
	r.expect(fencing.On)
	before := r.logins()
	if got := r.check(); got.Reason != "" || r.logins()-before != want {
		r.Errorf("%s: got %+v after %d logins, want success after %d", when, got, r.logins()-before, want)
	}
}

func TestSuccessfulTrialLoginIsRepeatedOnlyWhenDue(t *testing.T) {
	for _, mode := range []fencing.Mode{fencing.Confirm, fencing.Fence} {
		forEachBMCDriver(t, true, func(r *rig) {
			r.policy.Mode = mode
			r.expectTrialLogins("at first", 1)
			r.watch(providers.BMCTrialEvery - time.Minute)
			r.expectTrialLogins("before it is due", 0)
			r.watch(time.Minute)
			r.expectTrialLogins("once it is due", 1)
			r.target.Credentials = providers.Credentials{Username: "admin", Password: "adminpass"}
			r.expectTrialLogins("with a new Secret", 1)
			r.driver = r.newDriver()
			r.expectTrialLogins("under a new leader", 1)
		})
	}
}

func TestIPMITrialCoversOnlyItsLevelAndEndsWithAFailedLogin(t *testing.T) {
	withBMCDriver(t, "ipmi", bmcDrivers["ipmi"], func(r *rig) {
		r.expectTrialLogins("in Confirm mode", 1)
		r.policy.Mode = fencing.Fence
		r.expectTrialLogins("after the change to Fence mode", 1)
		r.changePassword()
		if r.command(fencing.Off) == nil {
			r.Fatal("got a power-off with a wrong password")
		}
		if got := r.check(); got.Reason != fencing.ReasonRefused {
			r.Errorf("after a rejected power-off: got %+v, want CredentialsRefused", got)
		}
	})
}

func TestCheckBetweenTrialsFindsAReplacedCertificate(t *testing.T) {
	withBMCDriver(t, "redfish", bmcDrivers["redfish"], func(r *rig) {
		r.expectTrialLogins("at first", 1)
		r.expect(fencing.On)
		if err := r.redfish.SetCertificate(redfishbmc.CertSelfSigned); err != nil {
			r.Fatal(err)
		}
		r.expect(fencing.On) // The open connection still works.
		if got := r.check(); got.Reason != fencing.ReasonUntrusted {
			r.Errorf("got %+v, want Untrusted", got)
		}
	})
}

func TestUnusedBMCLibDriversShortenNoRequest(t *testing.T) {
	for _, drivers := range []string{`["gofish"]`, `["gofish", "dell"]`, `["gofish", "dell", "openbmc"]`} {
		for _, area := range []redfishbmc.Area{redfishbmc.AreaRoot, redfishbmc.AreaSystem} {
			withBMCDriver(t, drivers, bmcDriver{bmc.New, `{"drivers": ` + drivers + `}`, false}, func(r *rig) {
				r.redfish.Set(redfishbmc.Slow(r.policy.ReadTimeout * 6 / 10).At(area).Times(1))
				r.expect(fencing.On)
			})
		}
	}
}
