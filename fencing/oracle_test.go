package fencing_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// observed is a reading, with the state of the Lease and of its source when it was recorded.
type observed struct {
	fencing.Reading
	lease  fencing.LeaseFacts
	source fencing.Source
	// setBack is true if the clock was set back after the reading.
	setBack bool
}

// history is the oracle's own record of everything that happened to a case.
type history struct {
	uid string
	// readings is keyed by provider.
	readings map[string][]observed
	// These fields describe the latest power-off. A lost result counts as a refusal.
	poweredOff, accepted bool
	intended, ended      time.Time
	// grants lists the granted requests.
	grants []grant
	// falseOff marks the providers that reported a running machine as off, and have not reported On since.
	falseOff map[string]bool
}

// reportsPower reports whether the reading shows power for a machine whose identity is proved.
func (o observed) reportsPower(source fencing.Source) bool {
	match, _ := source.Expected.Match(o.Identity)
	return o.Power != fencing.Off && o.Power != fencing.Unknown && o.Failure.Kind == fencing.NoFailure && match == fencing.IdentityProved && !source.Supply
}

// vetoed reports whether the reading has a conflict, other than from a chassis that is known to always report On.
func (o observed) vetoed(source fencing.Source) bool {
	return o.Hints.Conflict != "" && !(o.Hints.ChassisOn && source.ChassisAlwaysOn)
}

// hasSensedPower reports whether a BMC has certainly sensed its machine's power state since the BMC started. Either it has
// reported On and stayed reachable, or it has been running for 10 minutes.
func hasSensedPower(all []observed) bool {
	newest := all[len(all)-1]
	next := newest
	for i := len(all) - 1; i >= 0; i-- {
		r := all[i]
		if r.Failure.Kind != fencing.NoFailure {
			continue
		}
		restarted := next.Hints.Uptime > 0 && next.AnsweredAt.Add(-next.Hints.Uptime).After(r.AnsweredAt)
		if r.setBack || i < len(all)-1 && (next.AskedAt.Sub(r.AnsweredAt) >= 20*time.Second || restarted) {
			return false
		}
		if r.Power == fencing.On || newest.AskedAt.Sub(r.AnsweredAt.Add(-r.Hints.Uptime)) >= 10*time.Minute {
			return true
		}
		next = r
	}
	return false
}

// String returns the evidence behind the oracle's decisions, with one line for each reading.
func (h *history) String() string {
	t := func(t time.Time) string { return t.UTC().Format("15:04:05.000") }
	s := fmt.Sprintf("power-off: %v, intended %s, ended %s, accepted: %v", h.poweredOff, t(h.intended), t(h.ended), h.accepted)
	for _, w := range h.grants {
		s += fmt.Sprintf("\nrequest %+v", w)
	}
	for provider, all := range h.readings {
		for _, r := range all {
			s += fmt.Sprintf("\n%s asked %s answered %s %s %s, reset %s, Lease of %s seen %s", provider, t(r.AskedAt), t(r.AnsweredAt), r.Power,
				r.Identity.UUID, t(r.Hints.LastReset), t(r.lease.RenewedAt), t(r.lease.SeenAt))
			if r.Failure.Kind != fencing.NoFailure || r.Hints.Conflict != "" {
				s += fmt.Sprintf(", %s %s", r.Failure.Kind, r.Hints.Conflict)
			}
			if r.setBack {
				s += "; then the clock was set back"
			}
		}
	}
	return s
}

// grant is a granted request, with the time of the grant and the Lease's renewal time at that point.
type grant struct {
	fencing.Request
	at    time.Time
	lease time.Time
	// void is true if the node has since been paused, or the clock was set back. A pause has no effect once the node is
	// tainted, because Kubernetes acts on the taint by itself.
	void bool
}

// mayHavePowerSince reports whether any provider has reported power since t for a machine that may be the node's.
func (h *history) mayHavePowerSince(o fencing.Observation, t time.Time) bool {
	for _, s := range o.Sources {
		for _, r := range h.readings[s.Provider] {
			match, _ := s.Expected.Match(r.Identity)
			powered := r.Power != fencing.Off && r.Power != fencing.Unknown || r.vetoed(s)
			if powered && r.Failure.Kind == fencing.NoFailure && !s.Supply && match != fencing.IdentityMismatch && r.AskedAt.After(t) {
				return true
			}
		}
	}
	return false
}

