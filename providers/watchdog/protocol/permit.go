package protocol

import (
	"slices"
	"time"
)

// Permit is the agent's half of the protocol: it decides what the agent may do with the watchdog.
// Its clock must keep counting during suspend. With only Limit set, it permits nothing.
//
// Statements are sent one at a time, and each replaces exactly its predecessor. Once one is
// acknowledged, no earlier one can be stored.
type Permit struct {
	Limit time.Duration

	until time.Duration
	// answered are the peers of the last acknowledged statement, and sent those of all later ones.
	answered, sent []Peer
	// disarmed is set if neither the stored statement nor any in flight is Armed.
	disarmed bool
}

// Peers returns the peers for the next statement: wanted, unless an earlier change is
// unacknowledged.
func (p *Permit) Peers(wanted []Peer) []Peer {
	if slices.Equal(p.sent, p.answered) {
		return wanted
	}
	return p.sent
}

// Sending must be called before a statement is sent. From then on it may be stored, with or without
// a response.
func (p *Permit) Sending(armed bool, peers []Peer) {
	p.sent = peers
	p.disarmed = p.disarmed && !armed
}

// Answered records that the last statement is stored. The permit counts from when it was sent,
// because the response may be late.
func (p *Permit) Answered(armed bool, sent time.Duration) {
	p.answered = p.sent
	p.disarmed = !armed
	p.until = max(p.until, sent+p.Limit)
}

// PeersToAsk returns the peers to ask for an excuse.
func (p *Permit) PeersToAsk() []Peer {
	all := slices.Clone(p.answered)
	for _, peer := range p.sent {
		if !slices.Contains(all, peer) {
			all = append(all, peer)
		}
	}
	return all
}

// Excused records the peers that granted one request. It reports whether they suffice for every
// statement that may be stored.
func (p *Permit) Excused(by []Peer, sent time.Duration) bool {
	enough := func(peers []Peer) bool {
		granted := slices.DeleteFunc(slices.Clone(peers), func(peer Peer) bool { return !slices.Contains(by, peer) })
		return len(granted) >= neededToExcuse(len(peers))
	}
	if p.until == 0 || !enough(p.answered) || !enough(p.sent) {
		return false
	}
	p.until = max(p.until, sent+p.Limit)
	return true
}

// MayFeed reports whether the watchdog may be fed now.
func (p *Permit) MayFeed(now time.Duration) bool { return now < p.until }

// MayDisarm reports whether no proof can rely on the watchdog. Only then may the agent stop the device,
// or open it, which feeds it with its previous timeout.
func (p *Permit) MayDisarm() bool { return p.disarmed }
