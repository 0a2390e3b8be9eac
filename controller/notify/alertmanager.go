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
	// resendEvery is how often Alertmanager is told that an alert is active still, as its
	// clients must.
	resendEvery = time.Minute
	// activeFor is how long an alert stays active of which nothing more is heard: longer than
	// a new leader needs.
	activeFor = 5 * time.Minute
	// machineActiveFor is the same for a healthy node's machine, which a new leader reads only
	// after a while.
	machineActiveFor = time.Hour
	// alertsAtOnce and alertText, in characters, keep a request below the megabyte that many
	// proxies take.
	maxAlertsPerRequest, maxDescription = 100, 4000
	// testLasts is how long the alert of a test is active.
	testDuration = time.Minute
	// settle is how long changes wait for others.
	batchDelay = 500 * time.Millisecond
)

// alert is Alertmanager's PostableAlert (its OpenAPI description, version 2).
type alert struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
}

// keepAlerts keeps Alertmanager's alerts as the board is, until ctx ends.
func (w *worker) syncAlerts(ctx context.Context) {
	backoff := retries()
	for {
		var err error
		alerts := w.wantedAlerts(w.s.Now())
		if failing, _ := w.health.get(); len(alerts) > 0 || failing != nil {
			err = w.attempt(ctx, func(ctx context.Context, c providers.Credentials) (bool, error) {
				return true, w.postAlerts(ctx, c, alerts)
			})
		}
		if err != nil {
			if !sleep(ctx, max(backoff.Step(), sender.AsFailure(err).After)) {
				return
			}
			continue
		}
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

// wantedAlerts gives those that people want, active and ended. Of what was so more than once only the
// last time counts: to Alertmanager it is one alert, and an old end would end it again.
func (w *worker) wantedAlerts(now time.Time) []alert {
	var all []alert
	at := map[string]int{}
	for _, c := range w.conditions.all() {
		if !w.ch.Wants(c.notice) {
			continue
		}
		a := makeAlert(&w.ch, c, now)
		labels := fmt.Sprint(a.Labels) // in the order of their names
		if i, known := at[labels]; known {
			if !a.StartsAt.Before(all[i].StartsAt) {
				all[i] = a
			}
			continue
		}
		at[labels] = len(all)
		all = append(all, a)
	}
	return all
}

// makeAlert gives an alert whose labels stay the same from its begin to its end.
func makeAlert(ch *config.Channel, c condition, now time.Time) alert {
	v := c.notice.View("")
	labels := map[string]string{
		"alertname": c.name, "severity": strings.ToLower(v.Severity), "reason": v.Reason,
		"node": v.Node, "group": v.Group, "case": v.Case, "channel": v.Channel, "cluster": ch.Cluster,
		"namespace": v.Namespace, "workload": v.Workload,
	}
	if c.name == alertDown { // one outage, whatever it waits for, and by whichever node it goes on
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

// alertsAt gives the address for alerts, of Alertmanager's own or of one that was copied from a browser or from
// Prometheus.
func alertsURL(text string) string {
	const api = "/api/v2/alerts"
	text, _, _ = strings.Cut(text, "#")
	return strings.TrimSuffix(strings.TrimSuffix(text, "/"), api) + api
}

// postAlerts sends alerts in requests that a proxy takes. One that is refused does not keep the
// others: an alert that is not sent again expires as if it were over.
func (w *worker) postAlerts(ctx context.Context, c providers.Credentials, alerts []alert) error {
	header := http.Header{"Content-Type": {"application/json"}}
	if c.Password != "" {
		header.Set("Authorization", sender.BasicAuth(c.Username, c.Password))
	}
	var failed error
	requests := slices.Collect(slices.Chunk(alerts, maxAlertsPerRequest))
	if len(requests) == 0 {
		requests = [][]alert{{}} // whether it works is seen without any, too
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