// counts reports whether the request is of the given kind and still valid. It expires after 15 minutes, or with the
// next heartbeat.
func (g grant) counts(kind fencing.RequestKind, o fencing.Observation) bool {
	return !g.void && g.Kind == kind && o.Now.Sub(g.At) <= 15*time.Minute && g.lease.Equal(o.Lease.RenewedAt)
}

// overrides reports what the valid requests permit: exceeding the mode, bypassing the cluster's guards, and treating the
// machine as off.
func (h *history) overrides(p fencing.Policy, o fencing.Observation) (beyondMode, forced, off bool) {
	for _, w := range h.grants {
		power, confirmed := w.counts(fencing.RequestPowerOff, o), w.counts(fencing.RequestConfirmOff, o)
		beyondMode = beyondMode || power && (w.Force || p.Mode != fencing.Observe) || confirmed && w.Force
		forced = forced || (power || confirmed) && w.Force
		off = off || confirmed && (w.Force || !h.mayHavePowerSince(o, w.at))
	}
	return beyondMode, forced, off
}

// mayTaint is the oracle for a taint. It applies the text of S1 to S5 to the raw history, independently of package
// fencing's implementation and without regard for speed.
func (h *history) mayTaint(p fencing.Policy, o fencing.Observation) bool {
	n := o.Node
	beyondMode, forced, off := h.overrides(p, o)
	if forced {
		n.Claims, n.Cordoned = nil, false
	}
	blocks := func(c fencing.Claim) bool {
		yieldsToProof := c.By == "karpenter" && !off // S8: it only announces a deletion
		return !yieldsToProof && !slices.Contains(p.IgnoreClaims, c.By)
	}
	switch {
	case p.Mode == fencing.Observe && !beyondMode:
		return false
	case !n.Exists, n.UID != h.uid, n.Ready != fencing.ReadyFalse && n.Ready != fencing.ReadyUnknown:
		return false // S4: same UID, still not Ready
	case n.Paused != "", n.Taint.Present, p.HoldCordoned && n.Cordoned:
		return false
	case slices.ContainsFunc(n.Claims, blocks):
		return false // claimed by a fencer that is not ignored
	case !o.Lease.Exists, o.Lease.RenewedAt.IsZero():
		return false // S4: the absence of heartbeats cannot be verified
	}
	if off {
		return true
	}
	proofs := 0
	for _, source := range o.Sources {
		all := h.readings[source.Provider]
		if len(all) > 0 {
			newest := all[len(all)-1]
			if match, _ := source.Expected.Match(newest.Identity); match == fencing.IdentityMismatch && newest.Failure.Kind == fencing.NoFailure {
				return false // S3: a path to another machine must be fixed first
			}
		}
		// S1: is there a run of readings, up to the newest, that proves Off?
		for first := range all {
			if h.proves(p, o, source, all[first:]) && h.corroborated(p, o, source, all[first:]) && !h.contradicted(p, o, source, all[first]) {
				proofs++
				break
			}
		}
	}
	if p.Combine == fencing.CombineAll {
		return proofs == len(o.Sources)
	}
	return proofs > 0
}

// contradicted reports whether another provider has contradicted a proof since its first reading.
func (h *history) contradicted(p fencing.Policy, o fencing.Observation, by fencing.Source, first observed) bool {
	for _, other := range o.Sources {
		if other.Provider == by.Provider || other.Supply {
			continue
		}
		for _, r := range h.readings[other.Provider] {
			match, _ := other.Expected.Match(r.Identity)
			right := match == fencing.IdentityProved || match == fencing.IdentityUnproved && (p.AllowUnproved || other.AllowUnproved)
			powered := r.Failure.Kind == fencing.NoFailure && (r.Power != fencing.Off && r.Power != fencing.Unknown || r.vetoed(other))
			if powered && right && r.AskedAt.After(first.AnsweredAt) {
				return true
			}
		}
		all := h.readings[other.Provider]
		if len(all) > 0 && all[len(all)-1].Hints.ChassisOn && !hasSensedPower(all) {
			return true // the BMC may have restarted, and both providers may use it
		}
		chassisLost := other.ChassisAlwaysOn && len(all) > 0 && all[len(all)-1].Failed()
		if chassisLost && !by.Supply && !hasSensedPower(h.readings[by.Provider]) {
			return true // a failure does not rule that out
		}
	}
	return false
}

