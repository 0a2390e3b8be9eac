package memory

import (
	"reflect"
	"slices"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

const (
	// crowd is how many cases must be approaching their taint before other writes give way to them.
	crowd = 10
	// deferFor is how long a decision may wait for the next write. A proof and Kubernetes' grace period usually end within
	// seconds of each other.
	deferFor = 15 * time.Second
)

// Deferred holds what the next write of a case must add, because earlier decisions were kept in memory only.
type Deferred struct {
	// Due is when that write must happen, or zero if nothing is deferred.
	Due     time.Time
	Entries []fencing.Entry
	Journal []journal.Decision
}

// Crowded reports whether so many cases are approaching their taint that other requests should wait.
func (cs *Cases) Crowded() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return len(cs.nearTaint) >= crowd
}

// Deferred returns what the next write of the node's case must add.
func (cs *Cases) Deferred(node string) Deferred {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if p := cs.byNode[node]; p != nil {
		return p.deferred
	}
	return Deferred{}
}

// Defer keeps a decision in memory until the case's next write, usually that of the intent to taint, and reports whether
// it did. It does so only in a large outage, and only for the progress of a proof. If the leader crashes first, the next
// one observes the same progress again. records is the decision's part of the journal.
func (cs *Cases) Defer(dec fencing.Decision, records []journal.Decision, now time.Time) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	p := cs.byNode[dec.Case.Node]
	_, unconfirmed := cs.unconfirmed[dec.Case.Node]
	if len(cs.nearTaint) < crowd || unconfirmed || p == nil || p.Stored == nil || len(p.Stored.Status.Timeline) == 0 || !onlyProgress(p.Case, dec) {
		return false
	}
	d := &p.deferred
	if d.Due.IsZero() {
		d.Due = now.Add(deferFor)
	}
	if !now.Before(d.Due) {
		return false
	}
	d.Entries, d.Journal = slices.Concat(d.Entries, dec.Entries), slices.Concat(d.Journal, records)
	p.Case = dec.Case
	return true
}

// onlyProgress reports whether a decision does nothing but advance a proof. It names the fields that may change, so that
// a change to any other is stored immediately: an intent (S9), a hold (S14), or what may still be running (S18).
func onlyProgress(before fencing.Case, dec fencing.Decision) bool {
	after := dec.Case
	acts := func(a fencing.Action) bool {
		return a.Kind != fencing.ActionRead && a.Kind != fencing.ActionAskNeighbours
	}
	warns := func(e fencing.Entry) bool { return e.Severity != fencing.Info }
	if !before.NearProof() || !after.NearProof() || before.Held() || after.Held() || after.AddsDoubt(&before) ||
		len(dec.Answers) > 0 || slices.ContainsFunc(dec.Actions, acts) || slices.ContainsFunc(dec.Entries, warns) {
		return false
	}
	before.Histories, before.Verdict, before.ProvedOffAt = after.Histories, after.Verdict, after.ProvedOffAt
	before.NotReadySince, before.ReadySince = after.NotReadySince, after.ReadySince
	before.Hold, before.Disruption, before.Timeline = after.Hold, after.Disruption, after.Timeline
	before.Progress = after.Progress
	if after.Verdict.Kind == fencing.VerdictOff {
		before.Exposure = after.Exposure // The proof clears it.
	}
	return reflect.DeepEqual(before, after)
}
