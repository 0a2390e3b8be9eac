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

// sent is what the next leader has to know of a channel: what was sent follows from no case, and a case
// may be deleted while nobody leads.
type channelRecord struct {
	// Lately names what was sent in the last minutes.
	Lately []string `json:"lately,omitempty"`
	// Open are the cases of which the service keeps an alert, by name, with their nodes.
	Open map[string]string `json:"open,omitempty"`
	// Machines are those that people were told could not be fenced, by node, with the reason.
	Machines map[string]fencing.Reason `json:"machines,omitempty"`
	// Ill are the nodes that people were told are ill, with the reason.
	Ill map[string]fencing.Reason `json:"ill,omitempty"`
	// Storm is when people were last told of a storm that goes on.
	Storm time.Time `json:"storm,omitzero"`
	// Fails and Misses are how the channel stands.
	Fails  *outage `json:"fails,omitempty"`
	Misses *outage `json:"misses,omitempty"`
}

// stormKey is that of a storm in what a channel was told.
const stormKey = "/" + string(fencing.ReasonStorm)

// Record gives what was sent, to be stored for the next leader.
func (n *Notifier) Record() []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := map[string]channelRecord{}
	for name, w := range n.workers {
		all[name] = w.record()
	}
	return n.record.of(all)
}

// Resume takes in what the last leader has recorded, before it is told of any case. What cannot be read is
// none: people are told twice then, and not never.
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

// Settle ends the alerts of cases and Nodes that are gone, once the new leader has told of all that are there.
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

// settleIllness ends what the last leader has said of nodes that this one has not found ill.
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

// sent gives what the channel has sent, and how it stands.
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

// resume goes on from where the last leader's channel was.
func (w *worker) resume(before channelRecord) {
	w.previous = before
	w.previous.Machines = maps.Clone(before.Machines) // it is used up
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

// mostSent bounds how many messages a new leader can know to have been sent. Those beyond are sent twice.
const maxDeliveries = 200

// delivery is a notice that has arrived.
type delivery struct {
	id string
	at time.Time
}

// idOf is the same for what is said by one leader and found by the next.
func deliveryID(kase string, reason fencing.Reason, at time.Time) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", kase, reason, at.UnixMicro()))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

// sent gives what has arrived and follows from no case, or would be told again by a new leader.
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

// sentBefore tells whether the last leader has sent what a new one finds: in a case, or of a machine.
func (w *worker) sentBefore(n *message.Notice) bool {
	if n.Kind == message.Machine && !n.Over && w.previous.Machines[n.Node] == n.Entry.Reason && n.Entry.Reason != "" {
		delete(w.previous.Machines, n.Node) // it is told again when it is due again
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
