package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/internal/subject"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// maxKey stays below PagerDuty's limit of 255 characters.
const maxKey = 250

// subjectOf names what a notice is about: a case, a machine, a channel, the storm, and so on.
func subjectOf(v message.View) string {
	switch {
	case v.Key != "":
		return "workload/" + v.Key
	case v.Case != "":
		return "case/" + v.Case
	case v.Kind == message.Illness:
		return "illness/" + v.Node
	case v.Node+v.Provider != "":
		return "machine/" + machineOf(v)
	case v.Channel != "":
		return "channel/" + v.Channel
	case v.Kind == message.Controller:
		return "controller/" + v.Reason
	case v.Kind == message.Test:
		return "test"
	}
	return "storm"
}

// machineOf names the machine, or the provider's problem, that a view is about.
func machineOf(v message.View) string {
	return subject.Name(v.Node, v.Provider, fencing.Reason(v.Reason))
}

// keyedView is a notice's view and the name of its pager alert.
type keyedView struct {
	message.View
	alert string
	// continued is set if the node's next case continues the alert about its flapping.
	continued bool
	// final is set for a final warning, and outlasting has the alerts of such warnings that the end of the case must not resolve.
	final      bool
	outlasting []string
}

// flappingAlert names the pager alert that covers all the cases of a flapping node.
func flappingAlert(node string) string { return "flapping/" + node }

// alertOf names the pager alert of a notice. A subject's warnings share one alert. Each critical
// reason has its own, and so has each return of a critical hold, because a pager notifies nobody of
// an event for an alert that is already open.
func alertOf(v message.View, timeline []fencing.Entry) string {
	alert := subjectOf(v)
	if v.Kind == message.Controller {
		return alert // The subject includes the reason.
	}
	if v.Reason == string(fencing.ReasonFlapping) {
		return flappingAlert(v.Node)
	}
	if isCritical(v) && v.Reason != "" {
		alert += "/" + v.Reason
		holds := 0
		for _, e := range timeline {
			if message.IsHold(e) && string(e.Reason) == v.Reason && !e.At.After(v.At) {
				holds++
			}
		}
		if holds > 1 {
			alert += fmt.Sprint("/", holds)
		}
	}
	return alert
}

// isCritical reports whether v is a critical notice that does not end its subject.
func isCritical(v message.View) bool { return v.Severity == fencing.Critical.String() && !v.Over }

// alertKey returns the pager's key for an alert. It differs between clusters. It must be the same
// for every leader and version, or alerts that another one opened would never be resolved.
func (w *worker) alertKey(alert string) string {
	key := "nodefence/"
	if cluster := cmp.Or(w.ch.Cluster, w.s.Installation); cluster != "" {
		key += cluster + "/"
	}
	if key += alert; len(key) > maxKey {
		return fmt.Sprintf("nodefence/%x", sha256.Sum256([]byte(key)))
	}
	return key
}

// markOpen notes that the alert of v may be open.
func (q *queue) markOpen(v keyedView) {
	q.mu.Lock()
	defer q.mu.Unlock()
	about := subjectOf(v.View)
	if q.open[about] == nil {
		q.open[about] = map[string]message.View{}
	}
	q.open[about][v.alert] = v.View
}

// isOpen reports whether the alert of v may be open. For a resolution, any alert of its subject counts.
func (q *queue) isOpen(v keyedView) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	alerts := q.open[subjectOf(v.View)]
	_, open := alerts[v.alert]
	return open || v.Over && len(alerts) > 0
}

// resolve queues the resolution of one of a subject's alerts, if it may be open.
func (q *queue) resolve(subject, alert string, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	v, open := q.open[subject][alert]
	if !open {
		return
	}
	delete(q.open[subject], alert)
	if len(q.open[subject]) == 0 {
		delete(q.open, subject)
	}
	v.Over = true
	it := &item{view: v, subject: subject, alert: alert, silent: true, critical: alert != subject, expires: now.Add(maxImportantAge), reached: map[string]bool{}}
	q.items = append(q.items, it)
	q.makeRoom(it) // It can displace only a silent or critical item, which a channel that is this far behind has reported.
}

// unresolved returns a notice for each alert that may be open, including those whose resolution is
// still queued.
func (q *queue) unresolved() map[string]message.View {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := map[string]message.View{}
	for _, it := range q.items {
		if it.view.Over {
			all[it.alert] = it.view
		}
	}
	for _, alerts := range q.open {
		maps.Copy(all, alerts)
	}
	return all
}

// resolveAll resolves the alerts of a removed channel or renamed cluster, because no other worker will.
func (w *worker) resolveAll(term context.Context) {
	ctx, cancel := context.WithTimeout(term, resolveAllTimeout)
	defer cancel()
	now := w.s.Now()
	if w.ch.Kind == config.Alertmanager {
		alerts := w.wantedAlerts(now)
		for i := range alerts {
			alerts[i].until = firstEnd(alerts[i].until, now)
		}
		_ = w.attempt(ctx, func(ctx context.Context, c providers.Credentials) (bool, error) { // On failure, the alerts expire.
			if len(alerts) == 0 {
				return false, nil
			}
			return true, w.postAlerts(ctx, c, alerts)
		})
		return
	}
	if w.ch.Kind == config.Webhook || w.to.digests {
		return // It keeps no alerts.
	}
	last := newWorker(w.s, w.ch, w.conditions) // The channel's next worker may need the queue.
	for alert, v := range w.queue.unresolved() {
		v.Over = true
		last.queue.items = append(last.queue.items, &item{view: v, alert: alert, silent: true, expires: now.Add(resolveAllTimeout)})
	}
	last.drain(ctx)
}
