package notify

import (
	"slices"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxQueued bounds what waits for a channel, and maxEnds the ends of alerts that people hear nothing of.
	maxQueued, maxEnds = 1000, 5000
	// maxAge is for how long a notice is worth to be told.
	maxAge = time.Hour
	// endAge is the same for the end of an alert, without which it would stay open for good.
	maxEndAge = 24 * time.Hour
)

// item is a notice that waits for a channel.
type item struct {
	number int
	view   message.View
	// silent is set when it only ends an alert: people are to hear nothing of it.
	silent bool
	// alone is set when it must not be put into one message with others, which was refused.
	alone bool
}

// queue is what waits for a channel, the oldest first.
type queue struct {
	mu    sync.Mutex
	items []item
	last  int // the number of the newest
	// delivered has arrived lately.
	delivered []delivery
	// machines are those that people know to be in doubt, by node, with the reason, and storm is when they were last
	// told of one that goes on.
	machines map[string]fencing.Reason
	storm    time.Time
	// ill are the nodes that they know to be ill, with the reason.
	ill map[string]fencing.Reason
}

func newQueue() *queue {
	return &queue{machines: map[string]fencing.Reason{}, ill: map[string]fencing.Reason{}}
}

// push appends one, and tells how many that people were to hear of it took the place of. What
// ends an alert gives its place last, and silent ones never take that of others: a new leader may
// find many ends.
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

// waiting gives what waits and is not too old, and tells how many were.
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

// length is how many wait that people are to hear of.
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

// done removes those with these numbers, which have arrived.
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

// arrived keeps what the next leader has to know.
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

// separate has those with these numbers sent one by one.
func (q *queue) separate(numbers []int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.items {
		q.items[i].alone = q.items[i].alone || slices.Contains(numbers, q.items[i].number)
	}
}

// aside puts all that is about the same as the one with this number behind the rest: what is
// said of one thing stays in its order.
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
