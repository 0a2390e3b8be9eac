package fencing_test

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/nodefence/nodefence/fencing"
)

// mayPowerOn is the oracle for a power-on. It applies the rules of docs/safety.md to the raw history.
func (h *history) mayPowerOn(p fencing.Policy, o fencing.Observation, name string) bool {
	n := o.Node
	switch {
	case p.Mode != fencing.Fence, p.Recover != fencing.PowerOnAgain:
		return false
	case !n.Exists, n.UID != h.uid, n.Ready != fencing.ReadyFalse && n.Ready != fencing.ReadyUnknown:
		return false
	case n.Paused != "", p.HoldCordoned && n.Cordoned, !n.Taint.Present, n.Taint.Case != name:
		return false
	case slices.ContainsFunc(n.Claims, func(c fencing.Claim) bool { return !slices.Contains(p.IgnoreClaims, c.By) }):
		return false
	case !o.Workloads.Known, len(o.Workloads.Leaving)+len(o.Workloads.Attachments) > 0:
		return false // workloads may remain
	case !h.poweredOff, !h.accepted, h.ended.IsZero():
		return false // nodefence did not power it off
	}
	// A provider must have reported Off in time, and none may have reported power since.
	return slices.ContainsFunc(o.Sources, func(s fencing.Source) bool {
		all := h.readings[s.Provider]
		first := slices.IndexFunc(all, func(r observed) bool {
			return r.Power == fencing.Off && !r.Failed() && !r.vetoed(r.source) && r.AskedAt.After(h.ended)
		})
		inTime := first >= 0 && all[first].AnsweredAt.Sub(h.ended) <= 3*time.Minute
		return inTime && !h.aliveSince(p, o, all[first].AnsweredAt) && !h.aliveSince(p, o, h.ended.Add(p.PowerOffRetry))
	})
}

func (h *history) aliveSince(p fencing.Policy, o fencing.Observation, since time.Time) bool {
	for _, s := range o.Sources {
		for _, r := range h.readings[s.Provider] {
			match, _ := s.Expected.Match(r.Identity)
			right := match == fencing.IdentityProved || match == fencing.IdentityUnproved && (p.AllowUnproved || s.AllowUnproved)
			dead := r.Failure.Kind != fencing.NoFailure || r.Power == fencing.Off || r.Power == fencing.Unknown
			if !dead && right && !s.Supply && r.AskedAt.After(since) {
				return true
			}
		}
	}
	return false
}

// checkPowerOn calls Check as if a power-on were intended, and compares the result with the oracle.
func (s *stream) checkPowerOn(c fencing.Case, o fencing.Observation) {
	if c.State != fencing.Tainted {
		return
	}
	c.PowerOn = fencing.PowerOnRecord{Provider: c.PowerOff.Provider, Attempts: 1, IntendedAt: o.Now}
	if got := fencing.Check(s.p, c, o, fencing.ActionPowerOn); len(got) == 0 && !s.h.mayPowerOn(s.p, o, c.Name) {
		s.t.Fatalf("(iii) Check passes a power-on that the oracle refuses; from %s", &s.h)
	}
}

// checkStart compares an intended power-on with the oracle.
func (s *stream) checkStart(d fencing.Decision) {
	s.powerOns++
	if !s.h.mayPowerOn(s.p, s.o, d.Case.Name) || d.Case.PowerOn.Attempts > s.p.PowerOffAttempts {
		s.t.Fatalf("(iv) the oracle refuses power-on %d of node %+v; from %s", d.Case.PowerOn.Attempts, s.o.Node, &s.h)
	}
}

// checkDump checks that a machine that reports a crash dump is powered off only on request, or after the dump wait.
func (s *stream) checkDump(d fencing.Decision, asked bool) {
	observed, notReadyFor := s.o.Node.DumpSeenAt, s.o.Now.Sub(d.Case.NotReadySince)
	dumps := !observed.IsZero() && s.o.Now.Sub(observed) < 30*time.Second+s.p.PowerOffAfter
	returned := s.o.Lease.SeenAt.Sub(observed) > 30*time.Second
	if dumps && !returned && !asked && notReadyFor < s.p.PowerOffAfter+s.p.DumpWait {
		s.t.Fatalf("(iv) power-off during a crash dump that was last reported at %s", observed)
	}
}

// TestRandomPowerOns runs random event sequences in which a hung machine is powered off and the policy calls for
// powering it on again.
func TestRandomPowerOns(t *testing.T) {
	powerOns := 0
	rapid.Check(t, func(t *rapid.T) {
		s := newStream(t)
		s.noise, s.power = rapid.SampledFrom([]int{0, 2, 5, 10}).Draw(t, "less noise"), fencing.On
		s.p.Mode, s.p.Recover, s.p.PowerOffAfter = fencing.Fence, fencing.PowerOnAgain, 0
		for range rapid.IntRange(30, 60).Draw(t, "steps") {
			s.step()
		}
		powerOns += s.powerOns
	})
	t.Logf("%d power-ons", powerOns)
	if powerOns == 0 {
		t.Error("no machine was ever started again")
	}
}
