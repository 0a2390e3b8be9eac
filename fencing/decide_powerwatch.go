package fencing

import "time"

// The power watch (Policy.WatchEvery) reads the machine of a healthy node all the time, so
// that the proof of its Off begins when it goes off and not when its Lease is late. It
// permits nothing: what follows needs the same proof and the same last look.

// Watched is the part of a PathRecord that paces the power watch.
type Watched struct {
	// AskedAt is when the machine was asked; zero for never.
	AskedAt time.Time
	// Power is what it said; Unknown when it failed.
	Power PowerState
	// Refusals counts consecutive readings whose credentials were refused.
	Refusals int
	// RetryAfter is how long the provider asked to be left alone.
	RetryAfter time.Duration
}

// after returns the newest reading's facts once r is known.
func (w Watched) after(r *Reading) Watched {
	if r == nil || !r.AskedAt.After(w.AskedAt) {
		return w
	}
	return Watched{AskedAt: r.AskedAt, Power: r.Power, Refusals: r.refusals(w.Refusals), RetryAfter: r.Failure.RetryAfter}
}

// wentOff finds a credible source that has just reported the right machine as off.
func (d *decider) wentOff() (provider string, off bool) {
	for _, s := range d.o.Sources {
		if d.p.WatchEvery == 0 || s.Reading == nil || !d.o.Lease.Exists {
			continue
		}
		if e := s.evidence(*s.Reading, nil); e.countsAsOff(d.p, s) && s.whyDistrusted(nil) == "" {
			return s.Provider, true
		}
	}
	return "", false
}

// openEarly opens a case for a machine that went off while its node was heard of.
func (d *decider) openEarly(provider string) {
	d.open(CaseName(d.o.Node, d.o.Lease), d.o.Node.BootID)
	d.c.State = Suspected
	d.c.Early = true
	d.note(Info, ReasonWentOff, provider+" reports that the machine went off")
}

// watchPower plans the next readings of a healthy node's machine.
func (d *decider) watchPower() {
	if d.p.WatchEvery == 0 || d.o.Unaddressed != "" {
		return
	}
	for _, s := range d.o.Sources {
		if s.Unaddressed != "" || !s.readsPower() {
			continue
		}
		last := s.Watched.after(s.Reading)
		if due := last.AskedAt.Add(backOff(d.p.WatchEvery, last.Refusals, last.RetryAfter)); due.After(d.o.Now) {
			d.wake(due)
			continue
		}
		d.actions = append(d.actions, Action{Kind: ActionRead, Provider: s.Provider})
		d.wake(d.o.Now.Add(d.p.ReadTimeout + d.p.WatchEvery))
	}
}

// endEarly notes that the node has fallen silent, too: from then on a case that was opened
// by the power watch is like any other.
func (d *decider) endEarly() {
	silent := d.o.Node.Ready == ReadyUnknown || !d.o.Lease.Exists || d.o.Lease.Late(d.o.Now, d.p.SuspectAfter)
	if !d.c.Early || !silent && d.c.State == Suspected {
		return
	}
	d.c.Early = false
	if silent {
		d.note(Info, ReasonOpened, "the node is now unresponsive too: "+d.silence())
	}
}

// outlived reports whether the machine of an early case is alive after all. A restarting BMC may report Off for a moment.
// Nothing rests on that yet, so the case closes; the path stays contradicted until it reports On.
func (d *decider) outlived() bool {
	return d.c.Early && alive(d.o.Node, d.o.Lease, d.c.BootID, d.c.OpenedAt, d.o.Now)
}
