package protocol

import (
	"flag"
	"math/bits"
	"slices"
	"strings"
	"testing"
)

// This file is an exhaustive model of one agent, its peers, the store and the prover. Every message may reach each receiver
// at any later time or never, which covers every network partition and every outage of the API server. Peers may grant or
// deny any request, which covers every policy for excusing: a fresh kubelet Lease, a storm, or an agent of an earlier version.
// Time is in ticks of the prover's clock. A permit and the watchdog last one tick each. The machine's clocks may miss one
// tick, or run ahead by any number.
//
// The constants are this package's own. The tests of package agent check that the code behaves like the model.

type rules struct {
	// peerSets are the sets of peers that the agent may name, as bit masks.
	peerSets []uint8
	// retries lets a renewal fail with an error response or a timeout. The agent then retries through another API server,
	// while the first server may still store the failed renewal.
	retries bool
	// Each remaining field breaks one rule.
	fewerTimeouts, noMargin, fewerPeers, fewerRenewals, fromTheAnswer, forgetsRun, disarmsEarly, opensEarly, oldPeersSuffice bool
	errorPermits, errorMeansNotStored, unrecordedExcuse                                                                      bool
}

type statement struct {
	armed bool
	peers uint8
}

// The stages of a renewal.
const (
	idle = iota
	inFlight
	isStored
)

// A peer's evidence is unread until the prover reads that peer after the bound. It then increases with each statement,
// or becomes invalidated if the peer's ledger has changed.
const (
	unread      = 0
	invalidated = 9
)

const none = -1

type state struct {
	dead, killed, stopped, lagged bool
	// timer, permit, renewal and request are the ticks that each has left, or none.
	timer, permit, renewal, request int8
	// feeding means that the agent has checked its clock, but has not yet written to the device.
	feeding                bool
	stage                  uint8
	stored, sent, answered statement
	// failed is a renewal that the agent has given up on and that can still be stored; the zero value for none. One is
	// enough, because renewals that replace the same version exclude each other.
	failed statement
	// maybeArmed means that an armed renewal has failed since the last answer.
	maybeArmed bool
	// granted are the peers that have granted the request.
	granted uint8

	// waited counts the prover's ticks since it read the Leases, or is none. excused are the peers that have granted an
	// excuse since then. written are the peers with a statement in flight that shows no such excuse.
	waited           int8
	excused, written uint8
	evidence         [4]uint8
}

func (r rules) bound() int8 {
	// A span of one tick may touch two.
	return 1 + timeoutsUntilReset + 1 + 1 - one(r.fewerTimeouts) - one(r.noMargin)
}

func one(b bool) int8 {
	if b {
		return 1
	}
	return 0
}

func (r rules) proved(s state) bool {
	n := int(one(r.fewerPeers))
	for _, t := range s.evidence {
		n += int(one(t != invalidated && t > confirmingRenewals-uint8(one(r.fewerRenewals))))
	}
	return s.waited == r.bound() && n >= neededToProve(bits.OnesCount8(s.stored.peers))
}

func (s *state) tick() {
	s.permit, s.renewal, s.request = max(s.permit-1, none), max(s.renewal-1, none), max(s.request-1, none)
	if !s.stopped {
		s.timer--
	}
	if s.timer < 0 {
		*s = state{dead: true, stored: s.stored, waited: s.waited, excused: s.excused, written: s.written, evidence: s.evidence}
	}
}

func (s *state) forgetProof() {
	s.waited, s.excused, s.written, s.evidence, s.lagged = none, 0, 0, [4]uint8{}, false
}

// step explores the transition do if it is possible.
type step func(name string, possible bool, do func(*state))

func (r rules) agent(s state, may step) {
	runs := !s.dead && !s.killed
	free := !s.answered.armed && !s.sent.armed && !s.maybeArmed
	for _, peers := range r.peerSets {
		if s.sent.peers != s.answered.peers && peers != s.sent.peers {
			continue // one change of peers at a time
		}
		for _, armed := range []bool{false, true} {
			may("renewal is sent", runs && s.stage == idle && !(armed && s.stopped), func(s *state) { s.stage, s.sent, s.renewal = inFlight, statement{armed, peers}, 1 })
		}
	}
	may("renewal is stored", s.stage == inFlight, func(s *state) { s.stage, s.stored, s.failed = isStored, s.sent, statement{}; s.forgetProof() })
	may("renewal is answered", runs && s.stage == isStored, func(s *state) {
		s.stage, s.answered, s.permit, s.renewal = idle, s.sent, max(s.permit, s.renewal, 2*one(r.fromTheAnswer)-1), none
		s.maybeArmed = false
	})
	fail := func(s *state) {
		if r.errorPermits {
			s.permit = max(s.permit, s.renewal)
		}
		s.stage, s.renewal = idle, none
		s.maybeArmed = s.maybeArmed || s.sent.armed
		if r.errorMeansNotStored {
			s.sent, s.maybeArmed = s.answered, false
		}
	}
	may("renewal fails", r.retries && runs && s.stage != idle, fail)
	may("renewal fails, but stays in flight", r.retries && runs && s.stage == inFlight, func(s *state) { s.failed = s.sent; fail(s) })
	may("failed renewal is stored", s.failed != statement{}, func(s *state) { s.stored, s.failed = s.failed, statement{}; s.forgetProof() })
	may("agent requests an excuse", runs, func(s *state) { s.request, s.granted = 1, 0 })
	enough := func(peers uint8) bool {
		return bits.OnesCount8(s.granted&peers) >= neededToExcuse(bits.OnesCount8(peers))
	}
	may("agent is excused", runs && enough(s.answered.peers) && (enough(s.sent.peers) || r.oldPeersSuffice), func(s *state) { s.permit = max(s.permit, s.request) })
	may("agent checks the clock", runs && !s.stopped && s.permit >= 0, func(s *state) { s.feeding = true })
	may("agent feeds", s.feeding, func(s *state) { s.feeding, s.timer = false, 1 })
	may("agent disarms", runs && (free || r.disarmsEarly && !s.sent.armed), func(s *state) { s.stopped, s.timer, s.feeding = true, 1, false })
	may("agent arms", runs && free, func(s *state) { s.stopped = false })
	may("agent is killed", runs, func(s *state) {
		s.killed, s.timer, s.feeding, s.permit, s.request, s.renewal = true, 1, false, none, none, none
	})
	may("next agent reports disarmed, and opens the device", s.killed, func(s *state) {
		s.stored.armed, s.failed, s.maybeArmed = false, statement{}, false
		s.killed, s.timer, s.stage, s.sent, s.answered = false, 1, idle, s.stored, s.stored
		s.forgetProof()
	})
	may("next agent opens the device", s.killed && r.opensEarly, func(s *state) { s.timer = 1 })
	may("machine's clocks run ahead", !s.dead, (*state).tick)
}

