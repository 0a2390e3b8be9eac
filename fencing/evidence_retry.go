package fencing

import (
	"slices"
	"time"
)

// A failed reading is trouble because the BMC may have restarted. But a BMC that answers shortly before and shortly after the
// failure had no time to restart. Such a failure is excused: it counts as if the reading had not been taken (S2). See
// docs/development/design.md#a-brief-failure-is-not-a-restart for why that is safe.

const (
	// firstRetryAfter and retryEvery schedule the retries, counting from the first failed request.
	firstRetryAfter = 100 * time.Millisecond
	retryEvery      = time.Second
)

func (r Retry) pending() bool { return !r.Since.IsZero() }

// Overdue reports whether it is too late to excuse the failures, or the clock was set back.
func (r Retry) Overdue(now time.Time) bool {
	return r.pending() && (now.After(r.Until) || now.Before(r.Since))
}

// Due returns when to read the path next, given when the last reading began and when the next is regularly due.
func (r Retry) Due(last, regular time.Time) time.Time {
	switch {
	case !r.pending():
		return regular
	case last.Equal(r.Since):
		return earliest(regular, last.Add(firstRetryAfter))
	}
	return earliest(regular, r.Since.Add(last.Sub(r.Since).Truncate(retryEvery)+retryEvery))
}

// conclusive reports whether the reading shows a provider that knows the power state of the node's machine.
func (e Evidence) conclusive(p Policy, s Source) bool {
	return !e.Failed() && e.Power != Unknown && e.Hints.Conflict == "" && s.accepts(p, e.Match)
}

// TroubleAfter returns when the path had trouble that is established once r is known, or zero. It affects every path to the
// same BMC. pr must not include r yet.
func (pr PathRecord) TroubleAfter(p Policy, s Source, r Reading) time.Time {
	_, trouble := pr.retryAfter(p, s, s.evidence(r, nil))
	return trouble
}

// retryAfter returns the state of the retry after a reading, and when the path had trouble that is not excused.
func (pr PathRecord) retryAfter(p Policy, s Source, e Evidence) (_ Retry, trouble time.Time) {
	t := pr.Retry
	if !t.pending() && e.lost() && pr.Power != Unknown {
		// Without a recent answer before it, the failure may be the end of a long outage.
		t = Retry{Since: e.AskedAt, Until: earliest(e.AskedAt.Add(min(excusedWithin, p.Freshness)), pr.AskedAt.Add(shortestRestart))}
	}
	switch {
	case !t.pending(), t.Overdue(e.AnsweredAt):
	case e.lost() && (e.unanswered() || e.AskedAt.Equal(t.Since)): // A service that keeps returning errors may be starting.
		return t, time.Time{}
	case e.conclusive(p, s) && e.TroubleAt().IsZero():
		return Retry{}, time.Time{}
	}
	return Retry{}, latest(t.Since, e.TroubleAt())
}

// expireRetries turns the failures that can no longer be excused into trouble.
func (d *decider) expireRetries() {
	for _, s := range d.o.Sources {
		if history := d.c.History(s.Provider); history != nil && history.Retry.Overdue(d.o.Now) {
			history.noteTrouble(history.Retry.Since, true)
			history.Retry = Retry{}
			d.c.shareTrouble(d.o.Sources, s, history.TroubleAt, true)
		}
	}
}

// retrying reports whether another path to the source's BMC has a failure that is not excused yet.
func (c *Case) retrying(sources []Source, s Source) bool {
	return slices.ContainsFunc(sources, func(other Source) bool {
		history := c.History(other.Provider)
		return history != nil && s.SameBMC(other) && history.Retry.pending()
	})
}

// withoutExcused returns a path's consecutive readings without the failures that are excused.
func (s Source) withoutExcused(p Policy, readings []*Reading) (kept []*Reading) {
	var record PathRecord
	for _, r := range readings {
		if record.Retry.pending() && !r.Failed() && record.TroubleAfter(p, s, *r).IsZero() {
			kept = slices.DeleteFunc(kept, func(lost *Reading) bool { return lost.Failed() && !lost.AskedAt.Before(record.Retry.Since) })
		}
		record = record.After(p, s, *r, NodeFacts{}, LeaseFacts{})
		kept = append(kept, r)
	}
	return kept
}
