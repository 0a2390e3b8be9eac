package fencing

import (
	"fmt"
	"slices"
)

// hear grants or refuses what persons have asked, and tells whether the evidence is
// to be judged anew. One that was granted already is only answered again: the
// answer may have been lost.
func (d *decider) hear() (granted bool) {
	for _, r := range d.o.Requests {
		if d.c.took(r.ID) {
			d.answers = append(d.answers, Answer{Request: r.ID, Granted: true, Message: consequence[r.Kind]})
			continue
		}
		if why := d.refusal(r); why != "" {
			d.answers = append(d.answers, Answer{Request: r.ID, Message: why})
			d.note(Warning, ReasonRequestRefused, fmt.Sprintf("%s: %s", r.words(), why))
			continue
		}
		d.grant(r)
		granted = true
	}
	return granted
}

// consequence is what happens once a request is granted.
var consequence = map[RequestKind]string{
	RequestConfirmOff: "the machine now counts as off; nodefence continues as soon as nothing else blocks the case",
	RequestPowerOff:   "nodefence will power off the machine as soon as nothing else blocks the case",
	RequestRelease:    "nodefence is removing the taint",
	RequestTrust:      "the provider is trusted again",
	RequestRetire:     "nodefence will delete the Node once its machine is proved off and its workloads have left",
}

// tellNext says in the answers what happens next, or what still holds the case.
func (d *decider) tellNext() {
	next := ""
	switch c := &d.c; {
	case c.State == Tainting:
		next = "the machine now counts as off; nodefence is tainting the node, and its workloads will fail over"
	case c.State == PoweringOffMachine && c.PowerOff.EndedAt.IsZero():
		next = "nodefence is powering off the machine"
	case c.Held():
		next = fmt.Sprintf("the request is accepted, but the case is still held for %s: %s", c.Hold.Reason, c.Hold.Message)
	}
	for i := range d.answers {
		a := &d.answers[i]
		judges := slices.ContainsFunc(d.o.Requests, func(r Request) bool {
			return r.ID == a.Request && (r.Kind == RequestConfirmOff || r.Kind == RequestPowerOff)
		})
		if a.Granted && judges && next != "" {
			a.Message = next
		}
	}
}

func (d *decider) grant(r Request) {
	r.LeaseRenewedAt = d.o.Lease.RenewedAt
	d.c.Requests = append(d.c.Requests, Granted{Request: r, GrantedAt: d.o.Now})
	if n := len(d.c.Requests); n > MaxRequests {
		d.c.Requests = d.c.Requests[n-MaxRequests:]
	}
	d.answers = append(d.answers, Answer{Request: r.ID, Granted: true, Message: consequence[r.Kind]})
	d.note(Warning, ReasonRequestGranted, r.words())
	if r.Kind == RequestPowerOff && !d.c.PowerOff.EndedAt.IsZero() {
		d.c.PowerOff = PowerOffRecord{} // the attempts begin anew
		if d.c.State == PoweringOffMachine {
			d.c.State = Suspected
		}
	}
}

// words say who asked for what, and why.
func (r Request) words() string {
	by := r.By
	if by == "" {
		by = "someone"
	}
	forced := ""
	if r.Force {
		forced = " (forced)"
	}
	provider := "the provider " + r.Provider
	if r.Provider == "" {
		provider = "the node's providers"
	}
	what := map[RequestKind]string{
		RequestConfirmOff: "confirms that the machine is off", RequestPowerOff: "requests a power-off",
		RequestRelease: "requests removal of the taint", RequestTrust: "trusts " + provider + " again",
		RequestRetire: "retires the node",
	}[r.Kind]
	return fmt.Sprintf("%s %s%s: %s", by, what, forced, r.Why)
}

// refuseRest answers what no case was there to hear.
func (d *decider) refuseRest() {
	if d.c.Open() {
		return
	}
	for _, r := range d.o.Requests {
		if !slices.ContainsFunc(d.answers, func(a Answer) bool { return a.Request == r.ID }) {
			d.answers = append(d.answers, Answer{Request: r.ID, Message: "the node has no open case, so there is nothing to act on"})
		}
	}
}

// endOutdated ends the words of persons that the world has overtaken. A pause is made by
// somebody who works at the machine: what was asked before it must not strike when it
// ends.
func (d *decider) endOutdated() {
	for i := range d.c.Requests {
		r := &d.c.Requests[i]
		acts := r.Kind == RequestConfirmOff || r.Kind == RequestPowerOff
		switch {
		case r.GrantedAt.After(d.o.Now), slices.Contains(d.o.Withdrawn, r.ID), acts && d.o.Node.Paused != "" && !d.c.Taint.on():
			r.Void = true
		case r.Kind == RequestConfirmOff && !r.Force:
			// All since then, not only the newest: an answer may have been taken for another machine's, until the
			// Node named none any more.
			r.Void = r.Void || slices.ContainsFunc(d.o.Sources, func(s Source) bool {
				return d.c.Witness(s.Provider).any(func(e *Evidence) bool { return s.reportsPower(*e) && e.AskedAt.After(r.GrantedAt) })
			})
		case r.Kind == RequestPowerOff && d.c.State == Suspected:
			// It has restarted since: it may not hang any more.
			r.Void = r.Void || d.c.Verdict.Kind == Rebooting && d.c.Verdict.Since.After(r.GrantedAt)
		}
	}
}
