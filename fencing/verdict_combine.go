package fencing

import (
	"fmt"
	"slices"
	"time"
)

// sourceVerdict is the verdict on one source's readings alone.
type sourceVerdict struct {
	source  Source
	history *PathHistory
	newest  Evidence
	verdict Verdict
	// hostAnswers is set if the verdict is a conflict between the source's Off and the kubelet's port.
	hostAnswers bool
}

// saysOff reports whether the newest reading counts as Off, proved or not.
func (v sourceVerdict) saysOff() bool {
	return v.verdict.Kind == VerdictOff || v.verdict.Reason == ReasonOffNotProved
}

// alive reports whether the newest reading shows a machine with power. An outlet that is on does
// not.
func (v sourceVerdict) alive() bool { return v.verdict.Kind.alive() && !v.source.Supply }

// supplied reports whether the newest reading shows only that the machine's outlet is on.
func (v sourceVerdict) supplied() bool { return v.verdict.Kind.alive() && v.source.Supply }

// offRunSince returns the response time of the first of the trailing Off readings.
func (v sourceVerdict) offRunSince() time.Time {
	since := v.newest.AnsweredAt
	for i := len(v.history.Readings) - 1; i >= 0 && v.history.Readings[i].SaysOff(); i-- {
		since = v.history.Readings[i].AnsweredAt
	}
	return since
}

// sourceVerdicts judges each source separately. It omits a source that has not been read since the
// node came back, and one that is no longer queried and whose last reading is stale.
func (c Case) sourceVerdicts(p Policy, o Observation) []sourceVerdict {
	var vs []sourceVerdict
	for i, s := range o.Sources {
		v := sourceVerdict{source: s, history: c.History(s.Provider)}
		var ok bool
		v.newest, ok = v.history.Newest()
		switch {
		case !s.readsPower():
			continue
		case s.Unaddressed != "":
			v.verdict = Verdict{Kind: Unverifiable, Reason: ReasonUnaddressed, Message: s.Unaddressed}
		case !ok:
			v.verdict = Verdict{Kind: Unverifiable, Reason: ReasonNoReading, Message: "the machine's provider has not responded yet"}
		case c.awaitsReading(v.newest), i > 0 && !c.shouldRead(p, o, i) && o.Now.Sub(v.newest.AskedAt) > p.Freshness:
			continue
		default:
			v.verdict = v.judge(p, c, o)
			v.hostAnswers = v.verdict.Reason == ReasonWitnessesDisagree && v.history.hostRefutes(&o, s) && o.hostAnswers()
		}
		v.verdict.Provider = s.Provider
		vs = append(vs, v)
	}
	return vs
}

// doubtsOff reports whether the source reads Off with a conflict, such as a chassis that is On, and
// has no proof. This also vetoes the other sources, because they may lead to the same BMC, as IPMI
// and Redfish do.
func (v sourceVerdict) doubtsOff() bool {
	e := &v.newest
	says := e.Power == Off && (e.Hints.Conflict != "" || e.Hints.ChassisOn)
	counts := !e.Failed() || e.Hints.ChassisOn // Check accepts this doubt even from a reading that then failed.
	return says && counts && e.Match != IdentityMismatch && !proved(v)
}

// combine merges the sources' verdicts into one. A wrong machine on any path, or readings that cannot both be true, make
// the result inconclusive (S2, S3).
func combine(p Policy, c Case, vs []sourceVerdict) Verdict {
	if v, found := firstVerdict(vs, func(v sourceVerdict) bool { return v.verdict.Kind == Misidentified }); found {
		return v
	}
	if v, found := disagreement(vs); found {
		return v
	}
	// An On from before another source's first Off was true at the time, and no longer counts.
	current := slices.DeleteFunc(slices.Clone(vs), func(on sourceVerdict) bool {
		return on.alive() && slices.ContainsFunc(vs, sourceVerdict.saysOff)
	})
	how := p.Combine
	if c.State == Tainted {
		how = CombineAny
	}
	v := how.choose(current)
	if how == CombineAll && v.Kind == VerdictOff && len(current) < len(vs) {
		v = Verdict{Kind: Unverifiable, Reason: ReasonOffNotProved, Provider: v.Provider,
			Message: "the machine reads Off, not yet proved: some providers have not been queried since it went off"}
	}
	if doubt, found := firstVerdict(vs, sourceVerdict.doubtsOff); found && (v.Kind == VerdictOff || v.Reason == ReasonOffNotProved) {
		return doubt
	}
	if conflict, found := firstVerdict(vs, func(v sourceVerdict) bool { return v.hostAnswers }); found && v.Kind == Unverifiable {
		return conflict // It says more than another path's failure does.
	}
	return v
}

