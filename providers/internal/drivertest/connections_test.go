package drivertest_test

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/bmc"
	"github.com/nodefence/nodefence/providers/providertest/labfixture"
	"github.com/nodefence/nodefence/providers/redfish"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// These tests cover how the Redfish drivers reuse connections.

const slowHandshake = 3500 * time.Millisecond

var (
	withSessions = map[string]bmcDriver{
		"redfish": bmcDrivers["redfish"], "redfish logging out": bmcDrivers["redfish logging out"], "bmc": bmcDrivers["bmc"],
		"bmc after other vendors": {bmc.New, `{"drivers": ["openbmc", "dell", "gofish"]}`, false},
	}
	withBasicAuth = map[string]bmcDriver{
		"redfish with basicAuth": {redfish.New, `{"basicAuth": true}`, true},
		"bmc with basicAuth":     {bmc.New, `{"drivers": ["gofish"], "basicAuth": true}`, false},
	}
	// withDefaults has each driver once.
	withDefaults = map[string]bmcDriver{"redfish": bmcDrivers["redfish"], "bmc": bmcDrivers["bmc"]}
)

func forEachOf(t *testing.T, test func(*rig), sets ...map[string]bmcDriver) {
	for _, set := range sets {
		for name, kind := range set {
			withBMCDriver(t, name, kind, test)
		}
	}
}

// command powers the machine on or off, within the timeout of the rig's policy.
func (r *rig) command(power fencing.PowerState) error {
	ctx, cancel := context.WithTimeout(r.Context(), r.policy.PowerOffTimeout)
	defer cancel()
	if power == fencing.On {
		return r.driver.PowerOn(ctx, r.target)
	}
	return r.driver.PowerOff(ctx, r.target)
}

func (r *rig) switchTo(power fencing.PowerState) {
	r.Helper()
	if err := r.command(power); err != nil || labfixture.Power(r.machine) != power {
		r.Fatalf("got %v and a machine that is %v, want it %v", err, r.machine.Power(), power)
	}
}

// expectHandshakes checks that do costs the BMC the given number of handshakes.
func (r *rig) expectHandshakes(what string, want int, do func()) {
	r.Helper()
	before := r.redfish.Handshakes()
	do()
	if got := r.redfish.Handshakes() - before; got != want {
		r.Errorf("%s: got %d handshakes, want %d", what, got, want)
	}
}

func isLogin(q redfishbmc.Request) bool {
	return q.Method == http.MethodPost && strings.Contains(q.Path, "/Sessions")
}

// The first attempt of each call must work, because init and check try only once.
func TestBMCThatDropsReusedConnections(t *testing.T) {
	forEachOf(t, func(r *rig) {
		r.redfish.Set(redfishbmc.DropsReusedConnections, redfishbmc.Slow(100*time.Millisecond))
		r.policy.Mode = fencing.Fence
		r.expect(fencing.On)
		if got := r.check(); got.Reason != "" {
			r.Errorf("got %+v, want no warning", got)
		}
		r.switchTo(fencing.Off)
		r.expect(fencing.Off)
		time.Sleep(time.Minute) // A kept session ends, so the next command logs in.
		r.switchTo(fencing.On)
		time.Sleep(time.Minute)
		if commands := labfixture.Count(r.redfish, labfixture.IsCommand); commands != 2 || r.sessions() != 0 {
			r.Errorf("got %d commands and %d open sessions, want 2 and none", commands, r.sessions())
		}
	}, withSessions, withBasicAuth)
}

// A request that is repeated because nothing was done needs a new connection too.
func TestRepeatedPostGetsANewConnection(t *testing.T) {
	for _, q := range []struct {
		name  string
		quirk func() redfishbmc.Quirk
		only  map[string]bmcDriver
	}{
		{"428", func() redfishbmc.Quirk { return redfishbmc.PreconditionRequired }, withDefaults},
		{"redirect", func() redfishbmc.Quirk { return redfishbmc.PostNeedsTrailingSlash }, withDefaults},
		// The bmc driver has just logged in, so it does not replace its session.
		{"401", func() redfishbmc.Quirk { return redfishbmc.Unauthorized.At(redfishbmc.AreaAction).Times(1) }, map[string]bmcDriver{"redfish": bmcDrivers["redfish"]}},
	} {
		t.Run(q.name, func(t *testing.T) {
			forEachOf(t, func(r *rig) {
				r.redfish.Set(q.quirk())
				r.expect(fencing.On)
				r.switchTo(fencing.Off)
				if got := labfixture.Count(r.redfish, labfixture.IsCommand); got != 2 {
					r.Errorf("got %d commands, want the rejected one and its repetition", got)
				}
				for _, q := range r.redfish.Requests() {
					if q.Method == http.MethodPost && q.Reused {
						r.Errorf("got POST %s on a reused connection, want a new one", q.Path)
					}
				}
			}, q.only)
		})
	}
}

// A dropped connection does not show that the BMC has done nothing.
func TestDroppedCommandIsNotResent(t *testing.T) {
	for _, q := range []redfishbmc.Quirk{redfishbmc.ResetDoneAnswerLost, redfishbmc.CutAtOnce.At(redfishbmc.AreaAction)} {
		forEachOf(t, func(r *rig) {
			r.redfish.Set(q)
			r.expect(fencing.On)
			err := r.command(fencing.Off)
			if got := labfixture.Count(r.redfish, labfixture.IsCommand); got != 1 || err == nil && labfixture.Power(r.machine) != fencing.Off {
				r.Errorf("%s: got %d commands, the error %v and a machine that is %v; want 1, and an error unless it is off", q.Name, got, err, r.machine.Power())
			}
		}, withSessions, withBasicAuth)
	}
}

