package config

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// defaultGroup is a group that sets nothing. The values are those of
// fencing.DefaultPolicy and of nobody else.
func defaultGroup() Group {
	p := fencing.DefaultPolicy()
	d := func(v time.Duration) metav1.Duration { return metav1.Duration{Duration: v} }
	return Group{
		Mode:    p.Mode,
		Combine: p.Combine,
		Proof: Proof{
			Readings: p.Readings, Hold: d(p.Hold), HoldAfterPowerOff: d(p.HoldAfterPowerOff), HoldDomain: d(p.HoldDomain), Freshness: d(p.Freshness),
			Interval: d(p.ReadInterval), Timeout: d(p.ReadTimeout), SuspectAfter: d(p.SuspectAfter), Watch: d(p.WatchEvery), DistrustFor: d(p.DistrustFor),
		},
		Identity: Identity{AllowUnproved: p.AllowUnproved},
		Alerts:   Alerts{HoldAfter: d(p.HoldAfter), Every: d(p.AlertEvery), BeforeDetach: d(p.AlertBeforeDetach)},
		Survey:   Survey{Every: d(p.SurveyEvery), WarnExpiry: d(p.WarnExpiry)},
		PowerOff: PowerOff{
			After: d(p.PowerOffAfter), StartWithin: d(p.StartWithin), DumpWait: d(p.DumpWait), Timeout: d(p.PowerOffTimeout), RetryAfter: d(p.PowerOffRetry), Attempts: p.PowerOffAttempts, Recover: p.Recover,
		},
		Taint:      Taint{Effect: p.TaintEffect},
		Untaint:    Untaint{StableFor: d(p.StableFor), MaxWait: d(p.MaxWait), DeleteNodeAfter: d(p.DeleteNodeAfter)},
		LeaveAlone: LeaveAlone{Cordoned: p.HoldCordoned, IgnoreClaims: p.IgnoreClaims},
		Illness:    defaultIllness(),
	}
}

func defaultBudget() Budget {
	b := fencing.DefaultPolicy().Budget
	d := b.PerDomain
	return Budget{
		MaxConcurrent: b.MaxConcurrent, MaxUnhealthy: Amount{Value: b.MaxUnhealthy, Percent: b.MaxUnhealthyPercent},
		Cooldown:  metav1.Duration{Duration: b.Cooldown},
		PerDomain: DomainBudget{Label: d.Label, MaxConcurrent: d.MaxConcurrent, MaxUnhealthy: Amount{Value: d.MaxUnhealthy, Percent: d.MaxUnhealthyPercent}},
	}
}

func defaultRecords() Records {
	return Records{Keep: 500, KeepFor: metav1.Duration{Duration: 90 * 24 * time.Hour}, Summaries: 2000}
}

// Limits gives the budget as decisions need it.
func (b Budget) Limits() fencing.Budget {
	d := b.PerDomain
	return fencing.Budget{
		MaxConcurrent: b.MaxConcurrent, MaxUnhealthy: b.MaxUnhealthy.Value, MaxUnhealthyPercent: b.MaxUnhealthy.Percent,
		Cooldown:  b.Cooldown.Duration,
		PerDomain: fencing.DomainBudget{Label: d.Label, MaxConcurrent: d.MaxConcurrent, MaxUnhealthy: d.MaxUnhealthy.Value, MaxUnhealthyPercent: d.MaxUnhealthy.Percent},
	}
}