func (r rules) peers(s state, may step) {
	for i, t := range s.evidence {
		peer := uint8(1) << i
		watched := s.waited != none && s.stored.peers&peer != 0 && t != invalidated && t <= confirmingRenewals
		may("peer excuses", !s.dead && s.request >= 0 && (s.sent.peers|s.answered.peers)&peer != 0, func(s *state) {
			s.granted |= peer
			if watched {
				s.excused |= peer
			}
		})
		may("peer excuses for a fresh kubelet Lease, without its ledger", r.unrecordedExcuse && !s.dead && s.request >= 0, func(s *state) { s.granted |= peer })
		may("peer restarts", watched, func(s *state) {
			s.excused |= peer // another Run
			if r.forgetsRun {
				s.excused &^= peer
			}
		})
		// The peer sends its next statement immediately. That is the worst case, because it shows the fewest excuses.
		may("peer's statement is stored", watched, func(s *state) {
			if s.written&peer == 0 {
				s.evidence[i] = invalidated
			} else if t != unread {
				s.evidence[i]++
			}
			s.written = s.written&^peer | peer&^s.excused
		})
		may("prover reads a peer", watched && t == unread && s.waited == r.bound(), func(s *state) { s.evidence[i]++ })
	}
}

func (r rules) prover(s state, may step) {
	waits := s.waited != none && s.waited < r.bound()
	may("a prover begins", s.stored.armed, func(s *state) { s.forgetProof(); s.waited, s.written = 0, s.stored.peers })
	may("tick", waits, func(s *state) { s.waited++; s.tick() })
	may("tick that the machine misses", waits && !s.lagged && !s.dead, func(s *state) { s.waited++; s.lagged = true })
}

// search returns the shortest trace in which a running machine is proved to have stopped, or nil if there is none.
func (r rules) search() (trace []string, states, proofs int) {
	type visit struct {
		state
		from int
		by   string
	}
	first := statement{true, r.peerSets[0]}
	all := []visit{{state: state{timer: 1, permit: 1, renewal: none, request: none, waited: none, stored: first, sent: first, answered: first}}}
	seen := map[state]bool{all[0].state: true}
	var next state
	for i := 0; i < len(all); i++ {
		s := all[i].state
		if r.proved(s) && !s.dead {
			for ; i > 0; i = all[i].from {
				trace = append(trace, all[i].by)
			}
			slices.Reverse(trace)
			return trace, len(all), proofs
		}
		proofs += int(one(r.proved(s)))
		may := func(name string, possible bool, do func(*state)) {
			if !possible {
				return
			}
			next = s
			do(&next)
			if next.request == none {
				next.granted = 0
			}
			if !seen[next] {
				seen[next] = true
				all = append(all, visit{next, i, name})
			}
		}
		r.agent(s, may)
		r.peers(s, may)
		r.prover(s, may)
	}
	return nil, len(all), proofs
}

var (
	deep = flag.Bool("deep", false, "search the models with millions of states, too")

	onePeer  = []uint8{0b1}
	twoPeers = []uint8{0b11}
	changing = []uint8{0b011, 0b110}
)

func TestModel(t *testing.T) {
	settings := map[string]rules{"two peers": {peerSets: twoPeers}, "one peer, with retries": {peerSets: onePeer, retries: true}}
	if *deep {
		settings["three peers"] = rules{peerSets: []uint8{0b111}}
		settings["peers that change"] = rules{peerSets: changing}
		settings["two peers, with retries"] = rules{peerSets: twoPeers, retries: true}
		settings["one peer that changes, with retries"] = rules{peerSets: []uint8{0b01, 0b10}, retries: true}
	}
	for name, r := range settings {
		trace, states, proofs := r.search()
		t.Logf("%s: %d states, %d with a proof", name, states, proofs)
		if trace != nil || proofs == 0 {
			t.Errorf("%s: got %d proofs and the counterexample [%s], want proofs and no counterexample", name, proofs, strings.Join(trace, "; "))
		}
	}
}
