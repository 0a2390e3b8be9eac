package scenario

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// neighbours describes the other machines on the same kind of management path, which serve as
// references.
type neighbours struct {
	// on is how many healthy machines are reported as on, or -1 for all. falselyOff is how many are
	// reported as off.
	on, falselyOff int
	server         bool
	alone          bool // No other machine uses the path.
	askedAt        time.Time
	// falselyOffSince is when falselyOff reached 2, which makes the fault detectable.
	falselyOffSince time.Time
}

// faultDetectable reports whether nodefence could know that the path is faulty: other nodes are
// down too, so it had reason to query the reference machines, and it did.
func (w *World) faultDetectable() bool {
	if w.allReferencesReportedOff() {
		return true
	}
	others := w.cluster.NotReady + w.cluster.Late + w.cluster.Fenced
	return others > 0 && !w.neighbours.falselyOffSince.IsZero() && w.now.Sub(w.neighbours.falselyOffSince) > falseReadingGrace && w.neighbours.askedAt.After(w.neighbours.falselyOffSince)
}

// allReferencesReportedOff reports whether every reference machine is running, but has long been
// reported as off.
func (w *World) allReferencesReportedOff() bool {
	near, _, rest := w.healthyOthers("")
	references := slices.Concat(near, rest)
	reportedOff := func(o *World) bool {
		b := o.providers[0]
		return o.heartbeating() && len(b.forcedStates) > 0 && w.now.Sub(b.forcedSince) > falseReadingGrace && w.neighbours.askedAt.Sub(b.forcedSince) > falseReadingGrace
	}
	return w.neighbours.alone && len(references) > 0 && !slices.ContainsFunc(references, func(o *World) bool { return !reportedOff(o) })
}

// cmdNeighbours sets what the path reports for healthy machines.
func (w *World) cmdNeighbours(a *args) {
	n := &w.neighbours
	a.number("on", &n.on)
	a.number("lying", &n.falselyOff)
	if n.falselyOff < 2 {
		n.falselyOffSince = time.Time{}
	} else if n.falselyOffSince.IsZero() {
		n.falselyOffSince = w.now
	}
	a.boolean("server", &n.server)
	a.boolean("none", &n.alone)
	w.reconcile()
}

// neighbourhood returns the controller's view of the neighbours.
func (w *World) neighbourhood() fencing.Neighbours {
	n := w.neighbours
	all := w.all[0].cluster.Counts
	d := w.cluster.Domain
	f := fencing.Neighbours{SharedPath: "BMCs in one network", Server: n.server, AskedAt: n.askedAt}
	if !n.alone {
		f.Off = all.NotReady + all.Late + all.Fenced
	}
	near, inDomain, rest := w.healthyOthers(d.Name)
	counted := max(0, d.Nodes-inDomain-d.NotReady-d.Late) // Healthy nodes that are counted but not simulated.
	if d.Name == "" || counted+len(near) == 0 {
		near = append(near, rest...)
		counted = max(0, all.Nodes-len(w.all)-all.NotReady-all.Late)
	}
	if n.alone {
		counted = 0
	}
	f.Healthy = counted + len(near)
	for _, o := range w.all {
		if o != w && (o.ctl.stored.ReportedOff() || o.node.Taint.Present) {
			f.Off++
		}
	}
	if n.askedAt.IsZero() {
		return f
	}
	f.FalseOff = min(n.falselyOff, counted)
	f.On = min(n.on, counted)
	if n.on < 0 {
		f.On = counted - f.FalseOff
	}
	for _, o := range near {
		switch record := o.providers[0].record; {
		case record.Power == fencing.On:
			f.On++
		case record.OffSince.IsZero():
		case record.CurrentDoubts(o.node, o.seenLease()).Contradicted():
			f.FalseOff++
		default:
			f.Pending++
		}
	}
	return f
}

// healthyOthers returns the other healthy simulated nodes, inside and outside the domain, and the
// number of simulated nodes in it.
func (w *World) healthyOthers(domain string) (near []*World, inDomain int, rest []*World) {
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

func (w *World) queryNeighbours() {
	asked := w.now
	for _, o := range w.all {
		if b := o.providers[0]; o != w && !o.down() {
			r := o.reply(b)
			r.AnsweredAt = w.now
			o.recordReading(b, r)
		}
	}
	w.at(w.now.Add(100*time.Millisecond), "neighbours", nil, func(w *World) {
		w.neighbours.askedAt = asked
		w.reconcile()
	})
}

// recordReading adds a reading to the record of its path, as the controller does.
func (w *World) recordReading(b *bmc, r fencing.Reading) {
	s := b.source(w)
	at := b.record.TroubleAfter(w.policy, s, r)
	b.record = b.record.After(w.policy, s, r, w.node, w.seenLease())
	b.restarts = b.restarts.After(w.policy, r, w.node, w.seenLease())
	for _, other := range w.providers {
		if !at.IsZero() && s.SameBMC(other.source(w)) {
			other.record.TroubleAt = at
		}
	}
}
