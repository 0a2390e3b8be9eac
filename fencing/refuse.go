package fencing

import (
	"fmt"
	"strings"
	"time"
)

// refusal says why a request cannot be granted, or nothing.
func (d *decider) refusal(r Request) string {
	if r.NodeUID != "" && r.NodeUID != d.c.NodeUID {
		return "it is about another Node of the same name"
	}
	if age := d.o.Now.Sub(r.At); age > RequestLasts {
		return fmt.Sprintf("it was asked %s ago, and a person's word counts for %s: ask again", age.Round(time.Second), RequestLasts)
	}
	switch r.Kind {
	case RequestRelease:
		return d.refuseRelease(r)
	case RequestTrust:
		return d.refuseTrust(r)
	case RequestConfirmOff, RequestPowerOff, RequestRetire:
		if why := d.refuseOutdated(r); why != "" {
			return why
		}
	case RequestNothing:
	}
	switch r.Kind {
	case RequestConfirmOff:
		return d.refuseConfirmOff(r)
	case RequestPowerOff:
		return d.refusePowerOff(r)
	case RequestRetire:
		return d.refuseRetire()
	}
	return "it asks for nothing that is known"
}

// refuseOutdated: the API server itself knows that the machine runs, or has run since the
// person looked (S4). No force overrides that.
func (d *decider) refuseOutdated(r Request) string {
	l := d.o.Lease
	saw := !r.LeaseRenewedAt.IsZero()
	switch {
	case d.c.State == Distrusted:
		return "a provider of the node was wrong, and nothing is done about it until somebody trusts it again or deletes the case"
	case d.leaseFresh():
		return fmt.Sprintf("the node's kubelet renewed its Lease %s ago: the machine runs", l.Age(d.o.Now).Round(time.Second))
	case saw && !r.LeaseRenewedAt.Equal(l.RenewedAt), !saw && l.SeenAt.After(r.At):
		return "the node's kubelet has renewed its Lease since it was asked: look, and ask again"
	case d.o.Node.Ready == ReadyTrue && d.c.State != Suspected:
		return "the node is Ready"
	case d.o.Node.Paused != "" && r.Kind != RequestRetire:
		return "the node is paused, and somebody may be at its machine: " + d.o.Node.Paused
	}
	return ""
}

// lately is how long an answer that a machine has power stands against a person who says
// that it has none.
const lately = time.Minute

func (d *decider) refuseConfirmOff(r Request) string {
	_, retired := d.retired()
	switch {
	case d.c.State == Tainted && !retired, d.c.State != Suspected && d.c.State != PoweringOffMachine && d.c.State != Tainted:
		return "the node is tainted already, or about to be"
	case r.Force:
		return ""
	case d.p.Mode == Observe:
		return "the group's mode is Observe; force overrides it"
	case d.c.Verdict.speaksAgainstOff():
		return "a provider says otherwise: " + d.c.Verdict.Message + "; force overrides it, if you are certain"
	}
	for _, s := range d.o.Sources {
		if e, ok := d.c.Witness(s.Provider).lastWord(); ok && s.reportsPower(e) && d.o.Now.Sub(e.AskedAt) <= lately {
			return fmt.Sprintf("%s said %s, %s ago; force overrides it, if you are certain", s.Provider, e.said(), d.o.Now.Sub(e.AskedAt).Round(time.Second))
		}
	}
	return ""
}

// said is what the reading tells a person who says otherwise.
func (e Evidence) said() string {
	if e.Hints.Conflict != "" {
		return fmt.Sprintf("%q", e.Hints.Conflict)
	}
	return "that the machine is " + e.Power.String()
}

// lastWord is the newest reading that says anything about the power.
func (w *Witness) lastWord() (Evidence, bool) {
	if w == nil {
		return Evidence{}, false
	}
	for i := len(w.Readings) - 1; i >= 0; i-- {
		if e := w.Readings[i]; !e.Failed() && e.Power != Unknown {
			return *e, true
		}
	}
	return Evidence{}, false
}

// speaksAgainstOff tells whether somebody who can know says that the machine is not
// off. A supply that is on says nothing of the machine.
func (v Verdict) speaksAgainstOff() bool {
	return v.Kind.alive() && v.Reason != ReasonSupplied || v.Kind == Contradicted
}

func (d *decider) refusePowerOff(r Request) string {
	switch v := d.c.Verdict; {
	case d.c.State != Suspected && d.c.State != PoweringOffMachine:
		return "the node is tainted already, or about to be: nodefence does not power its machine off again"
	case d.c.State == PoweringOffMachine && d.c.PowerOff.EndedAt.IsZero():
		return "a power-off is under way"
	case d.p.Mode == Observe && !r.Force:
		return "the group's mode is Observe; force overrides it"
	case v.Kind == Rebooting && !r.Force:
		return "the machine restarts, and may come back by itself: " + v.Message + "; force overrides it"
	case v.Kind != Running && v.Kind != Rebooting:
		return "no provider says that the machine is on: " + v.Message
	}
	return ""
}

func (d *decider) refuseRetire() string {
	if d.p.Mode == Observe {
		return "the group's mode is Observe: if the machine is off for good, delete the Node yourself"
	}
	switch d.c.State {
	case Suspected, PoweringOffMachine, Tainting, Tainted:
		return ""
	}
	return "the machine is on again, or its taint is being removed"
}

func (d *decider) refuseRelease(r Request) string {
	switch {
	case !d.ourTaint():
		return "the node carries no taint of ours"
	case d.o.Node.Ready != ReadyTrue && !r.Force:
		return "the node is not Ready: its workloads would hang again; force overrides it"
	}
	return ""
}

func (d *decider) refuseTrust(r Request) string {
	if d.c.State != Distrusted {
		return "no provider of the node is distrusted"
	}
	if !d.o.Now.After(d.c.Verdict.Since) {
		return "a provider has only now been found to be wrong: look, and ask again"
	}
	if r.Provider == "" || d.c.Witness(r.Provider) != nil {
		return ""
	}
	var names []string
	for i := range d.c.Witnesses {
		names = append(names, d.c.Witnesses[i].Provider)
	}
	return fmt.Sprintf("%q is no provider of the node; they are: %s", r.Provider, strings.Join(names, ", "))
}
