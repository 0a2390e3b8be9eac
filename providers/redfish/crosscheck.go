package redfish

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/internal/redfishdoc"
)

const (
	// maxChassis limits the chassis that are read per system.
	maxChassis = 2
	// onCheckTimeout keeps the chassis from delaying an On, which is valid without it. After a timeout,
	// On readings skip the chassis for onCheckPause.
	onCheckTimeout = 2 * time.Second
	onCheckPause   = 5 * time.Minute
)

// The remedies for a cross-check that keeps timing out.
const (
	chassisRemedy = "raise proof.timeout and proof.freshness, or set ignoreChassis if the chassis never responds"
	uptimeRemedy  = "raise proof.timeout and proof.freshness, or restart the BMC if its Manager never responds"
)

// stage says what the next Off reading of a system cross-checks. To spare the BMC, each reads either the chassis or the
// uptime. A stage ends only with a response, so that no proof can do without a slow check.
type stage int

const (
	chassisThenUptime stage = iota
	uptimeNext
	chassisOnly
)

// checkState is what the driver remembers of a system's cross-checks.
type checkState struct {
	stage stage
	// skipUntil is when On readings query the chassis again.
	skipUntil time.Time
}

// updateChecks applies change to the state of a system, and returns the result.
func (d *driver) updateChecks(c *conn, s *system, change func(*checkState)) checkState {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.checks[c.base] == nil {
		d.checks[c.base] = map[string]*checkState{}
	}
	state := cmp.Or(d.checks[c.base][s.Path], &checkState{})
	d.checks[c.base][s.Path] = state
	change(state)
	return *state
}

// startOver is the change for a system that is not known to be off.
func startOver(state *checkState) { state.stage = chassisThenUptime }

// suspectRestart makes the driver read the BMC's uptime again.
func (d *driver) suspectRestart(base string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, state := range d.checks[base] {
		if state.stage == chassisOnly {
			startOver(state)
		}
	}
}

// crossCheck adds the chassis power state or the BMC's uptime to r. A BMC that has just restarted may
// report a running machine as off (openbmc/openbmc#1164), and is slowest then. An Off whose check gets no
// response therefore fails (S2).
func (d *driver) crossCheck(ctx context.Context, c *conn, s *system, r *fencing.Reading) error {
	if s.Power == fencing.Off {
		return d.crossCheckOff(ctx, c, s, r)
	}
	if state := d.updateChecks(c, s, startOver); s.Power == fencing.On && !c.now().Before(state.skipUntil) {
		ctx, cancel := context.WithTimeout(ctx, onCheckTimeout)
		defer cancel()
		if d.compareChassis(ctx, c, s, r) != nil {
			d.updateChecks(c, s, func(state *checkState) { state.skipUntil = c.now().Add(onCheckPause) })
		}
	}
	return nil
}

func (d *driver) crossCheckOff(ctx context.Context, c *conn, s *system, r *fencing.Reading) (err error) {
	current := d.updateChecks(c, s, func(*checkState) {}).stage
	if current == uptimeNext && len(s.Managers) == 1 {
		r.Hints.Awake, err = c.uptime(ctx, *s)
	} else {
		err = d.compareChassis(ctx, c, s, r)
	}
	if r.Hints.Conflict != "" {
		// Some chassis always report On, and the uptime is then the only safeguard. A timeout leaves the conflict in
		// place, because a failed reading could be excused.
		d.updateChecks(c, s, startOver)
		if err == nil {
			r.Hints.Awake, err = c.uptime(ctx, *s)
		}
		r.Hints.ChassisOn = err == nil && s.conflictsOnlyWithOn()
		if err != nil {
			r.Hints.Conflict = providers.CleanRaw(r.Hints.Conflict + "; " + c.redact(err.Error()))
		}
		return nil
	}
	d.updateChecks(c, s, func(state *checkState) {
		if err == nil && state.stage == current { // an overlapping reading may have changed the stage
			state.stage = min(current+1, chassisOnly)
		}
	})
	return err
}

// conflictsOnlyWithOn reports whether every chassis that contradicts s reports On.
func (s *system) conflictsOnlyWithOn() bool {
	return !slices.ContainsFunc(s.chassis, func(c redfishdoc.Chassis) bool { return c.Conflict(s.System) != "" && c.Power != fencing.On })
}

