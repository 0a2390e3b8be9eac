package notify

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// A pager rings only for a new incident, so one that outlasts its problem swallows the next page. This file derives a case's
// incidents from its conditions.

// aboutCase reports whether a notice carries the current state of a case.
func aboutCase(n *message.Notice) bool { return n.Case.Name != "" && n.Kind != message.Workload }

func heldNotice(kase *fencing.Case, e fencing.Entry) message.Notice {
	return message.Notice{Kind: message.Held, Entry: e, Node: kase.Node, Group: kase.Group, Case: *kase}
}

// syncIncidents opens and resolves the incidents of a case to match its conditions. Critical ones, apart from the forecast, stay open
// until the case closes, because someone must check the data. The caller holds the notifier's lock.
func (w *worker) syncIncidents(n *message.Notice, now time.Time) {
	if w.ch.Kind == config.Alertmanager {
		return
	}
	kase, subject := &n.Case, "case/"+n.Case.Name
	w.syncFinalWarnings(n, now)
	if !kase.Open() {
		return
	}
	hold := kase.Hold.Alert(now)
	// The problem of a hold that another alert covers has not ended.
	blocked := kase.Held() && (hold.Severity > fencing.Info || kase.Hold.InOutageAlert())
	var forecasts []fencing.Reason
	for _, c := range caseConditions(*kase, now) {
		if e := c.notice.Entry; c.until.IsZero() && e.Reason.IsForecast() && e.Severity > fencing.Info {
			forecasts = append(forecasts, e.Reason)
		}
	}
	ringing := slices.ContainsFunc(kase.Timeline, func(e fencing.Entry) bool {
		return message.IsOneOff(e) && !message.IsFinal(e) && message.OneOffEnd(e, now).IsZero()
	})
	warns := (blocked && hold.Reason != fencing.ReasonFlapping) || message.DownAfterStorm(kase)
	if !warns && !ringing && len(forecasts) == 0 && !kase.Storage.MayBeInEffect() {
		w.queue.resolve(subject, subject, now)
	}
	if !blocked && slices.ContainsFunc(kase.Timeline, message.IsHold) { // A case may continue its predecessor's alert before its own first hold.
		w.queue.resolve(subject, flappingAlert(kase.Node), now)
	}
	if !slices.Contains(forecasts, fencing.ReasonDetachAhead) {
		w.queue.resolve(subject, subject+"/"+string(fencing.ReasonDetachAhead), now)
	}
	// A hold that returns is not announced again, but needs its incident back. The previous leader may not have sent that.
	returned := blocked && hold.Severity == fencing.Warning && kase.Hold.AlertedAt.Before(kase.Hold.Since)
	if page := heldNotice(kase, hold); returned && w.ch.Wants(page) {
		if v := w.view(page); n.Resumed || !w.queue.isOpen(v) {
			w.push(v, true, now)
		}
	}
}

// syncFinalWarnings sends and resolves the final warnings of a case. A new leader repeats them to pagers, which ignore duplicates.
func (w *worker) syncFinalWarnings(n *message.Notice, now time.Time) {
	var seen []fencing.Reason
	for _, e := range slices.Backward(n.Case.Timeline) {
		if !message.IsFinal(e) || slices.Contains(seen, e.Reason) || !w.ch.Wants(heldNotice(&n.Case, e)) {
			continue
		}
		seen = append(seen, e.Reason)
		page := heldNotice(&n.Case, e)
		page.Resumed = n.Resumed
		v := w.view(page)
		v.alert += "/" + v.Reason
		v.final = true
		switch {
		case !message.OneOffEnd(e, now).IsZero():
			if n.Resumed && now.Sub(e.At) < maxAge { // The previous leader may have stopped before it recorded the incident.
				w.queue.markOpen(v)
			}
			w.queue.resolve(subjectOf(v.View), v.alert, now)
		case n.Resumed || !w.queue.isOpen(v):
			unrecorded := now.Sub(e.At) > 2*message.ReplayFor // The record lists no delivery of this age.
			w.push(v, unrecorded || w.sentBefore(&page), now)
		}
	}
}

// outlasting returns the incidents that the end of a case leaves open.
func outlasting(kase *fencing.Case, now time.Time) (alerts []string) {
	for _, e := range kase.Timeline {
		if message.IsFinal(e) && message.OneOffEnd(e, now).IsZero() {
			alerts = append(alerts, "case/"+kase.Name+"/"+string(e.Reason))
		}
	}
	return alerts
}

// scheduleExpiry looks at a case again when its next one-off warning ends, because no decision marks that. The caller holds n.mu.
func (n *Notifier) scheduleExpiry(kase fencing.Case, now time.Time) {
	if earlier := n.expiries[kase.Name]; earlier != nil {
		earlier.Stop()
		delete(n.expiries, kase.Name)
	}
	i := slices.IndexFunc(kase.Timeline, func(e fencing.Entry) bool { return message.IsOneOff(e) && message.OneOffEnd(e, now).IsZero() })
	if i < 0 {
		return
	}
	var timer *time.Timer
	timer = time.AfterFunc(kase.Timeline[i].At.Add(message.OneOffFor).Sub(now), func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.expiries[kase.Name] == timer {
			n.broadcastLocked("", message.Notice{Kind: message.Detail, Node: kase.Node, Group: kase.Group, Case: kase, Quiet: true})
		}
	})
	n.expiries[kase.Name] = timer
}
