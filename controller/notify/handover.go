package notify

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// channelRecord is what the next leader needs to know about a channel. Cases do not show what was
// sent, and may be deleted while there is no leader.
type channelRecord struct {
	// Lately holds the IDs of recent deliveries.
	Lately []string `json:"lately,omitempty"`
	// Open maps each case with an open alert to its node.
	Open map[string]string `json:"open,omitempty"`
	// Machines maps each node that was reported as unfenceable to the reason.
	Machines map[string]fencing.Reason `json:"machines,omitempty"`
	// Ill maps each node that was reported as degraded to the reason.
	Ill map[string]fencing.Reason `json:"ill,omitempty"`
	// Storm is when the current storm was last reported.
	Storm time.Time `json:"storm,omitzero"`
	// Fails and Misses are the channel's health.
	Fails  *outage `json:"fails,omitempty"`
	Misses *outage `json:"misses,omitempty"`
}

// stormKey is the storm's key in lastNotified.
const stormKey = "/" + string(fencing.ReasonStorm)

// Record returns the state to store for the next leader.
func (n *Notifier) Record() []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[string]channelRecord{}
	for name, w := range n.workers {
		all[name] = w.record()
	}
	return n.record.of(all)
}

// Resume loads the previous leader's record. Call it before Tell. An unreadable record counts as
// empty, which repeats notifications instead of losing them.
func (n *Notifier) Resume(record []byte) {
	all := unpack(record)
	n.mu.Lock()
	defer n.mu.Unlock()
	for name, w := range n.workers {
		w.resume(all[name])
		delete(all, name)
	}
	for name, gone := range all {
		if alerts := len(gone.Open) + len(gone.Machines) + len(gone.Ill); alerts > 0 {
			n.s.Log.Warn("a channel was removed from the configuration while there was no leader; close its open alerts manually in the service", zap.String("channel", name), zap.Int("alerts", alerts))
		}
		if gone.Fails != nil && gone.Fails.Told {
			n.forget(name)
		}
	}
}

// Settle resolves the alerts of cases and Nodes that no longer exist. Call it after all existing
// cases have been passed to Tell.
func (n *Notifier) Settle(isCase, isNode func(name string) bool) {
	now := n.s.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	stormy := false
	ill := false
	for _, w := range n.workers {
		for name, node := range w.previous.Open {
			if !isCase(name) {
				w.queue.push(w.view(message.OfDeleted(fencing.Case{Name: name, Node: node}, now)), true)
			}
		}
		for node := range w.previous.Machines {
			if !isNode(node) {
				w.queue.push(w.view(message.OfForgotten(node, now)), true)
			}
		}
		stormy = stormy || !w.previous.Storm.IsZero()
		ill = ill || len(w.previous.Ill) > 0
		w.wake()
	}
	if term := n.term; ill && term != nil {
		n.running.Go(func() {
			if sleep(term, activeFor) {
				n.settleIllness()
			}
		})
	}
	if term, b := n.term, n.conditions; stormy && term != nil {
		n.running.Go(func() {
			if sleep(term, activeFor) && !b.sawStorm() {
				n.Tell(message.OfStorm(fencing.Entry{At: n.s.Now(), Reason: fencing.ReasonStormOver, Message: "it ended while nodefence had no leader"}))
			}
		})
	}
}

// settleIllness resolves the previous leader's alerts for nodes that are no longer degraded.
func (n *Notifier) settleIllness() {
	over := fencing.Entry{At: n.s.Now(), Reason: fencing.ReasonWell, Message: "it ended while nodefence had no leader"}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.workers {
		for node := range w.previous.Ill {
			if !n.conditions.sawIllness(node) {
				w.offer(message.OfIllness(node, "", over), over.At)
			}
		}
		w.wake()
	}
}

func (w *worker) record() channelRecord {
	s := w.queue.record(w.s.Now())
	for _, v := range w.alerts.all() {
		if v.Case != "" {
			s.Open[v.Case] = v.Node
		}
	}
	s.Fails, s.Misses = w.health.get()
	return s
}

func (w *worker) resume(before channelRecord) {
	w.previous = before
	w.previous.Machines = maps.Clone(before.Machines) // sentBefore deletes from it.
	w.health.set(before.Fails, before.Misses)
	w.queue.resume(before)
	if !before.Storm.IsZero() {
		w.lastNotified[stormKey] = before.Storm
		w.alerts.keep(w.view(message.OfStorm(fencing.Entry{Reason: fencing.ReasonStorm})))
	}
	for node, reason := range before.Machines {
		w.alerts.keep(w.view(message.OfMachine(node, "", fencing.Readiness{Reason: reason}, time.Time{})))
	}
}

// maxDeliveries bounds Lately. A new leader repeats the deliveries beyond it.
const maxDeliveries = 200

type delivery struct {
	id string
	at time.Time
}

// deliveryID returns an ID that every leader derives alike from a timeline entry.
func deliveryID(kase string, reason fencing.Reason, at time.Time) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", kase, reason, at.UnixMicro()))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

// record returns the deliveries that a new leader would otherwise repeat or not know about.
func (q *queue) record(now time.Time) channelRecord {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.delivered = slices.DeleteFunc(q.delivered, func(d delivery) bool { return now.Sub(d.at) > 2*message.ReplayFor })
	s := channelRecord{Open: map[string]string{}, Machines: maps.Clone(q.machines), Ill: maps.Clone(q.ill), Storm: q.storm}
	for _, d := range q.delivered {
		s.Lately = append(s.Lately, d.id)
	}
	return s
}

func (q *queue) resume(before channelRecord) {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.Copy(q.machines, before.Machines)
	maps.Copy(q.ill, before.Ill)
	q.storm = before.Storm
}

// sentBefore reports whether the previous leader has sent n.
func (w *worker) sentBefore(n *message.Notice) bool {
	if n.Kind == message.Machine && !n.Over && w.previous.Machines[n.Node] == n.Entry.Reason && n.Entry.Reason != "" {
		delete(w.previous.Machines, n.Node) // Later reminders are sent.
		return true
	}
	if n.Kind == message.Illness {
		same := w.previous.Ill[n.Node] == n.Entry.Reason
		delete(w.previous.Ill, n.Node)
		return same
	}
	about := n.Case.Name
	if n.Kind == message.Workload {
		about = n.View("").Key
	}
	return n.Resumed && slices.Contains(w.previous.Lately, deliveryID(about, n.Entry.Reason, n.Entry.At))
}
