package fencing

import (
	"fmt"
	"time"
)

// Neighbours are the other nodes whose machines are reached the same way as a source's: by the same
// network of BMCs, or by the same management server.
//
// When several nodes are silent at once, one cause may have all their machines called off that run. What
// no such cause can forge is a witness: the same way calls a machine On, at the same time, that is known
// to run (S6).
type Neighbours struct {
	// Way names what they share, for people.
	Way string
	// Server: one server speaks for all of them, as a cloud's API does, or the manager of an enclosure.
	Server bool
	// Off is how many of them are silent and called off as well, or are fenced: those that one cause may
	// have called off together.
	Off int
	// Living is how many of them are well: those of the node's own failure domain, or all, where none is
	// left there.
	Living int
	// AskedAt is when the newest questions to the living ones began that have all been answered, or whose
	// time was up; zero before the first.
	AskedAt time.Time
	// On is how many of them were called on, and Lying how many off, although their kubelets have spoken
	// since. Pending were called off, too, and have not spoken yet: they may just have died.
	On, Lying, Pending int
}

// lie tells whether the way calls machines off that run: two of them, or the only one of which it said
// anything. One BMC may be wrong by itself.
func (n Neighbours) contradicted() bool { return n.Lying > 1 || n.Lying == 1 && n.On+n.Pending == 0 }

// needed reports whether the path must be verified against a healthy machine: other machines read Off too, or a shared
// server has a healthy machine to be asked about.
func (n Neighbours) needed() bool { return n.Off > 0 || n.Server && n.Living > 0 }

// unverifiable reports whether the long proof window replaces that verification, because no healthy machine exists or
// none has responded since then. It never does for a server that reports several machines as off: it could do so for ever.
func (n Neighbours) unverifiable(since time.Time) bool {
	asked := !n.AskedAt.IsZero() && !n.AskedAt.Before(since)
	return n.needed() && (n.Living == 0 || asked && n.On+n.Lying+n.Pending == 0) && (!n.Server || n.Off == 0)
}

// allSilent tells whether several nodes of a domain are silent as a whole.
func (d DomainFacts) allSilent() bool {
	return d.Name != "" && d.Nodes > 1 && d.NotReady+d.Late >= d.Nodes
}

// disbelieved says why an Off by the source proves nothing at present, or nothing.
func (s Source) whyDistrusted(w *Witness) string {
	wrong := s.WrongSince
	if w != nil {
		wrong = w.WrongSince
	}
	switch n := s.Neighbours; {
	case !wrong.IsZero():
		return fmt.Sprintf("%s reported the machine as off at %s, while its node was healthy, and has not reported it as on since, so its Off readings are not trusted", s.Provider, clock(wrong))
	case n.contradicted():
		return fmt.Sprintf("%s reports the machine as off, but the same path (%s) also reports %d running machines as off", s.Provider, n.Way, n.Lying)
	}
	return ""
}

// lacking says why a run of Off readings that began at since is not verified yet, or returns "".
func (n Neighbours) lacking(since time.Time) string {
	cause := fmt.Sprintf("%d other machines read Off too", n.Off)
	if n.Off == 0 {
		cause = "one server reports on many machines"
	}
	switch {
	case !n.needed(), n.unverifiable(since), n.On > 0 && !n.AskedAt.Before(since):
		return ""
	case n.Living == 0:
		return fmt.Sprintf("%s, and no healthy machine is left to verify their shared server (%s)", cause, n.Way)
	case n.AskedAt.Before(since):
		return fmt.Sprintf("%s, and the same path (%s) has yet to report a healthy machine as on", cause, n.Way)
	}
	return fmt.Sprintf("%s, and the same path (%s) reports none of %d healthy machines as on", cause, n.Way, n.Living)
}

// witnessEvery is how often the same neighbours are asked at first, and witnessSeldom later: a case may be
// held for days.
const (
	minNeighbourInterval = 15 * time.Second
	maxNeighbourInterval = time.Minute
)

// askNeighbours has the healthy neighbours read until the workloads have moved, because a fault that began with the silent
// nodes' machines may reach the others later.
func (d *decider) askNeighbours() {
	proving := d.c.State == Suspected || d.c.State == PoweringOffMachine || d.c.State == Tainting || d.c.State == Recovering
	if !proving && (d.c.State != Tainted || d.c.unverified() || !d.c.Moving() && !d.deletionDue()) {
		return
	}
	every := min(max(minNeighbourInterval, d.o.Now.Sub(d.c.OpenedAt)/8), maxNeighbourInterval)
	for _, s := range d.o.Sources {
		w := d.c.Witness(s.Provider)
		n := s.Neighbours
		e, ok := w.Newest()
		if !ok || !e.SaysOff() || !n.needed() && !n.contradicted() || n.Living == 0 {
			continue
		}
		due := n.AskedAt.Add(every)
		if n.Off == 0 && n.AskedAt.Before(w.Streak.CountedFrom) {
			due = n.AskedAt.Add(d.p.ReadInterval) // A single failure must not wait for the next round.
		}
		if due.After(d.o.Now) {
			d.wake(due)
			continue
		}
		d.actions = append(d.actions, Action{Kind: ActionAskNeighbours, Provider: s.Provider})
		d.wake(d.o.Now.Add(d.p.ReadInterval))
	}
}