// choose returns the verdict that decides: the strongest for CombineAny, the first conclusive one for CombineLevels, and the
// weakest for CombineAll. If none stands out, it returns the first, with the messages of all.
func (c Combine) choose(vs []sourceVerdict) Verdict {
	type test = func(sourceVerdict) bool
	order := []test{sourceVerdict.alive, sourceVerdict.supplied, sourceVerdict.hostLost, func(v sourceVerdict) bool { return !v.saysOff() }, func(v sourceVerdict) bool { return !proved(v) }}
	switch c {
	case CombineAny:
		order = []test{proved, sourceVerdict.alive, sourceVerdict.saysOff, sourceVerdict.supplied, sourceVerdict.hostLost}
	case CombineLevels:
		order = []test{func(v sourceVerdict) bool { return v.alive() || v.saysOff() }, sourceVerdict.supplied, sourceVerdict.hostLost}
	}
	for _, is := range order {
		if v, found := firstVerdict(vs, is); found {
			return v
		}
	}
	v := vs[0].verdict
	for _, other := range vs[1:] {
		if _, answered := other.history.Newest(); answered {
			v.Message += "; " + other.verdict.Message
		}
	}
	return v
}

// disagreement finds a source that reports the machine as off, and another that has since reported it as powered. The
// second need not have proved the machine's identity, because a doubt needs no proof.
func disagreement(vs []sourceVerdict) (Verdict, bool) {
	for _, off := range vs {
		for _, on := range vs {
			switch e := on.newest; {
			case !off.saysOff() || !e.AskedAt.After(off.offRunSince()):
			case on.alive():
				return Verdict{Kind: Contradicted, Reason: ReasonProvidersDisagree, Provider: on.source.Provider,
					Message: fmt.Sprintf("%s reports the machine as Off, but %s reports %s", off.source.Provider, on.source.Provider, e.Power)}, true
			case on.source.reportsPower(e) && e.Power != Off && e.Power != Unknown && e.Match == IdentityUnproved:
				return Verdict{Kind: Unverifiable, Reason: ReasonWitnessesDisagree, Provider: on.source.Provider,
					Message: fmt.Sprintf("%s reports the machine as Off, but %s reports %s for what may be the same machine: %s", off.source.Provider, on.source.Provider, e.Power, e.MatchReason)}, true
			}
		}
	}
	return Verdict{}, false
}

// firstVerdict returns the first verdict that satisfies is.
func firstVerdict(vs []sourceVerdict, is func(sourceVerdict) bool) (Verdict, bool) {
	for _, v := range vs {
		if is(v) {
			return v.verdict, true
		}
	}
	return Verdict{}, false
}

func proved(v sourceVerdict) bool { return v.verdict.Kind == VerdictOff }

// shouldRead reports whether to query the source at index. CombineLevels queries a source only if
// those before it are inconclusive, unless it will switch the machine next or provides another kind
// of proof.
func (c Case) shouldRead(p Policy, o Observation, index int) bool {
	s := o.Sources[index]
	if s.Unaddressed != "" {
		return false
	}
	if p.Combine != CombineLevels || !s.readsPower() || c.switchedBy(p, o) == s.Provider {
		return true
	}
	if o.Cluster.Domain.allUnresponsive() && c.State == Suspected && c.readsOff() {
		return true // No healthy machine can verify the path, so every other provider must get the chance to disagree.
	}
	if e, ok := c.History(s.Provider).Newest(); ok && !e.Failed() && e.Match == IdentityMismatch {
		return true // A mismatch blocks the case (S3), and only a new reading can clear it.
	}
	if _, queried := c.History(s.Provider).Newest(); queried && s.ChassisAlwaysOn {
		return true // Only further readings can establish the BMC's uptime (S2).
	}
	if history := c.History(s.Provider); history != nil && (history.Retry.pending() || c.inConflict(s)) {
		return true
	}
	if c.nextToPowerOff(p, o, index) {
		return true
	}
	for _, before := range o.Sources[:index] {
		e, ok := c.History(before.Provider).Newest()
		disputed := e.SaysOff() && (before.whyDistrusted(c.History(before.Provider)) != "" || c.conflictElsewhere(o.Sources, before) != "")
		inconclusive := e.Failed() || e.Power == Unknown || !before.accepts(p, e.Match) || disputed
		if before.Unaddressed == "" && (!ok || !inconclusive) {
			return false
		}
	}
	return true
}
