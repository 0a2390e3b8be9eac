package fencing

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// These replace the values of DefaultPolicy in a group that reads a BMC (S1).
const (
	// BMCHold is the default of Policy.Hold. Real servers have stayed off for 37 seconds of a cold reboot.
	BMCHold = 45 * time.Second
	// BMCWatchEvery is the default of Policy.WatchEvery if the readings need no new login. It shows a restart of the BMC.
	BMCWatchEvery = 5 * time.Second
)

// DefaultPolicy returns the policy of a group that sets nothing and reads no BMC. docs/configuration.md explains
// each value.
func DefaultPolicy() Policy {
	return Policy{
		Mode:              Confirm,
		Combine:           CombineLevels,
		Readings:          3,
		Hold:              30 * time.Second,
		HoldAfterPowerOff: 10 * time.Second,
		HoldDomain:        2 * time.Minute,
		Freshness:         10 * time.Second,
		ReadInterval:      5 * time.Second,
		ReadTimeout:       8 * time.Second,
		HoldAfter:         15 * time.Second,
		AlertEvery:        5 * time.Minute,
		ClaimTimeout:      10 * time.Minute,
		AlertBeforeDetach: 2 * time.Minute,
		PowerOffAfter:     60 * time.Second,
		StartWithin:       5 * time.Minute,
		DumpWait:          10 * time.Minute,
		PowerOffTimeout:   15 * time.Second,
		PowerOffRetry:     30 * time.Second,
		PowerOffAttempts:  3,
		StableFor:         30 * time.Second,
		MaxWait:           5 * time.Minute,
		SurveyEvery:       15 * time.Minute,
		WarnExpiry:        14 * 24 * time.Hour,
		Budget:            defaultBudget(),
	}
}

// FieldError is a value of a policy that is out of bounds.
type FieldError struct {
	// Field is the Policy field's name.
	Field string
	// Problem says what is wrong and what is allowed.
	Problem string
}

// Error returns the field's name and the problem.
func (e FieldError) Error() string { return e.Field + ": " + e.Problem }

