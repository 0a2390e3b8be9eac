package notify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

const (
	// resendEvery is the interval for resending active alerts, which Alertmanager requires of its
	// clients.
	resendEvery = time.Minute
	// activeFor is how long an alert stays active without being resent. It outlasts a change of
	// leader.
	activeFor = 5 * time.Minute
	// machineActiveFor replaces activeFor for healthy machines, which a new leader checks only
	// later.
	machineActiveFor = time.Hour
	// These limits keep a request below the megabyte that many proxies accept. maxDescription is in
	// characters.
	maxAlertsPerRequest, maxDescription = 100, 4000
	testDuration                        = time.Minute
	// lateFor is how long a critical alert fires that ended before Alertmanager received it. It
	// outlasts the usual group_wait, during which a resolved alert notifies nobody.
	lateFor = 2 * time.Minute
	// batchDelay is how long a change waits for further changes.
	batchDelay = 500 * time.Millisecond
)

// alert is a PostableAlert of Alertmanager's API v2.
type alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
	// late is set if the alert has ended but is sent as firing.
	late bool
}

// syncAlerts keeps Alertmanager's alerts equal to the conditions until ctx ends.
func (w *worker) syncAlerts(ctx context.Context) {
	backoff := retries()
	for {
		var err error
		generation := w.generation.Load()
		alerts := w.wantedAlerts(w.s.Now())
		if failing, _ := w.health.get(); len(alerts) > 0 || failing != nil {
			err = w.attempt(ctx, func(ctx context.Context, c providers.Credentials) (bool, error) {
				return true, w.postAlerts(ctx, c, alerts)
			})
		}
		if err != nil {
			if !w.backOff(ctx, backoff.Step(), sender.AsFailure(err).After) {
				return
			}
			continue
		}
		w.markFired(alerts)
		w.synced.Store(generation)
		backoff = retries()
		select {
		case <-ctx.Done():
			return
		case <-time.After(resendEvery):
		case <-w.wakes:
			if !sleep(ctx, batchDelay) {
				return
			}
		}
	}
}

// wantedAlerts returns the channel's active and resolved alerts. It keeps only the latest of those
// with equal labels, because an earlier resolution would resolve it again.
func (w *worker) wantedAlerts(now time.Time) []alert {
	var all []alert
	at := map[string]int{}
	for _, c := range w.conditions.all() {
		if !w.ch.Wants(c.notice) {
			continue
		}
		a := makeAlert(&w.ch, c, now)
		labels := fmt.Sprint(a.Labels) // fmt sorts the keys.
		if i, known := at[labels]; known {
			if !a.StartsAt.Before(all[i].StartsAt) {
				all[i] = a
			}
			continue
		}
		at[labels] = len(all)
		all = append(all, a)
	}
	maps.DeleteFunc(w.firing, func(labels string, _ time.Time) bool { _, known := at[labels]; return !known })
	for labels, i := range at {
		if all[i].Labels["severity"] == "critical" {
			w.keepFiring(labels, &all[i], now)
		}
	}
	return slices.DeleteFunc(all, func(a alert) bool { return now.Sub(a.EndsAt) > endedFor })
}

// keepFiring delays the end of a critical alert that Alertmanager has never seen firing. If the alert
// started under the previous leader and has already ended, that leader is assumed to have sent it.
func (w *worker) keepFiring(labels string, a *alert, now time.Time) {
	until, known := w.firing[labels]
	switch ended := !a.EndsAt.After(now); {
	case !ended:
		w.firing[labels] = until
	case !known && a.StartsAt.Before(w.started):
	case until.Before(a.StartsAt):
		w.firing[labels] = until
		a.EndsAt, a.late = now.Add(lateFor).UTC(), true
	case until.After(a.EndsAt):
		a.EndsAt = until
	}
}

// markFired notes that Alertmanager has accepted the alerts.
func (w *worker) markFired(alerts []alert) {
	for _, a := range alerts {
		labels := fmt.Sprint(a.Labels)
		if until, critical := w.firing[labels]; a.late {
			w.firing[labels] = a.EndsAt
		} else if critical && until.Before(a.StartsAt) {
			w.firing[labels] = a.StartsAt
		}
	}
}

// makeAlert returns the alert for c. Its labels do not change while it is active.
func makeAlert(ch *config.Channel, c condition, now time.Time) alert {
	v := c.notice.View("")
	labels := map[string]string{
		"alertname": c.name, "severity": strings.ToLower(v.Severity), "reason": v.Reason,
		"node": v.Node, "group": v.Group, "case": v.Case, "channel": v.Channel, "cluster": ch.Cluster,
		"namespace": v.Namespace, "workload": v.Workload,
	}
	if c.name == alertDown { // One alert covers the outage, whatever its reason and node.
		delete(labels, "reason")
		delete(labels, "node")
	}
	maps.DeleteFunc(labels, func(_, value string) bool { return value == "" })
	text, err := ch.Text(v)
	if err != nil {
		text = v.Title
	}
	annotations := map[string]string{"summary": v.Title, "description": message.Cut(text, maxDescription), "runbook_url": runbookURL(c.name, c.notice.Entry.Reason)}
	a := alert{Labels: labels, Annotations: annotations, StartsAt: c.since.UTC(), EndsAt: c.until.UTC()}
	if c.until.IsZero() {
		a.EndsAt = now.Add(activeFor).UTC()
		if c.name == alertMachine {
			a.EndsAt = now.Add(machineActiveFor).UTC()
		}
	}
	if a.EndsAt.Before(a.StartsAt) {
		a.EndsAt = a.StartsAt
	}
	return a
}

// alertsURL returns the API endpoint for a base URL, or for one copied from a browser or from
// Prometheus.
func alertsURL(text string) string {
	const api = "/api/v2/alerts"
	text, _, _ = strings.Cut(text, "#")
	return strings.TrimSuffix(strings.TrimSuffix(text, "/"), api) + api
}

// postAlerts sends alerts in batches. It continues after a rejected batch, because an alert that is
// not resent expires as if it were resolved.
func (w *worker) postAlerts(ctx context.Context, c providers.Credentials, alerts []alert) error {
	header := http.Header{"Content-Type": {"application/json"}}
	if c.Password != "" {
		header.Set("Authorization", sender.BasicAuth(c.Username, c.Password))
	}
	var failed error
	requests := slices.Collect(slices.Chunk(alerts, maxAlertsPerRequest))
	if len(requests) == 0 {
		requests = [][]alert{{}} // An empty request tests the channel.
	}
	for _, batch := range requests {
		body, _ := json.Marshal(batch) // Strings and times always encode.
		a, err := w.post(ctx, alertsURL(w.ch.URL), header, body)
		if err == nil && bytes.HasPrefix(bytes.TrimSpace(a.Body), []byte("<")) {
			err = sender.ErrUnconfirmed // For example, a login page.
		}
		failed = cmp.Or(failed, err)
		if _, answered := errors.AsType[sender.Failure](err); err != nil && !answered {
			break // The other requests would only time out too.
		}
	}
	return failed
}
