package protocol

import (
	"slices"
	"time"
)

// Permit is the agent's half of the rule: what it may do with its watchdog. Times are those of a clock that keeps counting
// while the machine sleeps. Without more than its Limit it permits nothing.
//
// Statements are sent one at a time, and each replaces exactly the one before: so once one is answered, no earlier one
// can be stored any more.
type Permit struct {
	Limit time.Duration

	until time.Duration
	// answered are the peers of the newest statement that was answered, and sent those of all that were sent since.
	answered, sent []Peer
	// disarmed: the stored statement does not say Armed, and none that does is on its way.
	disarmed bool
}

// Peers returns those that the next statement may name: the wanted ones, unless an earlier change is still in doubt.
func (p *Permit) Peers(wanted []Peer) []Peer {
	if slices.Equal(p.sent, p.answered) {
		return wanted
	}
	return p.sent
}

// Sending is called before a statement leaves. It may be stored from then on, whether or not an answer comes.
func (p *Permit) Sending(armed bool, peers []Peer) {
	p.sent = peers
	p.disarmed = p.disarmed && !armed
}

// Answered takes in that the newest statement is stored. It counts from when it was sent: the answer may be late.
func (p *Permit) Answered(armed bool, sent time.Duration) {
	p.answered = p.sent
	p.disarmed = !armed
	p.until = max(p.until, sent+p.Limit)
}

// Asks returns whom to ask for an excuse.
func (p *Permit) Asks() []Peer {
	all := slices.Clone(p.answered)
	for _, peer := range p.sent {
		if !slices.Contains(all, peer) {
			all = append(all, peer)
		}
	}
	return all
}

// Excused takes in who has granted one plea, and reports whether these are enough: by each statement that may be stored.
func (p *Permit) Excused(by []Peer, sent time.Duration) bool {
	enough := func(peers []Peer) bool {
		granted := slices.DeleteFunc(slices.Clone(peers), func(peer Peer) bool { return !slices.Contains(by, peer) })
		return len(granted) >= ToExcuse(len(peers))
	}
	if p.until == 0 || !enough(p.answered) || !enough(p.sent) {
		return false
	}
	p.until = max(p.until, sent+p.Limit)
	return true
}

// MayFeed reports whether the watchdog may be fed now.
func (p *Permit) MayFeed(now time.Duration) bool { return now < p.until }

// Free reports whether nobody can rely on the watchdog. Only then it may be stopped, or opened: that feeds it, and with
// whatever timeout it had.
func (p *Permit) Free() bool { return p.disarmed }
