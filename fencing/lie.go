package fencing

import (
	"fmt"
	"slices"
	"time"
)

// What a lie is, is said here alone. A provider lies when what it says of the machine cannot be true
// together with what is known of it (S11): nothing that only comes late is one.

// contradiction says what cannot be true together, or nothing.
func (d *decider) contradiction() string {
	if d.c.Early {
		return "" // the machine has just gone off, and its last words may be on their way
	}
	for i := range d.c.Witnesses {
		if why := d.c.Witnesses[i].outspoken(d.o.Lease); why != "" {
			return why
		}
	}
	if d.c.State != Tainted && d.c.State != Recovering && d.c.State != Untainting {
		return "" // nothing rests on its word yet
	}
	n := d.o.Node
	v := d.c.Verdict
	if n.Ready == ReadyTrue && n.BootID != "" && n.BootID == d.c.boot() {
		return fmt.Sprintf("the node is Ready again with the boot ID that it had before (%s): its machine was never off", n.BootID)
	}
	for i := range d.c.Witnesses {
		if why := d.ranOn(&d.c.Witnesses[i]); why != "" {
			return why
		}
	}
	switch {
	case v.Reason == ReasonWordRefuted && d.o.Now.Sub(v.Since) >= LateAfter:
		return v.Message
	case v.Reason == ReasonProvidersDisagree && d.ourTaint() && d.c.saidOffAt(v.Since.Add(d.p.Hold)):
		return v.Message + ", and that has not ended: one of them is wrong"
	}
	return ""
}

// noteRenewal keeps the first renewal that is seen while the provider calls the machine off. One that was on
// its way before the first Off is none after it; before the taint the last look has seen the newest.
func (w *Witness) noteRenewal(c Case, l LeaseFacts) {
	late := c.Taint.on() || l.SeenAt.Sub(w.Streak.First) > leaseLag
	if w.Streak.Count > 0 && w.LateRenewal.IsZero() && !l.RenewedAt.Equal(w.Streak.LeaseRenewedAt) && late && !c.Early {
		w.LateRenewal = l.RenewedAt
	}
}

// outspoken tells of a kubelet that speaks while the provider calls its machine off. One renewal may have
// been on its way when the machine died, and be carried out up to ArrivesWithin later. A second one may not:
// what a kubelet sends again has the same resource version, and only one of them is taken.
func (w *Witness) outspoken(l LeaseFacts) string {
	e, _ := w.Newest()
	if w.Streak.Count == 0 || w.LateRenewal.IsZero() || l.RenewedAt.Equal(w.LateRenewal) || l.SeenAt.After(e.AskedAt) {
		return ""
	}
	return fmt.Sprintf("%s says that the machine is off, but its kubelet goes on to renew the Lease, seen at %s", w.Provider, clock(l.SeenAt))
}

// saidOffAt tells whether somebody has called the machine off since then.
func (c *Case) saidOffAt(t time.Time) bool {
	return slices.ContainsFunc(c.Witnesses, func(w Witness) bool { return w.Streak.Count > 0 && !w.Streak.Last.Before(t) })
}

// resetLag is how long a BMC may take to tell of a restart: it says On first.
const resetLag = time.Minute

// ranOn tells whether a witness's readings say that the machine ran through the
// Off that the taint was set for. A last reset that differs from the one before
// the taint is a restart, whatever the provider's clock says of it; one that lies before our Off readings,
// and does not change, means that the machine ran on.
func (d *decider) ranOn(w *Witness) string {
	if d.onWatchdog() {
		return d.renewsOn(w) // nobody has said that the machine was off, and a BMC need not notice such a reset
	}
	e, ok := w.Newest()
	reset := e.Hints.LastReset
	if r, vouched := d.c.vouchedOff(d.o); vouched && r.Force {
		return "" // a person has overruled the providers
	}
	if !ok || e.Power != On || e.Match != IdentityProved || !e.AskedAt.After(d.c.Taint.AppliedAt) ||
		reset.Before(plausible) || !reset.Before(d.c.Taint.OffSince) || e.AskedAt.Sub(w.onSince()) < resetLag {
		return ""
	}
	same := w.Provider == d.c.Taint.Provider && reset.Equal(d.c.Taint.LastReset)
	for _, before := range w.Readings {
		// Of another provider only what it said then can be compared with now.
		same = same || w.Provider != d.c.Taint.Provider && before.AskedAt.Before(d.c.Taint.OffSince) && before.Hints.LastReset.Equal(reset)
	}
	// Where nobody can compare, a reset long before is believed: to take the taint off costs
	// less. A BMC's clock may be wrong by its time zone.
	same = same || d.c.Taint.Provider == "" && reset.Before(d.c.Taint.OffSince.Add(-24*time.Hour)) && !slices.ContainsFunc(w.Readings, func(b *Evidence) bool {
		return b.AskedAt.Before(d.c.Taint.OffSince) && !b.Hints.LastReset.IsZero()
	})
	if !same {
		return ""
	}
	return fmt.Sprintf("%s says that the machine is on and was last reset at %s, before it read Off", e.Driver, reset.UTC().Format(time.RFC3339))
}

// plausible is the earliest last reset that is believed to be one: BMCs without a
// clock give 1970 or their firmware's year, and never change it.
var plausible = time.Date(2015, 1, 1, 0, 0, 0, 0, time.UTC)

// onSince is when the first of the readings was asked for that have said On ever since.
func (w *Witness) onSince() (since time.Time) {
	for i := len(w.Readings) - 1; i >= 0 && w.Readings[i].Power == On; i-- {
		since = w.Readings[i].AskedAt
	}
	return since
}

// distrust ends all belief in the provider for this node (S11).
func (d *decider) distrust(why string) {
	d.c.State = Distrusted
	d.c.endStreaks()
	d.c.Verdict = Verdict{Kind: Contradicted, Reason: ReasonContradiction, Message: why, Since: d.o.Now}
	d.note(Critical, ReasonContradiction, why)
	d.hold(ReasonContradiction, why)
}