// compareChassis fills in s.chassis, and adds their states and the first conflict to r. It returns an error if a
// chassis does not respond. It skips one that is absent, forbidden or invalid, because many accounts and devices show none.
func (d *driver) compareChassis(ctx context.Context, c *conn, s *system, r *fencing.Reading) (lost error) {
	if d.opts.IgnoreChassis {
		return nil
	}
	raw := s.Raw
	for _, path := range s.Chassis[:min(len(s.Chassis), maxChassis)] {
		a, err := c.get(ctx, path)
		if err != nil {
			raw += fmt.Sprintf(" %s not read: %s", path, providers.KindOf(err))
			lost = cmp.Or(lost, unanswered(a, err, "the chassis", chassisRemedy))
			continue
		}
		chassis, err := redfishdoc.ParseChassis(path, a.Body)
		if err != nil {
			raw += fmt.Sprintf(" %s not understood", path)
			continue
		}
		s.chassis = append(s.chassis, chassis)
		raw += fmt.Sprintf(" %s PowerState=%q", path, chassis.PowerText)
		r.Hints.Conflict = cmp.Or(r.Hints.Conflict, providers.CleanRaw(c.redact(chassis.Conflict(s.System))))
	}
	r.Raw = providers.CleanRaw(c.redact(raw))
	return lost
}

// uptime returns how long the system's BMC has been running, or 0 if it does not report that. It returns an error if the
// BMC does not respond, or is not ready.
func (c *conn) uptime(ctx context.Context, s system) (time.Duration, error) {
	if len(s.Managers) != 1 {
		return 0, nil
	}
	a, err := c.get(ctx, s.Managers[0])
	if providers.KindOf(err) == fencing.Busy {
		return 0, err // the BMC may still be starting
	}
	if err != nil {
		return 0, unanswered(a, err, "the BMC's uptime", uptimeRemedy)
	}
	uptime, _ := redfishdoc.ParseUptime(s.Managers[0], a.Body)
	return uptime, nil
}

// unanswered returns the problem for a cross-check that got no response, or nil for any other error.
func unanswered(a providers.Answer, err error, what, remedy string) error {
	p := providers.ProblemOf(err)
	switch {
	case a.Status == http.StatusGatewayTimeout, a.Status == http.StatusRequestTimeout, a.Status == 0 && p.Kind == fencing.Failed:
		p.Kind = fencing.TimedOut // the BMC's web server gave up first
	case p.Kind != fencing.TimedOut && p.Kind != fencing.Unreachable:
		return nil
	}
	p.Text = fmt.Sprintf("an Off does not count without a check of %s: %s; if this persists, %s", what, p.Text, remedy)
	return p
}

// alwaysOnVendors have chassis that report On while their system is off: Cisco's UCS C-series, and
// the emulator of OpenStack's sushy-tools.
var alwaysOnVendors = []string{"Cisco Systems", "Cisco Systems Inc", "Cisco Systems Inc.", "Sushy Emulator"}

// OpenBMC did the same until 2019 (openbmc/bmcweb#27). It reports the hardware vendor's name, so it
// is recognized by its Manager's path and the Chassis schema that it used until the end of that year.
const openBMCManager, earlyChassisType = "/redfish/v1/Managers/bmc", "#Chassis.v1_4_0.Chassis"

// chassisWarning returns advice if the chassis of a running machine may always report On, or else "".
// It goes by the vendor, because the fault shows only once the machine is off.
func (d *driver) chassisWarning(s system) string {
	if d.ignoreChassisSet || s.Power != fencing.On {
		return ""
	}
	for _, c := range s.chassis {
		vendor := s.Manufacturer
		if slices.Contains(c.Managers, openBMCManager) && c.Type == earlyChassisType {
			vendor = "OpenBMC before 2020"
		} else if !slices.Contains(alwaysOnVendors, vendor) {
			continue
		}
		if c.Power == fencing.On && c.ContainsOnly(s.System) {
			return fmt.Sprintf("the chassis of %s may always report On, which blocks every proof. Power off one machine per model: "+
				"set ignoreChassis to true on the provider if its chassis still reports On, with options: {ignoreChassis: true}, and otherwise to false", vendor)
		}
	}
	return ""
}
