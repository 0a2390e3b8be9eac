package notify

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/clock"
	"github.com/nodefence/nodefence/controller/internal/subject"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// channelRecord is what the next leader needs to know about a channel. Cases do not show what was
// sent, and may be deleted while there is no leader.
type channelRecord struct {
	// Recent holds the IDs of recent deliveries.
	Recent []string `json:"lately,omitempty"`
	// Open maps each case with an open alert to its node.
	Open map[string]string `json:"open,omitempty"`
	// Queued has those of them with a page that is not delivered yet.
	Queued map[string]bool `json:"queued,omitempty"`
	// Paged has the cases whose page the channel has delivered. Only nodefence drill reads it.
	Paged map[string]bool `json:"paged,omitempty"`
	// Critical describes each critical alert of those cases, by the alert's name.
	Critical map[string]criticalRecord `json:"critical,omitempty"`
	// Machines maps the subject.Name of each alert about machines to the reason.
	Machines map[string]fencing.Reason `json:"machines,omitempty"`
	// Unpaged is true for those of them that were Info.
	Unpaged map[string]bool `json:"unpaged,omitempty"`
	// MachineAlerts replaces Machines for an Alertmanager.
	MachineAlerts map[string]machineAlert `json:"machineAlerts,omitempty"`
	// Degraded maps each node that was reported as degraded to the reason.
	Degraded map[string]fencing.Reason `json:"ill,omitempty"`
	// Storm is when the current storm was last reported.
	Storm time.Time `json:"storm,omitzero"`
	// Fails and Misses are the channel's health.
	Fails  *outage `json:"fails,omitempty"`
	Misses *outage `json:"misses,omitempty"`
}

// criticalRecord is a critical alert that is not resolved yet. It suffices to deliver and resolve
// the alert even if the case is deleted or its timeline is truncated.
type criticalRecord struct {
	Case   string         `json:"case"`
	Node   string         `json:"node"`
	Reason fencing.Reason `json:"reason"`
	// Undelivered is set if the notice is still queued. Only then are At and Message set.
	Undelivered bool      `json:"undelivered,omitempty"`
	At          time.Time `json:"at,omitzero"`
	Message     string    `json:"message,omitempty"`
}

func (c criticalRecord) notice() message.Notice {
	e := fencing.Entry{At: c.At, Severity: fencing.Critical, Reason: c.Reason, Message: c.Message}
	return message.Notice{Kind: message.Held, Entry: e, Node: c.Node, Case: fencing.Case{Name: c.Case, Node: c.Node}}
}

// settleAfter is how long a new leader has to find that a storm, or a node's degradation, continues.
const settleAfter = 5 * time.Minute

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
	if failing, _ := n.heartbeat.get(); failing != nil {
		all[message.HeartbeatChannel] = channelRecord{Fails: failing}
	}
	return n.record.of(all)
}

// Resume loads the previous leader's record. Call it before Notify. An unreadable record counts as
// empty, which repeats notifications instead of losing them.
func (n *Notifier) Resume(record []byte) {
	all := unpack(record)
	n.mu.Lock()
	defer n.mu.Unlock()
	for name, w := range n.workers {
		w.resume(all[name])
	}
	n.heartbeat.set(all[message.HeartbeatChannel].Fails, nil)
	for name, before := range all {
		if n.workers[name] != nil || name == message.HeartbeatChannel {
			n.resumeOutage(name, before.Fails)
			continue
		}
		if alerts := len(before.Open) + len(before.Machines) + len(before.Degraded); alerts > 0 {
			n.s.Log.Warn("a channel was removed from the configuration while there was no leader; if it was a pager, close its open alerts manually", zap.String("channel", name), zap.Int("alerts", alerts))
		}
		if before.Fails != nil && before.Fails.Escalated {
			n.forget(name)
		}
	}
}

// resumeOutage continues the warning about an outage, which would otherwise expire in Alertmanager. The caller holds n.mu.
func (n *Notifier) resumeOutage(channel string, o *outage) {
	if o == nil || !o.Escalated {
		return
	}
	notice := outageNotice(o.ChannelOutage)
	notice.Quiet = true
	n.broadcastLocked(channel, notice)
}

// Settle resolves the alerts of cases and Nodes that no longer exist. Call it after all existing
// cases have been passed to Notify.
func (n *Notifier) Settle(isCase, isNode func(name string) bool) {
	now := n.s.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	isGone := func(name string) bool {
		_, ofProvider := subject.Parse(name) // The periodic check settles those.
		return !ofProvider && !isNode(name)
	}
	stormy := false
	for _, w := range n.workers {
		for name, node := range w.previous.Open {
			if !isCase(name) {
				w.offer(message.OfDeleted(fencing.Case{Name: name, Node: node}, now), now)
			}
		}
		for node := range w.previous.Machines {
			if isGone(node) {
				w.offer(message.OfForgotten(node, now), now)
			}
		}
		for node := range w.previous.MachineAlerts {
			if isGone(node) {
				w.conditions.take(message.OfForgotten(node, now), now)
			}
		}
		stormy = stormy || !w.previous.Storm.IsZero()
		w.wake()
	}
	term, b := n.term, n.conditions
	if term == nil {
		return
	}
	n.running.Go(func() {
		if !clock.Sleep(term, settleAfter) {
			return
		}
		n.settleDegraded()
		if stormy && !b.sawStorm() {
			n.Notify(message.OfStorm(fencing.Entry{At: n.s.Now(), Reason: fencing.ReasonStormOver, Message: "it ended while nodefence had no leader"}))
		}
		// These resolutions are rarely needed, so they wait until whatever ended the last term no longer affects the channels.
		if clock.Sleep(term, settleAfter) {
			n.settleChannels()
		}
	})
}

