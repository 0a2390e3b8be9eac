package protocol

import (
	"fmt"
	"time"
)

// Sight is an agent's Lease as the API server's store had it at some moment between AskedAt and AnsweredAt. All times
// of a proof are those of one monotonic clock.
type Sight struct {
	AskedAt, AnsweredAt  time.Time
	UID, ResourceVersion string
	Statement            Statement
}

// Proof is the prover's half of the rule. A boot has ended when there is a span as long as the Bound in which its agent
// got no Permit: its Lease did not change, and ToProve of its peers excused it for nothing. The zero value has seen nothing.
type Proof struct {
	last   Sight
	silent span
	peers  map[string]*testimony
	ended  time.Time
}

// span is a time in which something is known not to have happened.
type span struct{ from, to time.Time }

func (s span) covers(from time.Time, length time.Duration) bool {
	return !s.from.After(from) && s.to.Sub(from) >= length
}

// testimony is in which span a peer has not excused the node.
type testimony struct {
	span
	entry entry
	// waiting are sights after which the peer has yet to renew, oldest first.
	waiting []moment
}

// entry is what a peer's Ledger has of one node.
type entry struct {
	uid, run    string
	page, count uint64
}

type moment struct {
	at       time.Time
	sequence uint64
}

// Renewals is how many statements after a sight it takes for one that was written after it. The first may have been on
// its way for any time; the second replaces the first, so its agent knew that to be stored.
const Renewals = 2

// See takes in the node's own Lease, whose statement must not be Uncovered. One that has changed restarts the proof.
func (p *Proof) See(s *Sight) {
	if !p.Watches(s) {
		*p = Proof{silent: span{from: s.AnsweredAt}, peers: map[string]*testimony{}}
	}
	p.last = *s
	p.silent.to = s.AskedAt
	p.conclude()
}

// Watches reports whether the proof has already seen this version of the node's Lease.
func (p *Proof) Watches(s *Sight) bool {
	return s.UID == p.last.UID && s.ResourceVersion == p.last.ResourceVersion
}

// Wanted returns the peers whose Leases are worth reading now: until a span has begun, and from its end on.
func (p *Proof) Wanted() (peers []Peer) {
	for _, peer := range p.last.Statement.Peers {
		t := p.peers[peer.Node]
		if p.ended.IsZero() && (t == nil || t.to.IsZero() || p.silent.to.Sub(t.from) >= p.last.Statement.Bound()) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// Hear takes in the Lease of one that was Wanted.
func (p *Proof) Hear(peer Peer, s *Sight) {
	said := &s.Statement
	if said.Self.Key != peer.Key {
		return // the machine that had this name may run on, and excuse
	}
	now := entry{s.UID, said.Run, said.Page, said.Excused[p.last.Statement.Self.Node]}
	t := p.peers[peer.Node]
	if t == nil || t.entry != now {
		t = &testimony{span: span{from: s.AnsweredAt}, entry: now}
		p.peers[peer.Node] = t
	}
	for len(t.waiting) > 0 && said.Sequence >= t.waiting[0].sequence+Renewals {
		t.to = t.waiting[0].at
		t.waiting = t.waiting[1:]
	}
	if n := len(t.waiting); n > 0 && t.waiting[n-1].sequence >= said.Sequence {
		t.waiting = t.waiting[:n-1]
	}
	t.waiting = append(t.waiting, moment{s.AskedAt, said.Sequence})
	p.conclude()
}

func (p *Proof) conclude() {
	from, witnesses := p.best()
	if p.ended.IsZero() && witnesses >= ToProve(len(p.last.Statement.Peers)) {
		p.ended = from.Add(p.last.Statement.Bound())
	}
}

// best finds the span without a renewal for which most peers bear witness. It has to be the same one for all of them.
func (p *Proof) best() (from time.Time, witnesses int) {
	bound := p.last.Statement.Bound()
	for _, begins := range p.peers {
		n := 0
		for _, t := range p.peers {
			if p.silent.covers(begins.from, bound) && t.covers(begins.from, bound) {
				n++
			}
		}
		if n > witnesses || n == witnesses && begins.from.Before(from) {
			from, witnesses = begins.from, n
		}
	}
	return from, witnesses
}

// EndedBy is when the boot had ended at the latest; zero while that is not proved.
func (p *Proof) EndedBy() time.Time { return p.ended }

// Silent is for how long the node's Lease is known not to have changed.
func (p *Proof) Silent() time.Duration { return max(0, p.silent.to.Sub(p.silent.from)) }

// String says how far the proof is.
func (p *Proof) String() string {
	s := &p.last.Statement
	if p.Silent() < s.Bound() {
		return fmt.Sprintf("the agent's Lease has been unchanged for %s of the required %s", p.Silent().Truncate(time.Second), s.Bound())
	}
	_, witnesses := p.best()
	return fmt.Sprintf("the agent's Lease was unchanged for %s, and %d of its %d peers confirmed that they did not excuse it during that time (%d are needed)",
		s.Bound(), witnesses, len(s.Peers), ToProve(len(s.Peers)))
}
