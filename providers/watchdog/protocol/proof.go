package protocol

import (
	"fmt"
	"time"
)

// LeaseSnapshot is an agent's Lease as stored at some moment between AskedAt and AnsweredAt. All times of a
// proof come from one monotonic clock.
type LeaseSnapshot struct {
	AskedAt, AnsweredAt  time.Time
	UID, ResourceVersion string
	Statement            Statement
}

// Proof is the controller's half of the protocol. A boot has ended if its agent got no Permit for a
// span of Bound: its Lease did not change, and neededToProve of its peers granted it no excuse. The zero
// value is an empty proof.
type Proof struct {
	last   LeaseSnapshot
	silent span
	peers  map[string]*peerEvidence
	ended  time.Time
}

// span is an interval in which an event is known not to have happened.
type span struct{ from, to time.Time }

func (s span) covers(from time.Time, length time.Duration) bool {
	return !s.from.After(from) && s.to.Sub(from) >= length
}

// peerEvidence is the span in which a peer has not excused the node.
type peerEvidence struct {
	span
	entry entry
	// waiting are the snapshots that the peer's later renewals have yet to confirm, oldest first.
	waiting []moment
}

// entry is the part of a peer's Ledger that concerns one node.
type entry struct {
	uid, run    string
	page, count uint64
}

type moment struct {
	at       time.Time
	sequence uint64
}

// confirmingRenewals is how many new statements guarantee one that was written after a snapshot. The first may
// have been in flight for any time. The second replaces the first, so its agent knew that the first
// was stored.
const confirmingRenewals = 2

// ObserveLease records the node's own Lease, whose statement must not be Uncovered. A changed Lease restarts
// the proof.
func (p *Proof) ObserveLease(s *LeaseSnapshot) {
	if !p.Watches(s) {
		*p = Proof{silent: span{from: s.AnsweredAt}, peers: map[string]*peerEvidence{}}
	}
	p.last = *s
	p.silent.to = s.AskedAt
	p.conclude()
}

// Watches reports whether the proof has already seen this version of the node's Lease.
func (p *Proof) Watches(s *LeaseSnapshot) bool {
	return s.UID == p.last.UID && s.ResourceVersion == p.last.ResourceVersion
}

// Wanted returns the peers whose Leases should be read now: until their span has begun, and again
// once it can be complete.
func (p *Proof) Wanted() (peers []Peer) {
	for _, peer := range p.last.Statement.Peers {
		t := p.peers[peer.Node]
		if p.ended.IsZero() && (t == nil || t.to.IsZero() || p.silent.to.Sub(t.from) >= p.last.Statement.Bound()) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// ObservePeer records the Lease of a peer that Wanted returned.
func (p *Proof) ObservePeer(peer Peer, s *LeaseSnapshot) {
	said := &s.Statement
	if said.Self.Key != peer.Key {
		return // the previous machine of this name may still be granting excuses
	}
	now := entry{s.UID, said.Run, said.Page, said.Excused[p.last.Statement.Self.Node]}
	t := p.peers[peer.Node]
	if t == nil || t.entry != now {
		t = &peerEvidence{span: span{from: s.AnsweredAt}, entry: now}
		p.peers[peer.Node] = t
	}
	for len(t.waiting) > 0 && said.Sequence >= t.waiting[0].sequence+confirmingRenewals {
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
	if p.ended.IsZero() && witnesses >= neededToProve(len(p.last.Statement.Peers)) {
		p.ended = from.Add(p.last.Statement.Bound())
	}
}

// best returns the span without a renewal that the most peers witness. All must witness the same
// span.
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

// EndedBy returns the latest time at which the boot can have ended, or zero if that is not proved.
func (p *Proof) EndedBy() time.Time { return p.ended }

// Silent returns how long the node's Lease is known to have been unchanged.
func (p *Proof) Silent() time.Duration { return max(0, p.silent.to.Sub(p.silent.from)) }

// String describes the proof's progress.
func (p *Proof) String() string {
	s := &p.last.Statement
	if p.Silent() < s.Bound() {
		return fmt.Sprintf("the agent's Lease has been unchanged for %s of the required %s", p.Silent().Truncate(time.Second), s.Bound())
	}
	_, witnesses := p.best()
	return fmt.Sprintf("the agent's Lease was unchanged for %s, and %d of its %d peers confirmed that they did not excuse it during that time (%d are needed)",
		s.Bound(), witnesses, len(s.Peers), neededToProve(len(s.Peers)))
}
