package rehearsal

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// atMidnight shifts an observation to the next midnight. Clock times in messages then equal the
// time since the failure, and timestamps reported by the machine stay in the past.
//
//nolint:gocritic // by value, as Decide
func atMidnight(o fencing.Observation) fencing.Observation {
	later := o.Now.UTC().Truncate(24 * time.Hour).Add(24 * time.Hour).Sub(o.Now)
	move := func(times ...*time.Time) {
		for _, t := range times {
			if !t.IsZero() {
				*t = t.Add(later)
			}
		}
	}
	move(&o.Now, &o.Lease.RenewedAt, &o.Lease.SeenAt, &o.Node.PausedUntil)
	for i := range o.Lease.Sent {
		move(&o.Lease.Sent[i])
	}
	for i := range o.Sources {
		s := &o.Sources[i]
		move(&s.ContradictedSince, &s.TroubleAt, &s.Retry.Since, &s.Retry.Until, &s.Neighbours.AskedAt, &s.Watched.AskedAt)
		for _, r := range append(s.Earlier[:len(s.Earlier):len(s.Earlier)], s.Reading) {
			if r != nil {
				move(&r.AskedAt, &r.AnsweredAt)
			}
		}
	}
	return o
}
