package notify

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxQueued bounds a channel's ordinary notices.
	maxQueued = 1000
	// maxReserved bounds its critical items, and separately its silent items. Neither kind can
	// displace or be displaced by another.
	maxReserved = 5000
	// maxAge is how long an ordinary notice is worth sending.
	maxAge = time.Hour
	// maxImportantAge replaces maxAge for a critical notice, and for a resolution, without which an
	// alert would stay open.
	maxImportantAge = 24 * time.Hour
)

// item is a queued notice.
type item struct {
	view message.View
	// subject is what the notice is about, and alert is the pager alert that it opens or resolves.
	subject, alert string
	// silent is set if only a pager needs the item.
	silent bool
	// critical is set for a critical notice and for the resolution of its alert.
	critical bool
	// final is set for a warning that must be delivered even after its resolution.
	final   bool
	expires time.Time

	// Only the worker's goroutine uses the remaining fields.

	// alone is set if a digest with this item was rejected.
	alone bool
	// short is set if the full text was rejected, so that only the headline is sent.
	short bool
	// postponed is set if the item was moved back, and may no longer overtake others.
	postponed bool
	// reached holds the recipients that have the notice.
	reached map[string]bool
}

// queue holds a channel's undelivered notices, oldest first, its open alerts, and what it has delivered.
type queue struct {
	// urgent has an element if a critical notice arrived since the last call of waiting.
	urgent chan struct{}

	mu    sync.Mutex
	items []*item
	// open holds the last notice of each alert that may be open, by subject and alert. An alert is
	// added when it is queued, because a request may succeed although its response is lost.
	open      map[string]map[string]message.View
	delivered []delivery
	// machines, unpaged, storm and degraded become the fields of the same names in channelRecord.
	machines, degraded map[string]fencing.Reason
	unpaged            map[string]bool
	storm              time.Time
}

func newQueue() *queue {
	return &queue{
		urgent: make(chan struct{}, 1), open: map[string]map[string]message.View{},
		machines: map[string]fencing.Reason{}, degraded: map[string]fencing.Reason{}, unpaged: map[string]bool{},
	}
}

// push queues a notice and returns how many notices it displaced. A resolution resolves every open
// alert of its subject, or the subject's own alert if none is known.
func (q *queue) push(v keyedView, silent bool, now time.Time) (dropped int) {
	if !v.Over && v.Severity != fencing.Info.String() {
		q.markOpen(v)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	subject, alerts := subjectOf(v.View), []string{v.alert}
	if v.Over {
		alerts = q.takeOpen(subject, v)
	}
	if isCritical(v.View) {
		if v.Again && slices.ContainsFunc(q.items, func(it *item) bool { return it.alert == alerts[0] && !it.view.Over }) {
			return 0 // Reminders must not pile up behind the undelivered original.
		}
		trySend(q.urgent)
	}
	for i, alert := range alerts {
		it := &item{view: v.View, subject: subject, alert: alert, silent: silent || i > 0, final: v.final, expires: v.At.Add(maxAge), reached: map[string]bool{}}
		it.critical = alert != subject || v.Severity == fencing.Critical.String()
		switch {
		case it.critical:
			it.expires = now.Add(maxImportantAge) // A new leader may find it long after it happened.
		case v.Over:
			it.expires = v.At.Add(maxImportantAge)
		}
		q.items = append(q.items, it)
		dropped += q.makeRoom(it)
	}
	return dropped
}

// takeOpen removes and returns the alerts that v resolves. The caller holds q.mu.
func (q *queue) takeOpen(subject string, v keyedView) (alerts []string) {
	open := q.open[subject]
	if v.continued {
		delete(open, flappingAlert(v.Node))
	}
	for _, alert := range slices.Sorted(maps.Keys(open)) {
		if !slices.Contains(v.outlasting, alert) {
			alerts = append(alerts, alert)
			delete(open, alert)
		}
	}
	if len(open) == 0 {
		delete(q.open, subject)
	}
	if len(alerts) == 0 {
		return []string{v.alert}
	}
	return alerts
}

// makeRoom enforces the limit for items like added. It removes the oldest one, resolutions last,
// and returns how many notices it removed.
func (q *queue) makeRoom(added *item) (dropped int) {
	limit := maxQueued
	if added.critical || added.silent {
		limit = maxReserved
	}
	if len(q.items) <= limit {
		return 0
	}
	count, oldest := 0, -1
	for i, it := range q.items {
		if it.critical != added.critical || !it.critical && it.silent != added.silent {
			continue
		}
		count++
		if oldest < 0 || q.items[oldest].view.Over && !it.view.Over {
			oldest = i
		}
	}
	if count <= limit {
		return 0
	}
	if !q.items[oldest].silent {
		dropped = 1
	}
	q.items = slices.Delete(q.items, oldest, oldest+1)
	return dropped
}

// waiting removes expired items, and returns the rest and the number of notices removed.
func (q *queue) waiting(now time.Time) (items []*item, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-q.urgent:
	default:
	}
	q.items = slices.DeleteFunc(q.items, func(it *item) bool {
		expired := now.After(it.expires)
		if expired && !it.silent {
			dropped++
		}
		return expired
	})
	return slices.Clone(q.items), dropped
}

// length returns the number of items that are not silent.
func (q *queue) length() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, it := range q.items {
		if !it.silent {
			n++
		}
	}
	return n
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.items) == 0
}

// done removes items that need no further attempt.
func (q *queue) done(items []*item) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = slices.DeleteFunc(q.items, func(it *item) bool { return slices.Contains(items, it) })
	for _, it := range items {
		q.recordDelivery(it)
	}
}

// postpone moves a subject's items to the end, keeping their order.
func (q *queue) postpone(subject string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	var front, back []*item
	for _, it := range q.items {
		if it.subject == subject {
			back = append(back, it)
		} else {
			front = append(front, it)
		}
	}
	q.items = slices.Concat(front, back)
}