// settleChannels resolves the alert about each channel that is not failing. The previous leader may have stopped before it had
// recorded that alert, or before it had delivered the resolution.
func (n *Notifier) settleChannels() {
	n.mu.Lock()
	defer n.mu.Unlock()
	states := map[string]*health{}
	for name, w := range n.workers {
		states[name] = &w.health
	}
	if n.s.Heartbeat != nil && n.s.Heartbeat() != (config.Heartbeat{}) {
		states[message.HeartbeatChannel] = &n.heartbeat
	}
	for name, state := range states {
		if failing, _ := state.get(); failing == nil {
			n.forget(name)
		}
	}
}

// WarnedMachines returns the subject.Name of each alert about machines that the previous leader left open on any channel.
func (n *Notifier) WarnedMachines() (nodes []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.workers {
		nodes = slices.AppendSeq(nodes, maps.Keys(w.previous.Machines))
		nodes = slices.AppendSeq(nodes, maps.Keys(w.previous.MachineAlerts))
	}
	return nodes
}

// settleDegraded resolves the previous leader's alerts for nodes that are no longer degraded.
func (n *Notifier) settleDegraded() {
	over := fencing.Entry{At: n.s.Now(), Reason: fencing.ReasonWell, Message: "it ended while nodefence had no leader"}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.workers {
		for node := range w.previous.Degraded {
			if !n.conditions.sawDegraded(node) {
				w.offer(message.OfDegraded(node, "", over), over.At)
			}
		}
		w.wake()
	}
}

func (w *worker) record() channelRecord {
	s := w.queue.record(w.s.Now())
	for alert, v := range w.queue.unresolved() {
		if v.Case == "" || v.Key != "" { // The alert about stuck workloads is not the case's own.
			continue
		}
		s.Open[v.Case] = v.Node
		if reason, critical := strings.CutPrefix(alert, subjectOf(v)+"/"); critical && !s.Critical[alert].Undelivered {
			reason, _, _ = strings.Cut(reason, "/")
			s.Critical[alert] = criticalRecord{Case: v.Case, Node: v.Node, Reason: fencing.Reason(reason)}
		}
	}
	if w.ch.Kind == config.Alertmanager {
		s.MachineAlerts = w.conditions.machineAlerts()
	}
	s.Paged = w.ledger.pagedCases(w.ch.Name)
	s.Fails, s.Misses = w.health.get()
	return s
}

func (w *worker) resume(before channelRecord) {
	w.previous = before
	w.previous.Machines = maps.Clone(before.Machines) // sentBefore deletes from it.
	w.health.set(before.Fails, before.Misses)
	w.queue.resume(before)
	w.conditions.inherit(before.MachineAlerts)
	if !before.Storm.IsZero() {
		w.lastNotified[stormKey] = before.Storm
		w.queue.markOpen(w.view(message.OfStorm(fencing.Entry{Reason: fencing.ReasonStorm})))
	}
	for name, reason := range before.Machines {
		if !before.Unpaged[name] {
			w.queue.markOpen(w.view(subject.Notice(name, "", reason, time.Time{})))
		}
	}
	for name, node := range before.Open {
		w.assumeOpen(message.OfDeleted(fencing.Case{Name: name, Node: node}, time.Time{}))
	}
	for _, alert := range slices.Sorted(maps.Keys(before.Critical)) {
		c := before.Critical[alert]
		v := keyedView{View: w.view(c.notice()).View, alert: alert}
		w.queue.markOpen(v)
		if c.Undelivered {
			w.replay(v, w.s.Now())
		}
	}
}

// replayCritical queues the critical notices of a case that the previous leader's record does not
// account for, however old they are. The record omits closed cases once their alerts are resolved,
// so for those only recent notices count.
func (w *worker) replayCritical(kase fencing.Case, now time.Time) {
	_, unresolved := w.previous.Open[kase.Name]
	for _, n := range w.criticalNotices(kase) {
		if kase.Open() && n.Entry.Reason == fencing.ReasonDetachAhead && !message.ForecastEnd(&kase, n.Entry).IsZero() {
			continue
		}
		n.Resumed = true
		missed := kase.Open() || (unresolved || now.Sub(n.Entry.At) < message.ReplayFor) && !w.sentBefore(&n)
		if v := w.view(n); missed && !w.queue.isOpen(v) {
			w.replay(v, now)
		}
	}
}