// The BMC may have counted the wrong password. After a slow handshake, the login reuses a connection.
func TestDroppedLoginIsNotResent(t *testing.T) {
	for _, handshake := range []time.Duration{0, slowHandshake} {
		forEachOf(t, func(r *rig) {
			r.redfish.Set(redfishbmc.SlowHandshake(handshake), redfishbmc.LoginAnswerLost)
			r.changePassword()
			r.policy.ReadTimeout = time.Minute
			r.expect(fencing.Unknown)
			time.Sleep(time.Minute)
			if got := labfixture.Count(r.redfish, isLogin); got != 1 {
				r.Errorf("handshakes of %s: got %d logins, want 1", handshake, got)
			}
		}, withSessions)
	}
}

func TestLoginReusesOnlyASlowConnection(t *testing.T) {
	for first, reused := range map[time.Duration]bool{0: false, 2*time.Second - time.Millisecond: false, 2 * time.Second: true} {
		for _, slow := range []redfishbmc.Quirk{redfishbmc.SlowHandshake(first), redfishbmc.Slow(first).At(redfishbmc.AreaRoot)} {
			forEachOf(t, func(r *rig) {
				r.redfish.Set(slow)
				r.expect(fencing.On)
				requests := r.redfish.Requests()
				if got := requests[slices.IndexFunc(requests, isLogin)].Reused; got != reused {
					r.Errorf("%s of %s: the login reused a connection: %t, want %t", slow.Name, first, got, reused)
				}
			}, withDefaults)
		}
	}
}

// Handshakes are expensive for a BMC. All calls here have their default timeouts.
func TestHandshakesPerCall(t *testing.T) {
	for _, c := range []struct {
		driver                 string
		handshake              time.Duration
		first, later, powerOff int
	}{
		{"redfish", 500 * time.Millisecond, 2, 0, 1},
		{"redfish", slowHandshake, 1, 0, 1},
		{"bmc", 500 * time.Millisecond, 2, 2, 3},
		{"bmc", slowHandshake, 1, 1, 2},
	} {
		withBMCDriver(t, c.driver+"/"+c.handshake.String(), bmcDrivers[c.driver], func(r *rig) {
			r.redfish.Set(redfishbmc.SlowHandshake(c.handshake), redfishbmc.Slow(200*time.Millisecond))
			r.expectHandshakes("first reading", c.first, func() { r.expect(fencing.On) })
			for range 10 {
				r.expectHandshakes("later reading", c.later, func() { r.expect(fencing.On) })
			}
			r.expectHandshakes("power-off", c.powerOff, func() { r.switchTo(fencing.Off) })
			r.expectHandshakes("reading after the power-off", c.later, func() { r.expect(fencing.Off) })
			r.driver = r.newDriver()
			r.switchTo(fencing.On)
		})
	}
}

// A BMC is often unresponsive just after a command. That must not cost it a handshake per request for the next hour.
func TestTimeoutAfterACommandKeepsKeepAlive(t *testing.T) {
	withBMCDriver(t, "redfish", bmcDrivers["redfish"], func(r *rig) {
		r.expect(fencing.On)
		r.switchTo(fencing.Off)
		r.redfish.Set(redfishbmc.HangForever)
		r.expect(fencing.Unknown)
		r.redfish.Clear()
		r.expectHandshakes("later readings", 1, func() { r.expect(fencing.Off); r.expect(fencing.Off) })
	})
}

// Such a BMC needs a handshake for each request, so it may also need longer timeouts.
func TestSlowBMCThatDropsConnectionsNeedsBasicAuth(t *testing.T) {
	for _, handshake := range []time.Duration{2 * time.Second, slowHandshake} {
		setUp := func(r *rig) {
			r.redfish.Set(redfishbmc.DropsReusedConnections, redfishbmc.SlowHandshake(handshake))
			r.policy.ReadTimeout, r.policy.PowerOffTimeout = 5*handshake, 7*handshake
		}
		forEachOf(t, func(r *rig) {
			setUp(r)
			r.expect(fencing.Unknown)
		}, withDefaults)
		forEachOf(t, func(r *rig) {
			setUp(r)
			r.expect(fencing.On)
			r.switchTo(fencing.Off)
			r.expect(fencing.Off)
		}, withBasicAuth)
	}
}

func TestKeepAliveIsAnnouncedWhileConnectionsAreReused(t *testing.T) {
	forEachOf(t, func(r *rig) {
		expectHeader := func(want string) {
			before := len(r.redfish.Requests())
			r.switchTo(fencing.Off)
			r.expect(fencing.Off)
			r.switchTo(fencing.On)
			time.Sleep(time.Minute) // A kept session ends.
			for _, q := range r.redfish.Requests()[before:] {
				if q.Connection != want {
					r.Errorf("%s %s: got the Connection header %q, want %q", q.Method, q.Path, q.Connection, want)
				}
			}
		}
		expectHeader("keep-alive")
		r.redfish.Set(redfishbmc.HangForever.At(redfishbmc.AreaCollection | redfishbmc.AreaSystem).When(r.lastRequestReused))
		r.expect(fencing.Unknown) // The driver stops reusing connections.
		time.Sleep(time.Minute)
		expectHeader("close")
	}, withDefaults, withBasicAuth)
}

func (r *rig) lastRequestReused() bool {
	requests := r.redfish.Requests()
	return requests[len(requests)-1].Reused
}