// withoutLostRequests drops the failures that S2 excuses: the path answered within 10 s of the first, and within 20 s of its
// previous answer.
func withoutLostRequests(p fencing.Policy, run []observed) []observed {
	kept := []observed{run[0]}
	var lost []observed
	for _, r := range run[1:] {
		if r.Failed() && r.Failure.Kind != fencing.Unauthorized && !r.setBack {
			lost = append(lost, r)
			continue
		}
		if len(lost) > 0 && (r.AnsweredAt.Sub(lost[0].AskedAt) > min(10*time.Second, p.Freshness) || r.AnsweredAt.Sub(kept[len(kept)-1].AskedAt) > 20*time.Second) {
			kept = append(kept, lost...)
		}
		kept, lost = append(kept, r), nil
	}
	return append(kept, lost...)
}

func (h *history) proves(p fencing.Policy, o fencing.Observation, source fencing.Source, run []observed) bool {
	run = withoutLostRequests(p, run)
	newest := run[len(run)-1]
	if len(run) < p.Readings {
		return false
	}
	if age := o.Now.Sub(newest.AskedAt); age < 0 || age > p.Freshness {
		return false
	}
	if newest.AskedAt.Sub(run[0].AnsweredAt) < h.proofWindow(p, source, run[0]) {
		return false
	}
	if run[0].lease.SeenAt.After(run[0].AnsweredAt) {
		return false // S4: that renewal may have come after the first reading
	}
	for i, r := range run {
		if r.Power != fencing.Off || r.Failure.Kind != fencing.NoFailure || r.vetoed(source) {
			return false // S2
		}
		if r.Hints.ChassisOn && !hasSensedPower(h.readings[source.Provider]) {
			return false // S2: the BMC may have restarted
		}
		match, _ := source.Expected.Match(r.Identity)
		if match == fencing.IdentityMismatch || match == fencing.IdentityUnproved && !p.AllowUnproved && !source.AllowUnproved {
			return false // S3
		}
		if !r.lease.RenewedAt.Equal(o.Lease.RenewedAt) {
			return false // S4
		}
		if h.poweredOff && (h.ended.IsZero() || !r.AskedAt.After(h.ended)) {
			return false // S5: only readings requested after the command count
		}
		if i == 0 {
			continue
		}
		before := run[i-1]
		if before.Provider != r.Provider || before.Address != r.Address || !before.Hints.LastReset.Equal(r.Hints.LastReset) {
			return false // S1: one provider and one address, with no reset in between
		}
		if before.setBack || r.AskedAt.Sub(before.AnsweredAt) > p.Freshness {
			return false // S1: the state during a gap is unknown
		}
	}
	return true
}

// corroborated applies the text of S6. It reports whether the proof rules out a common fault that makes many machines
// read Off.
func (h *history) corroborated(p fencing.Policy, o fencing.Observation, source fencing.Source, run []observed) bool {
	n, d := source.Neighbours, o.Cluster.Domain
	if h.falseOff[source.Provider] || n.FalseOff > 1 || n.FalseOff == 1 && n.On+n.Pending == 0 {
		return false // the path has reported this machine or a reference machine falsely
	}
	if h.followsOwnPowerOff(p, source, run[0]) {
		return true
	}
	long := run[len(run)-1].AskedAt.Sub(run[0].AnsweredAt) >= p.HoldDomain
	if d.Name != "" && d.Nodes > 1 && d.NotReady+d.Late >= d.Nodes && !long {
		return false // the whole domain is unresponsive
	}
	if n.Off == 0 || n.On > 0 && !n.AskedAt.Before(run[0].AnsweredAt) {
		return true
	}
	answered := !n.AskedAt.Before(run[0].AnsweredAt) && n.On+n.FalseOff+n.Pending > 0
	return long && !n.Server && (n.Healthy == 0 || !n.AskedAt.Before(run[0].AnsweredAt) && !answered)
}

