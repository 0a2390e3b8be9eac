package scenario

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// neighbours are the machines of the other nodes that are reached the same way.
type neighbours struct {
	// on is how many of those that live are called on; -1 for all. lying are called off, and run.
	on, lying int
	server    bool
	alone     bool // none of the others is reached this way
	askedAt   time.Time
	// lyingSince is since when the way has called two of them off that run, so that it can be found out.
	lyingSince time.Time
}

// foundOut tells whether it can be known that the way to the machine lies: others are called off, too, so that
// witnesses are asked, and they have been.
func (w *World) foundOut() bool {
	if w.liesOfAll() {
		return true
	}
	others := w.cluster.NotReady + w.cluster.Late + w.cluster.Fenced
	return others > 0 && !w.neighbours.lyingSince.IsZero() && w.now.Sub(w.neighbours.lyingSince) > lieLasts && w.neighbours.askedAt.After(w.neighbours.lyingSince)
}

// liesOfAll tells whether every witness that there is runs, and has long been called off.
func (w *World) liesOfAll() bool {
	near, _, rest := w.living("")
	witnesses := slices.Concat(near, rest)
	called := func(o *World) bool {
		b := o.ways[0]
		return o.speaks() && len(b.says) > 0 && w.now.Sub(b.saysSince) > lieLasts && w.neighbours.askedAt.Sub(b.saysSince) > lieLasts
	}
	return w.neighbours.alone && len(witnesses) > 0 && !slices.ContainsFunc(witnesses, func(o *World) bool { return !called(o) })
}

// cmdNeighbours says what the way to the machine says of others that run.
func (w *World) cmdNeighbours(a *args) {
	n := &w.neighbours
	a.number("on", &n.on)
	a.number("lying", &n.lying)
	if n.lying < 2 {
		n.lyingSince = time.Time{}
	} else if n.lyingSince.IsZero() {
		n.lyingSince = w.now
	}
	a.truth("server", &n.server)
	a.truth("none", &n.alone)
	w.turn()
}

// neighbourhood is what the controller knows of them.
func (w *World) neighbourhood() fencing.Neighbours {
	n := w.neighbours
	all := w.all[0].cluster.Counts
	d := w.cluster.Domain
	f := fencing.Neighbours{Way: "BMCs in one network", Server: n.server, AskedAt: n.askedAt}
	if !n.alone {
		f.Off = all.NotReady + all.Late + all.Fenced
	}
	near, inDomain, rest := w.living(d.Name)
	counted := max(0, d.Nodes-inDomain-d.NotReady-d.Late) // only counted, and alive
	if d.Name == "" || counted+len(near) == 0 {
		near = append(near, rest...)
		counted = max(0, all.Nodes-len(w.all)-all.NotReady-all.Late)
	}
	if n.alone {
		counted = 0
	}
	f.Living = counted + len(near)
	for _, o := range w.all {
		if o != w && (o.ctl.stored.CalledOff() || o.node.Taint.Present) {
			f.Off++
		}
	}
	if n.askedAt.IsZero() {
		return f
	}
	f.Lying = min(n.lying, counted)
	f.On = min(n.on, counted)
	if n.on < 0 {
		f.On = counted - f.Lying
	}
	for _, o := range near {
		switch heard := o.ways[0].record; {
		case heard.Power == fencing.On:
			f.On++
		case heard.OffSince.IsZero():
		case !heard.WrongSince(o.node, o.seenLease()).IsZero():
			f.Lying++
		default:
			f.Pending++
		}
	}
	return f
}

// living gives the other nodes of the story that are well: those of a failure domain and the rest, and how
// many of the story are in that domain.
func (w *World) living(domain string) (near []*World, inDomain int, rest []*World) {
	for _, o := range w.all {
		same := o.cluster.Domain.Name == domain
		if same {
			inDomain++
		}
		switch {
		case o == w || o.down():
		case same:
			near = append(near, o)
		default:
			rest = append(rest, o)
		}
	}
	return near, inDomain, rest
}

func (w *World) askNeighbours() {
	asked := w.now
	for _, o := range w.all {
		if b := o.ways[0]; o != w && !o.down() {
			r := o.reply(b)
			r.AnsweredAt = w.now
			o.hear(b, r)
		}
	}
	w.at(w.now.Add(100*time.Millisecond), "neighbours", nil, func(w *World) {
		w.neighbours.askedAt = asked
		w.turn()
	})
}

// hear adds a reading to the record of its path, as the controller does.
func (w *World) hear(b *bmc, r fencing.Reading) {
	s := b.source(w)
	b.record = b.record.After(w.policy, s, r, w.node, w.seenLease())
	if w.node.Ready == fencing.ReadyTrue || r.Power == fencing.Off {
		b.starts = b.starts.Learn(w.node.BootID, r)
	}
	for _, other := range w.ways {
		if at := r.TroubleAt(); !at.IsZero() && s.SameBMC(other.source(w)) {
			other.record.AwayAt = at
		}
	}
}
