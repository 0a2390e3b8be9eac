package notify

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/internal/subject"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// machineAlert holds the labels of an Alertmanager alert about a machine. No case records such an alert, so the next leader
// needs them to keep it firing until it has checked the machine, and to resolve it.
type machineAlert struct {
	Reason fencing.Reason `json:"reason"`
	Group  string         `json:"group"`
	Since  time.Time      `json:"since"`
	// Info is set unless the alert is a warning.
	Info bool `json:"info,omitempty"`
}

// machineAlerts returns the alerts about machines that may be open, by subject.Name.
func (cs *conditions) machineAlerts() map[string]machineAlert {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	open := map[string]machineAlert{}
	for _, all := range cs.about {
		for i := range all {
			if c := &all[i]; c.notice.Kind == message.Machine && c.until.IsZero() {
				open[subject.Name(c.notice.Node, c.notice.Provider, c.notice.Entry.Reason)] = machineAlert{c.notice.Entry.Reason, c.notice.Group, c.since, c.notice.Entry.Severity == fencing.Info}
			}
		}
	}
	return open
}

// inherit continues the previous leader's alerts.
func (cs *conditions) inherit(alerts map[string]machineAlert) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for name, a := range alerts {
		n := subject.Notice(name, a.Group, a.Reason, a.Since)
		if a.Info {
			n.Entry.Severity = fencing.Info
		}
		cs.about["machine/"+name] = []condition{{name: machineAlertName(n.Provider, a.Reason), notice: n, since: a.Since}}
	}
}

// MustPage reports whether an Info notice about machines must be a warning instead: because no channel would deliver it, or because
// the page about its subject is already open.
func (n *Notifier) MustPage(info message.Notice) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	name := subject.Name(info.Node, info.Provider, info.Entry.Reason)
	accepted := false
	for _, w := range n.workers {
		if w.queue.isOpen(w.view(info)) {
			return true
		}
		accepted = accepted || w.ch.Wants(info) && !w.pager.Load() && !w.failsToReport(name)
	}
	return !accepted || n.conditions.warns("machine/"+name)
}

// failsToReport reports whether an outage keeps the channel from delivering the named alert. Alertmanager gets it when it returns.
func (w *worker) failsToReport(name string) bool {
	failing, _ := w.health.get()
	w.queue.mu.Lock()
	defer w.queue.mu.Unlock()
	return w.ch.Kind != config.Alertmanager && failing != nil && failing.Escalated && w.queue.machines[name] == ""
}

// warns reports whether a subject has an active warning.
func (cs *conditions) warns(key string) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return slices.ContainsFunc(cs.about[key], func(c condition) bool { return c.until.IsZero() && c.notice.Entry.Severity > fencing.Info })
}
