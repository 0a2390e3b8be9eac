package reporting

import (
	"context"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxEventDelay is how long routine Events give way to taints.
	maxEventDelay = 2 * time.Minute
	// The backlog releases one entry, which is two Events, every releaseEvery. That is below the rate limit for Events, so
	// the recorder's queue does not overflow.
	releaseEvery = 50 * time.Millisecond
	// maxBacklog bounds the entries that wait. Further ones go straight to the recorder.
	maxBacklog = 20000
	// eventTTL is how long Kubernetes keeps an Event by default (kube-apiserver --event-ttl).
	eventTTL = time.Hour
)

// subject identifies the Node and the case that an Event is about.
type subject struct {
	node, caseName   string
	nodeUID, caseUID types.UID
}

type lateEntry struct {
	subject
	fencing.Entry
}

// backlog holds the routine timeline entries whose Events wait while many nodes are being tainted. They would otherwise
// be most of the requests before a taint. The entries are already stored in their cases, so the next leader needs only the
// time of the oldest to record the rest.
type backlog struct {
	mu      sync.Mutex
	entries []lateEntry
	// filled is signalled when an entry is added.
	filled chan struct{}
	// resumeFrom is the time of the oldest entry that the previous leader left, or zero.
	resumeFrom time.Time
}

func newBacklog() *backlog { return &backlog{filled: make(chan struct{}, 1)} }

// routine reports whether an entry's Events may wait. Those of warnings and holds never do (S14).
func routine(e fencing.Entry) bool { return e.Severity == fencing.Info && !message.IsHold(e) }

// add appends an entry if it must wait or earlier ones are waiting, and reports whether it did.
func (b *backlog) add(e lateEntry, wait bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !routine(e.Entry) || !wait && len(b.entries) == 0 || len(b.entries) >= maxBacklog {
		return false
	}
	b.entries = append(b.entries, e)
	select {
	case b.filled <- struct{}{}:
	default:
	}
	return true
}

// first returns the next entry, if there is one.
func (b *backlog) first() (e lateEntry, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.entries) == 0 {
		return e, false
	}
	return b.entries[0], true
}

func (b *backlog) dropFirst() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.entries = b.entries[1:]; len(b.entries) == 0 {
		b.entries = nil // Free the backing array.
	}
}

// oldest returns the time of the oldest entry in RFC 3339, or "" if none is waiting.
func (b *backlog) oldest() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.entries) == 0 {
		return ""
	}
	return slices.MinFunc(b.entries, func(x, y lateEntry) int { return x.At.Compare(y.At) }).At.UTC().Format(time.RFC3339)
}

// resume adds the entries of a case that the previous leader may have left. Some Events are repeated rather than lost.
func (b *backlog) resume(kase fencing.Case, now time.Time) {
	for _, e := range kase.Timeline {
		if !b.resumeFrom.IsZero() && !e.At.Before(b.resumeFrom) && now.Sub(e.At) < eventTTL {
			b.add(lateEntry{subjectOf(kase, nil), e}, true)
		}
	}
}

// releaseBacklog records the waiting Events until ctx ends.
func (r *Reporter) releaseBacklog(ctx context.Context) {
	for {
		e, ok := r.backlog.first()
		wait, filled := time.After(releaseEvery), (chan struct{})(nil)
		if !ok {
			wait, filled = nil, r.backlog.filled
		}
		select {
		case <-ctx.Done():
			return
		case <-filled:
			continue
		case <-wait:
		}
		// An entry from the future is one of a leader whose clock was ahead.
		if r.Cases.Crowded() && r.Clock.Now().Sub(e.At).Abs() < maxEventDelay {
			continue
		}
		if _, fc := r.Cases.Get(e.node); e.caseUID == "" && fc != nil && fc.Name == e.caseName {
			e.caseUID = fc.UID
		}
		e.Message = "at " + e.At.UTC().Format(time.TimeOnly) + " UTC: " + e.Message // The Event's own time is later.
		r.caseEvent(e.subject, e.Entry)
		r.backlog.dropFirst()
	}
}
