package notify

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxQueued bounds a channel's notices, and maxEnds its silent items.
	maxQueued, maxEnds = 1000, 5000
	// maxAge is how long a notice is worth sending.
	maxAge = time.Hour
	// maxEndAge replaces maxAge for a resolution, without which the alert would stay open.
	maxEndAge = 24 * time.Hour
)

type item struct {
	number int
	view   message.View
	// silent is set if the item only resolves a pager's alert.
	silent bool
	// alone is set if a digest with this item was rejected.
	alone bool
}

// queue holds a channel's undelivered notices, oldest first, and what it has delivered.
type queue struct {
	mu        sync.Mutex
	items     []item
	last      int // The number of the newest item.
	delivered []delivery
	// machines, storm and ill become the fields of the same names in channelRecord.
	machines map[string]fencing.Reason
	storm    time.Time
	ill      map[string]fencing.Reason
}

func newQueue() *queue {
	return &queue{machines: map[string]fencing.Reason{}, ill: map[string]fencing.Reason{}}
}

// push appends a notice and returns how many it displaced. Resolutions are displaced last. Silent
// items have their own limit, because a new leader may queue many.
func (q *queue) push(v message.View, silent bool) (dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.last++
	q.items = append(q.items, item{number: q.last, view: v, silent: silent})
	limit := maxQueued
	if silent {
		limit = maxEnds
	}
	if len(q.items) <= limit {
		return 0
	}
	alike := 0
	first := -1
	goesOn := -1
	for i := range q.items {
		if q.items[i].silent != silent {
			continue
		}
		alike++
		if first < 0 {
			first = i
		}
		if goesOn < 0 && !q.items[i].view.Over {
			goesOn = i
		}
	}
	if alike <= limit {
		return 0
	}
	if goesOn >= 0 {
		first = goesOn
	}
	q.items = slices.Delete(q.items, first, first+1)
	if silent {
		return 0
	}
	return 1
}

// waiting removes expired items, and returns the rest and the number of notices removed.
func (q *queue) waiting(now time.Time) (items []item, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = slices.DeleteFunc(q.items, func(i item) bool {
		age := now.Sub(i.view.At)
		old := age > maxEndAge || age > maxAge && !i.view.Over
		if old && !i.silent {
			dropped++
		}
		return old
	})
	return slices.Clone(q.items), dropped
}

// length returns the number of items that are not silent.
func (q *queue) length() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.items {
		if !q.items[i].silent {
			n++
		}
	}
	return n
}

// done removes delivered items.
func (q *queue) done(numbers []int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = slices.DeleteFunc(q.items, func(i item) bool {
		arrived := slices.Contains(numbers, i.number)
		if arrived {
			q.arrived(i)
		}
		return arrived
	})
	q.delivered = q.delivered[max(0, len(q.delivered)-maxDeliveries):]
}

// arrived notes a delivery for the next leader.
func (q *queue) arrived(i item) {
	v := i.view
	switch {
	case v.Case+v.Key != "" && !i.silent:
		q.delivered = append(q.delivered, delivery{deliveryID(v.Case+v.Key, fencing.Reason(v.Reason), v.At), v.At})
	case v.Kind == message.Storm && v.Over:
		q.storm = time.Time{}
	case v.Kind == message.Storm:
		q.storm = v.At
	case v.Kind == message.Illness && v.Over:
		delete(q.ill, v.Node)
	case v.Kind == message.Illness:
		q.ill[v.Node] = fencing.Reason(v.Reason)
	case v.Kind == message.Machine && v.Over:
		delete(q.machines, v.Node)
	case v.Kind == message.Machine:
		q.machines[v.Node] = fencing.Reason(v.Reason)
	}
}

// separate keeps items out of digests.
func (q *queue) separate(numbers []int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.items {
		q.items[i].alone = q.items[i].alone || slices.Contains(numbers, q.items[i].number)
	}
}

// postpone moves an item to the end, with all items about the same subject so that their order is
// kept.
func (q *queue) postpone(number int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.IndexFunc(q.items, func(i item) bool { return i.number == number })
	if at < 0 {
		return
	}
	about := alertKey(q.items[at].view)
	slices.SortStableFunc(q.items, func(a, b item) int {
		behind := map[bool]int{true: 1}
		return behind[alertKey(a.view) == about] - behind[alertKey(b.view) == about]
	})
}
