package notify

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// The limits of the services, in characters.
const (
	pagerDutySummary    = 1024
	opsgenieMessage     = 130
	opsgenieDescription = 15000
)

// recorder keeps what was answered to a library that tells it only in its own words.
type recorder struct{ answer providers.Answer }

// RoundTrip makes one request.
func (r *recorder) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := Bounded{}.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	body, _ := io.ReadAll(resp.Body) // cut where it does not end
	_ = resp.Body.Close()
	r.answer = providers.Answer{Status: resp.StatusCode, Header: resp.Header, Body: body}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

// pagerDuty speaks the Events API, version 2: a trigger under the key of an open incident adds to
// it, and a resolve ends it.
func pagerDuty(s *pagerduty.Service) func(context.Context, *outgoing) (string, error) {
	// The library forgets its defaults where the URL has none.
	if s.Config.Host == "" {
		s.Config.Host = "events.pagerduty.com"
	}
	if s.Config.Port == 0 {
		s.Config.Port = 443
	}
	return func(ctx context.Context, m *outgoing) (string, error) {
		r := &recorder{}
		s.SetHTTPClient(&http.Client{Transport: r, CheckRedirect: outward.CheckRedirect})
		params := types.Params{"severity": urgent(&m.view, "info", "warning", "critical"), "dedup_key": alertKey(m.view), "action": "trigger"}
		if m.view.Over {
			params["action"] = "resolve"
		}
		if s.Config.Source == "default" {
			params["source"] = cmp.Or(m.view.Node, m.view.Cluster, "nodefence")
		}
		err := guarded(func() error { return s.SendWithContext(ctx, headlined(m, pagerDutySummary), &params) })
		if r.answer.Status == 0 && err != nil {
			return "", explain(err)
		}
		if err := statusError(r.answer, time.Now(), http.StatusBadRequest); err != nil {
			return "", unlessAbout(err, r.answer, "routing key", "routing_key")
		}
		if r.answer.Status != http.StatusAccepted {
			return "", failure{text: fmt.Sprintf("the service returned status %d, but PagerDuty accepts an event with 202; check that the URL points to PagerDuty", r.answer.Status)}
		}
		return said(r.answer), nil
	}
}

// headlined is the whole text, which begins with what a lock screen is to show.
func headlined(m *outgoing, limit int) string {
	if strings.HasPrefix(m.text, m.view.Title) && strings.HasPrefix(m.headline(lockScreen), m.view.Title) {
		return message.Cut(m.text, limit)
	}
	return message.Cut(m.headline(lockScreen)+"\n"+m.rest(limit), limit)
}

// lockScreen is how many characters a phone shows of a message before it is unlocked.
const lockScreen = 100

func opsgenieURL(c *opsgenie.Config) string {
	return fmt.Sprintf("https://%s:%d/v2/alerts", c.Host, c.Port)
}

// opsgenieAt speaks the Alert API of Opsgenie, which Jira Service Management has taken over: an alert
// of an open one's alias only counts it up.
func opsgenieAt(to string, c *opsgenie.Config) func(context.Context, *outgoing) (string, error) {
	header := http.Header{"Authorization": {"GenieKey " + c.APIKey}}
	return func(ctx context.Context, m *outgoing) (string, error) {
		alias := strings.ReplaceAll(alertKey(m.view), "/", ":") // it is a part of a path
		target := to
		body := any(map[string]string{"source": "nodefence", "note": m.headline(opsgenieMessage)})
		if m.view.Over {
			target += "/" + url.PathEscape(alias) + "/close?identifierType=alias"
		} else {
			body = opsgenie.AlertPayload{
				Message: m.headline(opsgenieMessage), Description: message.Cut(strings.TrimSpace(m.text+"\n"+c.Description), opsgenieDescription), Alias: alias,
				Responders: c.Responders, VisibleTo: c.VisibleTo, Actions: c.Actions, Tags: c.Tags, Details: c.Details,
				Entity: cmp.Or(c.Entity, m.view.Node), Source: cmp.Or(c.Source, "nodefence"), User: c.User, Note: c.Note,
				Priority: cmp.Or(c.Priority, urgent(&m.view, "P5", "P3", "P1")),
			}
		}
		a, err := ask(ctx, http.MethodPost, target, header, body)
		if err == nil {
			err = unlessAbout(statusError(a, time.Now(), http.StatusBadRequest, http.StatusUnprocessableEntity), a, "authenticat", "apikey", "api key")
		}
		if err == nil && a.Status != http.StatusAccepted && !bytes.Contains(a.Body, []byte("requestId")) {
			err = failure{text: fmt.Sprintf("the service returned status %d, but the alert API accepts an alert with 202; check that the URL points to that API", a.Status)}
		}
		if err != nil {
			return "", err
		}
		return said(a), nil
	}
}