// Validate returns an error for each value that is out of bounds. The minimums protect the safety
// rules: one reading proves nothing, and too short a proof window mistakes a reboot for a failure.
func (p Policy) Validate() []FieldError {
	var errs []FieldError
	check := func(ok bool, field, format string, args ...any) {
		if !ok {
			errs = append(errs, FieldError{field, fmt.Sprintf(format, args...)})
		}
	}
	check(int(p.Mode) < len(modeNames), "Mode", "must be one of %q", modeNames)
	check(int(p.Combine) < len(combineNames), "Combine", "must be one of %q", combineNames)
	check(int(p.Recover) < len(recoverNames), "Recover", "must be one of %q", recoverNames)
	check(int(p.TaintEffect) < len(effectNames), "TaintEffect", "must be one of %q", effectNames)
	check(p.Readings >= 2 && p.Readings <= MaxReadings, "Readings", "is %d, but a proof needs at least 2 readings, and at most %d are kept", p.Readings, MaxReadings)
	check(p.PowerOffAttempts >= 1, "PowerOffAttempts", "is %d, but must be at least 1", p.PowerOffAttempts)
	for _, d := range []struct {
		field string
		value time.Duration
		least time.Duration
		most  time.Duration
	}{
		{"SuspectAfter", p.SuspectAfter, 0, time.Hour},
		{"Hold", p.Hold, time.Second, time.Hour},
		{"HoldAfterPowerOff", p.HoldAfterPowerOff, time.Second, time.Hour},
		{"HoldDomain", p.HoldDomain, 0, time.Hour},
		{"Freshness", p.Freshness, time.Second, time.Minute},
		{"ReadInterval", p.ReadInterval, 100 * time.Millisecond, time.Minute},
		{"ReadTimeout", p.ReadTimeout, 100 * time.Millisecond, time.Minute},
		{"HoldAfter", p.HoldAfter, 0, time.Hour},
		{"AlertEvery", p.AlertEvery, time.Second, 24 * time.Hour},
		{"AlertBeforeDetach", p.AlertBeforeDetach, 0, 5 * time.Minute},
		{"PowerOffAfter", p.PowerOffAfter, 0, time.Hour},
		{"StartWithin", p.StartWithin, 0, time.Hour},
		{"DumpWait", p.DumpWait, 0, 24 * time.Hour},
		{"PowerOffTimeout", p.PowerOffTimeout, 100 * time.Millisecond, 5 * time.Minute},
		{"PowerOffRetry", p.PowerOffRetry, time.Second, time.Hour},
		{"StableFor", p.StableFor, 0, time.Hour},
		{"MaxWait", p.MaxWait, time.Second, 24 * time.Hour},
		{"WarnExpiry", p.WarnExpiry, 0, 365 * 24 * time.Hour},
	} {
		check(d.value >= d.least && d.value <= d.most, d.field, "is %s, but must be between %s and %s", d.value, d.least, d.most)
	}
	check(p.WatchEvery == 0 || (p.WatchEvery >= time.Second && p.WatchEvery <= 5*time.Minute), "WatchEvery", "is %s, but must be 0s for never, or between 1s and 5m0s", p.WatchEvery)
	check(p.SurveyEvery == 0 || (p.SurveyEvery >= time.Minute && p.SurveyEvery <= 24*time.Hour), "SurveyEvery", "is %s, but must be 0s for never, or between 1m0s and 24h0m0s", p.SurveyEvery)
	check(p.DistrustFor == 0 || (p.DistrustFor >= time.Hour && p.DistrustFor <= 90*24*time.Hour), "DistrustFor", "is %s, but must be 0s for never, or between 1h0m0s and 2160h0m0s", p.DistrustFor)
	check(p.DeleteNodeAfter == 0 || (p.DeleteNodeAfter >= 5*time.Minute && p.DeleteNodeAfter <= 90*24*time.Hour), "DeleteNodeAfter", "is %s, but must be 0s for never, or between 5m0s and 2160h0m0s", p.DeleteNodeAfter)
	check(p.ClaimTimeout == 0 || (p.ClaimTimeout >= time.Minute && p.ClaimTimeout <= 24*time.Hour), "ClaimTimeout", "is %s, but must be 0s for never, or between 1m0s and 24h0m0s", p.ClaimTimeout)
	for _, name := range p.IgnoreClaims {
		_, known := claimant(name)
		check(known, "IgnoreClaims", "contains the unknown claimant %q; valid claimants are %s", name, strings.Join(claimantNames(), ", "))
	}
	for i, class := range p.StorageFence {
		check(class != "" && len(class) <= 253 && !strings.ContainsAny(class, "/% ") && !slices.Contains(p.StorageFence[:i], class),
			"StorageFence", "contains %q, but must list the names of NetworkFenceClasses, each once", class)
	}
	check(len(p.StorageFence) <= maxStorageClasses, "StorageFence", "has %d classes, but at most %d are allowed", len(p.StorageFence), maxStorageClasses)
	check(len(p.StorageFence) == 0 || p.SurveyEvery > 0, "StorageFence", "needs the periodic check, which learns the nodes' addresses, but survey.every is 0s")
	check(!p.PowerOffWhenSilent || p.SurveyEvery > 0, "PowerOffWhenSilent", "needs the periodic check, which verifies the kubelets' ports, but survey.every is 0s")
	check(p.ReadInterval < p.Freshness, "ReadInterval", "is %s, but must be less than freshness (%s); otherwise a proof is stale before it is complete", p.ReadInterval, p.Freshness)
	check(p.ReadTimeout <= p.Freshness, "ReadTimeout", "is %s, but must not be longer than freshness (%s); otherwise a slow response never counts", p.ReadTimeout, p.Freshness)
	check(p.StableFor <= p.MaxWait, "StableFor", "is %s, but must not be longer than maxWait (%s)", p.StableFor, p.MaxWait)
	p.Budget.validate(check)
	return errs
}

// TaintEffect returns the effect of the case's taint, or the policy's if no taint is intended yet.
// A change of configuration does not affect an existing taint.
func (c Case) TaintEffect(p Policy) TaintEffect {
	if c.Taint.IntendedAt.IsZero() && c.Taint.AppliedAt.IsZero() {
		return p.TaintEffect
	}
	return c.Taint.Effect
}