// mayHaveMissed reports whether the previous leader may not have delivered a case's warnings: the channel was failing, a page was
// still queued, or the record is older than the case's first page. This leader then sends those that are open (S14).
func (w *worker) mayHaveMissed(caseName string) bool {
	_, recorded := w.previous.Open[caseName]
	return w.previous.Fails != nil || w.previous.Queued[caseName] || !recorded
}

// replayWarnings queues the open warnings in a case's timeline if the channel may have missed them. The hold has its own notice.
func (w *worker) replayWarnings(kase fencing.Case, now time.Time) {
	if !kase.Open() || !w.mayHaveMissed(kase.Name) {
		return
	}
	for _, n := range message.PossiblySent(kase) {
		n.Resumed = true
		expired := now.Sub(n.Entry.At) >= maxAge
		if message.StillWarns(&kase, n.Entry, now) && !expired && w.ch.Wants(n) && !w.sentBefore(&n) {
			w.replay(w.view(n), now)
		}
	}
}

// replay queues a notice, and keeps the case's own notices from repeating it.
func (w *worker) replay(v keyedView, now time.Time) {
	w.push(v, false, now)
	w.previous.Recent = append(w.previous.Recent, deliveryID(v.Case, fencing.Reason(v.Reason), v.At))
}

// maxDeliveries bounds channelRecord.Recent. A new leader repeats the deliveries beyond it.
const maxDeliveries = 200

type delivery struct {
	id string
	at time.Time
}

// deliveryID returns an ID that every leader derives alike from a timeline entry.
func deliveryID(caseName string, reason fencing.Reason, at time.Time) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %s %d", caseName, reason, at.UnixMicro()))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

// recordDelivery notes a delivery for the next leader. The caller holds q.mu.
func (q *queue) recordDelivery(it *item) {
	switch v := it.view; {
	case v.Case+v.Key != "" && !it.silent:
		q.delivered = append(q.delivered, delivery{deliveryID(v.Case+v.Key, fencing.Reason(v.Reason), v.At), v.At})
		q.delivered = q.delivered[max(0, len(q.delivered)-maxDeliveries):]
	case v.Kind == message.Storm && v.Over:
		q.storm = time.Time{}
	case v.Kind == message.Storm:
		q.storm = v.At
	case v.Kind == message.Illness && v.Over:
		delete(q.degraded, v.Node)
	case v.Kind == message.Illness:
		q.degraded[v.Node] = fencing.Reason(v.Reason)
	case v.Kind == message.Machine && v.Over:
		delete(q.machines, machineOf(v))
		delete(q.unpaged, machineOf(v))
	case v.Kind == message.Machine:
		q.machines[machineOf(v)] = fencing.Reason(v.Reason)
		q.unpaged[machineOf(v)] = v.Severity == fencing.Info.String()
	}
}

// record returns what a new leader must not repeat, and the pages that it must deliver.
func (q *queue) record(now time.Time) channelRecord {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.delivered = slices.DeleteFunc(q.delivered, func(d delivery) bool { return now.Sub(d.at) > 2*message.ReplayFor })
	s := channelRecord{Open: map[string]string{}, Critical: map[string]criticalRecord{}, Machines: maps.Clone(q.machines), Degraded: maps.Clone(q.degraded), Storm: q.storm}
	s.Unpaged, s.Queued = maps.Clone(q.unpaged), map[string]bool{}
	for _, d := range q.delivered {
		s.Recent = append(s.Recent, d.id)
	}
	for _, it := range q.items {
		switch v := it.view; {
		case v.Case == "":
		case isCritical(v):
			s.Critical[it.alert] = criticalRecord{Case: v.Case, Node: v.Node, Reason: fencing.Reason(v.Reason), Undelivered: true, At: v.At, Message: v.Message}
		case pageKey(v) != "" && !v.Again:
			s.Queued[v.Case] = true
		}
	}
	return s
}

func (q *queue) resume(before channelRecord) {
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.Copy(q.machines, before.Machines)
	maps.Copy(q.unpaged, before.Unpaged)
	maps.Copy(q.degraded, before.Degraded)
	q.storm = before.Storm
}

// sentBefore reports whether the previous leader has sent n.
func (w *worker) sentBefore(n *message.Notice) bool {
	if n.Kind == message.Machine {
		machine := subject.Name(n.Node, n.Provider, n.Entry.Reason)
		same := !n.Over && w.previous.Machines[machine] == n.Entry.Reason
		escalated := w.previous.Unpaged[machine] && n.Entry.Severity > fencing.Info
		delete(w.previous.Machines, machine) // Later reminders are sent.
		return same && !escalated
	}
	if n.Kind == message.Illness {
		same := w.previous.Degraded[n.Node] == n.Entry.Reason
		delete(w.previous.Degraded, n.Node)
		return same
	}
	about := n.Case.Name
	if n.Kind == message.Workload {
		about = n.View("").Key
	}
	return n.Resumed && slices.Contains(w.previous.Recent, deliveryID(about, n.Entry.Reason, n.Entry.At))
}