// makePolicy gives what may be done for the group's nodes.
func makePolicy(g *Group, b Budget) fencing.Policy {
	return fencing.Policy{
		Group:             g.Name,
		Mode:              g.Mode,
		Combine:           g.Combine,
		SuspectAfter:      g.Proof.SuspectAfter.Duration,
		WatchEvery:        g.Proof.Watch.Duration,
		DistrustFor:       g.Proof.DistrustFor.Duration,
		Readings:          g.Proof.Readings,
		Hold:              g.Proof.Hold.Duration,
		HoldAfterPowerOff: g.Proof.HoldAfterPowerOff.Duration,
		HoldDomain:        g.Proof.HoldDomain.Duration,
		Freshness:         g.Proof.Freshness.Duration,
		ReadInterval:      g.Proof.Interval.Duration,
		ReadTimeout:       g.Proof.Timeout.Duration,
		AllowUnproved:     g.Identity.AllowUnproved,
		HoldAfter:         g.Alerts.HoldAfter.Duration,
		AlertEvery:        g.Alerts.Every.Duration,
		AlertBeforeDetach: g.Alerts.BeforeDetach.Duration,
		SurveyEvery:       g.Survey.Every.Duration,
		WarnExpiry:        g.Survey.WarnExpiry.Duration,
		PowerOffAfter:     g.PowerOff.After.Duration,
		StartWithin:       g.PowerOff.StartWithin.Duration,
		DumpWait:          g.PowerOff.DumpWait.Duration,
		PowerOffTimeout:   g.PowerOff.Timeout.Duration,
		PowerOffRetry:     g.PowerOff.RetryAfter.Duration,
		PowerOffAttempts:  g.PowerOff.Attempts,
		Recover:           g.PowerOff.Recover,
		TaintEffect:       g.Taint.Effect,
		Fast:              g.Taint.Fast,
		StableFor:         g.Untaint.StableFor.Duration,
		MaxWait:           g.Untaint.MaxWait.Duration,
		DeleteNodeAfter:   g.Untaint.DeleteNodeAfter.Duration,
		IgnoreClaims:      g.LeaveAlone.IgnoreClaims,
		HoldCordoned:      g.LeaveAlone.Cordoned,
		Budget:            b.Limits(),
	}
}

// policyPaths are where the fields of fencing.Policy are set, below the group's
// path; those of the budget are set once for all groups.
var policyPaths = map[string]string{
	"Mode":              "mode",
	"Combine":           "combine",
	"SuspectAfter":      "proof.suspectAfter",
	"WatchEvery":        "proof.watch",
	"DistrustFor":       "proof.distrustFor",
	"Readings":          "proof.readings",
	"Hold":              "proof.hold",
	"HoldAfterPowerOff": "proof.holdAfterPowerOff",
	"HoldDomain":        "proof.holdDomain",
	"Freshness":         "proof.freshness",
	"ReadInterval":      "proof.interval",
	"ReadTimeout":       "proof.timeout",
	"AllowUnproved":     "identity.allowUnproved",
	"HoldAfter":         "alerts.holdAfter",
	"AlertEvery":        "alerts.every",
	"AlertBeforeDetach": "alerts.beforeDetach",
	"SurveyEvery":       "survey.every",
	"WarnExpiry":        "survey.warnExpiry",
	"PowerOffAfter":     "powerOff.after",
	"StartWithin":       "powerOff.startWithin",
	"DumpWait":          "powerOff.dumpWait",
	"PowerOffTimeout":   "powerOff.timeout",
	"PowerOffRetry":     "powerOff.retryAfter",
	"PowerOffAttempts":  "powerOff.attempts",
	"Recover":           "powerOff.recover",
	"TaintEffect":       "taint.effect",
	"Fast":              "taint.fast",
	"StableFor":         "untaint.stableFor",
	"MaxWait":           "untaint.maxWait",
	"DeleteNodeAfter":   "untaint.deleteNodeAfter",
	"IgnoreClaims":      "leaveAlone.ignoreClaims",
	"HoldCordoned":      "leaveAlone.cordoned",
}

var budgetPaths = map[string]string{
	"Budget.MaxConcurrent": "budget.maxConcurrent",
	"Budget.MaxUnhealthy":  "budget.maxUnhealthy",
	"Budget.Cooldown":      "budget.cooldown",

	"Budget.PerDomain.Label":         "budget.perDomain.label",
	"Budget.PerDomain.MaxConcurrent": "budget.perDomain.maxConcurrent",
	"Budget.PerDomain.MaxUnhealthy":  "budget.perDomain.maxUnhealthy",
}
