package notify

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing/message"
)

// offer queues a notice if the channel wants it, or if it may resolve an alert. The caller holds
// the notifier's lock.
func (w *worker) offer(n message.Notice, now time.Time) {
	if w.ch.Kind == config.Alertmanager {
		return
	}
	n.Quiet = n.Quiet || w.sentBefore(&n)
	wanted := w.due(&n, now) && !n.Quiet && w.ch.Wants(n)
	began := w.ch.Kind == config.Shoutrrr && w.ch.Began(n)
	if n.Quiet && !n.Over && began {
		w.alerts.keep(w.view(n)) // The previous leader sent it.
	}
	if !wanted && !(n.Over && began) {
		return
	}
	if n := w.queue.push(w.view(n), !wanted); n > 0 {
		w.drop(n, fmt.Sprintf("more than %d notifications are queued", maxQueued))
	}
}

// due reports whether a notice is new or its reminder is due, and records the time. The previous
// leader's notifications count.
func (w *worker) due(n *message.Notice, now time.Time) bool {
	switch n.Kind {
	case message.Closed:
		maps.DeleteFunc(w.lastNotified, func(key string, _ time.Time) bool { return strings.HasPrefix(key, n.Case.Name+"/") })
		return true
	case message.Held, message.Storm:
	default:
		return true
	}
	key := n.Case.Name + "/" + string(n.Entry.Reason)
	if n.Over {
		delete(w.lastNotified, n.Case.Name+"/Storm")
		return true
	}
	every := w.ch.RepeatEvery.Duration
	if n.Quiet {
		w.lastNotified[key] = n.Case.Hold.Since.Add(n.Entry.At.Sub(n.Case.Hold.Since).Truncate(every))
		return false
	}
	last, known := w.lastNotified[key]
	n.Again = n.Again || known && n.Kind == message.Storm
	// Allow for jitter in the reminders from the controller.
	if known && n.Again && now.Sub(last) < every-time.Second {
		return false
	}
	w.lastNotified[key] = now
	return true
}

func (w *worker) view(n message.Notice) message.View {
	v := n.View(w.ch.Cluster)
	v.Installation = w.s.Installation
	return v
}