// proofWindow returns the time that the readings must span. The short window applies only to the first Off after nodefence's
// own accepted power-off.
func (h *history) proofWindow(p fencing.Policy, source fencing.Source, first observed) time.Duration {
	if h.followsOwnPowerOff(p, source, first) {
		return p.HoldAfterPowerOff
	}
	return p.Hold
}

func (h *history) followsOwnPowerOff(p fencing.Policy, source fencing.Source, first observed) bool {
	if !h.poweredOff || !h.accepted || first.AnsweredAt.Sub(h.ended) > p.PowerOffRetry {
		return false
	}
	return !slices.ContainsFunc(h.readings[source.Provider], func(r observed) bool {
		off := r.Power == fencing.Off && !r.Failed() && !r.vetoed(source)
		return off && r.AskedAt.After(h.ended) && r.AskedAt.Before(first.AskedAt)
	})
}

// take adds an observation to the history.
func (h *history) take(o fencing.Observation) {
	for i := range h.grants {
		h.grants[i].void = h.grants[i].void || o.Node.Paused != "" && !o.Node.Taint.Present || h.grants[i].at.After(o.Now)
	}
	for _, t := range []*time.Time{&h.intended, &h.ended} {
		if t.After(o.Now) {
			*t = o.Now // the clock has since been set back
		}
	}
	if r := o.PowerOff; r != nil && h.poweredOff && h.ended.IsZero() && !r.StartedAt.Before(h.intended) {
		h.ended, h.accepted = r.EndedAt, r.Failure.Kind == fencing.NoFailure
	}
	if h.readings == nil {
		h.readings, h.falseOff = map[string][]observed{}, map[string]bool{}
	}
	for _, source := range o.Sources {
		// Readings from before the clock was set back cannot be compared with new ones.
		known := len(h.readings[source.Provider])
		all := slices.DeleteFunc(h.readings[source.Provider], func(r observed) bool { return r.AnsweredAt.After(o.Now) })
		if n := len(all); 0 < n && n < known {
			all[n-1].setBack = true
		}
		if !source.ContradictedSince.IsZero() && !slices.ContainsFunc(all, func(r observed) bool { return r.reportsPower(source) && r.AskedAt.After(source.ContradictedSince) }) {
			h.falseOff[source.Provider] = true
		}
		if r := source.Reading; r != nil && (len(all) == 0 || r.AskedAt.After(all[len(all)-1].AskedAt)) {
			all = append(all, observed{Reading: *r, lease: o.Lease, source: source})
			if all[len(all)-1].reportsPower(source) {
				h.falseOff[source.Provider] = false
			}
		}
		h.readings[source.Provider] = all
	}
}

// begin resets the history for a new case.
func (h *history) begin(uid string, o fencing.Observation) {
	*h = history{uid: uid}
	h.take(o)
}

// record adds a decision to the history.
func (h *history) record(d fencing.Decision, o fencing.Observation) {
	for _, a := range d.Answers {
		known := slices.ContainsFunc(h.grants, func(w grant) bool { return w.ID == a.Request })
		for _, r := range o.Requests {
			if a.Granted && !known && r.ID == a.Request {
				h.grants = append(h.grants, grant{Request: r, at: o.Now, lease: o.Lease.RenewedAt})
			}
		}
	}
	for _, a := range d.Actions {
		if a.Kind == fencing.ActionPowerOff {
			h.poweredOff, h.accepted, h.intended, h.ended = true, false, o.Now, time.Time{}
		}
	}
	if h.poweredOff && h.ended.IsZero() && !d.Case.PowerOff.EndedAt.IsZero() {
		h.ended = d.Case.PowerOff.EndedAt // the result is considered lost
	}
}
