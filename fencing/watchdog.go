package fencing

import (
	"fmt"
	"slices"
	"time"
)

// A machine's own watchdog proves something else than Off: that one boot has ended (S17). The machine may have power, and
// may start again. So its word is kept apart from what the others say of the power, and takes the place of their proof only
// where they say nothing.

// Watchdog is what a reading by a Source.Watchdog says. Its Power is always Unknown.
type Watchdog struct {
	// Uncovered says why the watchdog proves nothing, or nothing.
	Uncovered string
	// BootID is the boot in which the agent last renewed its Lease, and RenewedAt when, by the machine's clock.
	BootID    string
	RenewedAt time.Time
	// Bound is for how long that boot can outlive the agent's last permit to feed, and Silent for how long no renewal was
	// seen.
	Bound, Silent time.Duration
	// EndedBy is when the boot had ended at the latest, by the controller's clock; zero while that is not proved.
	EndedBy time.Time
}

// Said gives what the reading says of the machine in a word: its power state, or what a watchdog has in its place.
func (r Reading) Said() string {
	switch w := &r.Watchdog; {
	case w.Uncovered != "":
		return "Uncovered"
	case !w.EndedBy.IsZero():
		return "Ended"
	case w.Bound > 0:
		return "Armed"
	}
	return r.Power.String()
}

func (s Source) tellsPower() bool { return !s.Watchdog }

// withWatchdog lets a watchdog take over from providers that are silent. v is their verdict.
func (c Case) withWatchdog(p Policy, o Observation, v Verdict) Verdict {
	i := slices.IndexFunc(o.Sources, func(s Source) bool { return s.Watchdog })
	if i < 0 || o.Unaddressed != "" || v.Kind == VerdictOff || slices.ContainsFunc(o.Sources, c.mayAnswer) {
		return v
	}
	own := c.judgeWatchdog(p, o, o.Sources[i])
	own.Provider = o.Sources[i].Provider
	switch {
	case !slices.ContainsFunc(o.Sources, Source.tellsPower), own.Kind == VerdictOff:
		return own
	case v.Kind != Unverifiable, !o.Node.NotReady() && c.State != Suspected:
		return v
	case own.Reason == ReasonNotEnded:
		own.Message += "; " + v.Message
		return own
	}
	v.Message += "; " + own.Message
	return v
}

// mayAnswer tells whether a provider has its own word on the machine, or is yet to be heard. An outlet has none. A machine
// that was last seen asleep has a watchdog that stands still (S12).
func (c Case) mayAnswer(s Source) bool {
	if s.Watchdog || s.Supply || s.Unaddressed != "" {
		return false
	}
	w := c.Witness(s.Provider)
	e, asked := w.Newest()
	last, _ := w.lastWord()
	return !asked || !e.Failed() || last.Power == Suspended
}

// doubtWatchdog: no answer, no cover, or another machine's agent (S2, S3).
func doubtWatchdog(p Policy, s Source, e Evidence) (Verdict, bool) {
	switch w := e.Watchdog; {
	case w.Uncovered != "":
		return Verdict{Kind: Unverifiable, Reason: ReasonNotCovered, Message: w.Uncovered}, true
	case e.Failed() || w.Bound <= 0:
		e.Power, e.Match = Unknown, IdentityUnproved
		return doubtFailure(p, s, e)
	}
	return doubtIdentity(p, s, e)
}

// judgeWatchdog concludes from the newest reading: the driver has watched the whole bound, which takes the place of the hold.
func (c Case) judgeWatchdog(p Policy, o Observation, s Source) Verdict {
	doubt := func(r Reason, format string, args ...any) Verdict {
		return Verdict{Kind: Unverifiable, Reason: r, Message: fmt.Sprintf(format, args...)}
	}
	e, asked := c.Witness(s.Provider).Newest()
	switch {
	case o.Node.Ready == ReadyTrue && o.Node.BootID != c.boot() && c.State != Suspected:
		return Verdict{Kind: Rebooting, Reason: ReasonRestarted, Message: "the node has reported from another boot"}
	case s.Unaddressed != "":
		return doubt(ReasonUnaddressed, "%s", s.Unaddressed)
	case !asked:
		return doubt(ReasonNoReading, "the agent's Lease has not been read yet")
	}
	if v, found := doubtWatchdog(p, s, e); found {
		return v
	}
	switch w := e.Watchdog; {
	case w.BootID != o.Node.BootID || w.BootID == "":
		return doubt(ReasonNotEnded, "the agent speaks of the boot %q, and the kubelet of %q", w.BootID, o.Node.BootID)
	case w.EndedBy.IsZero() || w.Silent < w.Bound:
		return doubt(ReasonNotEnded, "the watchdog may not have fired: %s", e.Raw)
	case o.Lease.RenewedAt.Sub(w.RenewedAt) > w.Bound: // both by the machine's own clock
		return doubt(ReasonNotEnded, "the kubelet spoke %s after the agent's last renewal: the machine has started again, or its watchdog has not fired", o.Lease.RenewedAt.Sub(w.RenewedAt).Round(time.Second))
	case e.AskedAt.Sub(o.Lease.SeenAt) < w.Bound:
		return doubt(ReasonNotEnded, "the kubelet has not been silent for %s yet", w.Bound)
	case c.State != Tainted && o.Now.Sub(e.AskedAt) > p.Freshness:
		return doubt(ReasonNotEnded, "the newest reading is older than %s", p.Freshness)
	}
	return Verdict{Kind: VerdictOff, Reason: ReasonEnded,
		Message: fmt.Sprintf("its watchdog had reset the machine by %s, if it had power: %s; %s", clock(e.Watchdog.EndedBy), e.Raw, e.MatchReason)}
}

// onWatchdog tells whether the taint was set on a watchdog's word.
func (d *decider) onWatchdog() bool {
	return slices.ContainsFunc(d.o.Sources, func(s Source) bool { return s.Watchdog && s.Provider == d.c.Taint.Provider })
}

// renewsOn tells of an agent that speaks from the boot that was called ended (S11). As with a kubelet, one renewal may have
// been on its way, and a second may not.
func (d *decider) renewsOn(w *Witness) string {
	var renewals []time.Time
	for _, e := range w.Readings {
		if e.Watchdog.BootID == d.c.boot() && e.AskedAt.After(d.c.Taint.OffSince) {
			renewals = append(renewals, e.Watchdog.RenewedAt)
		}
	}
	if later := len(slices.CompactFunc(renewals, time.Time.Equal)) - 1; later < 2 {
		return ""
	}
	return fmt.Sprintf("%s said that the boot %s had ended, but its agent goes on to renew its Lease: the watchdog has not fired", w.Provider, d.c.boot())
}
