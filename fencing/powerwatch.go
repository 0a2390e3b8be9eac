package fencing

import "time"

// The power watch (Policy.WatchEvery) reads the machine of a healthy node all the time, so
// that the proof of its Off begins when it goes off and not when its Lease is late. It
// permits nothing: what follows needs the same proof and the same last look.

// Watched is the last reading of a source that has been taken in.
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

// After is what is known of a source once the reading has been taken in.
func (w Watched) After(r *Reading) Watched {
	if r == nil || !r.AskedAt.After(w.AskedAt) {
		return w
	}
	return Watched{AskedAt: r.AskedAt, Power: r.Power, Refusals: w.refusals(r), RetryAfter: r.Failure.RetryAfter}
}

func (w Watched) refusals(r *Reading) int {
	if r.Failure.Kind == Unauthorized {
		return w.Refusals + 1
	}
	return 0
}

// wentOff finds a source that has just seen the right machine go off. One that has called
// the machine of a healthy node off for long is wrong: of that the survey tells people.
func (d *decider) wentOff() (provider string, off bool) {
	for _, s := range d.o.Sources {
		if d.p.WatchEvery == 0 || s.Reading == nil || s.Watched.Power != On || !d.o.Lease.Exists {
			continue
		}
		if e := s.evidence(*s.Reading, nil); e.countsAsOff(d.p, s) && s.disbelieved(nil) == "" {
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
	d.note(Info, ReasonWentOff, provider+" has seen the machine go off")
}

// watchPower plans the next readings of a healthy node's machine.
func (d *decider) watchPower() {
	if d.p.WatchEvery == 0 || d.o.Unaddressed != "" {
		return
	}
	for _, s := range d.o.Sources {
		if s.Unaddressed != "" || s.Watchdog {
			continue
		}
		last := s.Watched.After(s.Reading)
		if due := last.AskedAt.Add(gently(d.p.WatchEvery, last.Refusals, last.RetryAfter)); due.After(d.o.Now) {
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
		d.note(Info, ReasonOpened, "the node is silent, too: "+d.silence())
	}
}

// outlived tells whether the kubelet speaks of a machine that went off before it could fall
// silent. A BMC that restarts may call its machine off for a moment: nothing rests on that
// yet, and the provider is not distrusted for it.
func (d *decider) outlived() bool {
	l := d.o.Lease
	return d.c.Early && !l.RenewedAt.Equal(d.c.LeaseRenewedAt) && l.SeenAt.Sub(d.c.OpenedAt) > leaseLag
}
