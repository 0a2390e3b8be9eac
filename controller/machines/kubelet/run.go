package kubelet

import (
	"cmp"
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// run holds the probes of one node since one heartbeat.
type run struct {
	heartbeat time.Time
	inFlight  bool
	began     time.Time
	facts     fencing.PortFacts
	// left is set once the address was silent, or answered with another certificate. A refusal may then be another host's.
	left bool
}

// probe is the result of one handshake with an unresponsive node.
type probe struct {
	address      netip.AddrPort
	began, ended time.Time
	err          error
	// own is set if the peer presented a certificate that identifies the node. foreign is set if it presented another than in
	// the periodic check.
	own, foreign bool
	// reference is set if a healthy node completed a handshake meanwhile.
	reference bool
}

// recordAnswer records whether the node's own host has answered (S2). Nothing that another device could cause may count, because
// it would block the failover of a dead machine. Without a reference, a refusal may be a firewall's. A stalled handshake may be
// a proxy's.
func (r *run) recordAnswer(p probe) {
	ownRefusal := errors.Is(p.err, syscall.ECONNREFUSED) && p.reference && !r.left
	r.facts.Answering = p.own || ownRefusal
	if r.facts.Answering {
		r.facts.AnsweredAt = p.began
	}
	r.left = r.left || p.foreign || (silent(p.err) && p.reference)
}

// recordSilence extends or ends the runs of silent and of refused probes (S5). A run starts again after a pause longer than maxGap.
func (r *run) recordSilence(p probe, maxGap time.Duration) {
	f := &r.facts
	extend := func(since, last *time.Time) {
		if p.began.Sub(*last) > maxGap || p.began.Before(*last) {
			*since = p.began
		}
		*last = p.ended
	}
	result := p.address.String() + " answers in TLS"
	if p.err != nil {
		result = p.err.Error()
	}
	if refused(p.err) {
		extend(&f.RefusedSince, &f.RefusedAt)
	} else {
		f.NotRefused = cmp.Or(f.NotRefused, result)
	}
	switch {
	case !silent(p.err):
		f.NotSilent = cmp.Or(f.NotSilent, result)
	case !p.reference, p.ended.Sub(p.began) > 2*probeTimeout: // This controller may have been cut off, or paused.
		f.SilentSince, f.SilentAt, f.Reference = time.Time{}, time.Time{}, false
	default:
		extend(&f.SilentSince, &f.SilentAt)
		f.Reference = true
	}
}

// maySkipWait reports whether the probes so far leave room for a shorter wait before a power-off.
func (r *run) maySkipWait() bool { return r.facts.NotSilent == "" || r.facts.NotRefused == "" }
