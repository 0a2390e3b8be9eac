// Package pagerduty opens and resolves alerts with PagerDuty's Events API v2.
package pagerduty

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/pagerduty"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
)

// maxSummary is PagerDuty's limit, in characters.
const maxSummary = 1024

var keyPath = regexp.MustCompile(`^/[A-Za-z0-9]{32}$`)

// Sender sends events to one integration.
type Sender struct{ config pagerduty.Config }

// New returns the sender for a pagerduty:// URL.
func New(u url.URL) (*Sender, error) {
	s, path := &Sender{}, u.Path
	u.Path = "/" + strings.Repeat("0", 32) // Shoutrrr accepts only hexadecimal keys; PagerDuty also issues others.
	if !keyPath.MatchString(path) || s.config.SetURL(&u) != nil || s.config.Details != "" && !json.Valid([]byte(s.config.Details)) {
		return nil, sender.ErrURL
	}
	s.config.IntegrationKey = path[1:]
	return s, nil
}

// Send triggers or resolves the alert m.Key. A trigger for an open alert only adds to its log.
func (s *Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	c := s.config
	event := pagerduty.EventPayload{
		RoutingKey: c.IntegrationKey, EventAction: "trigger", DedupKey: m.Key, Client: c.Client, ClientURL: c.ClientURL,
		Payload: pagerduty.Payload{
			Summary: m.Full(maxSummary), Severity: m.BySeverity("info", "warning", "critical"), Source: cmp.Or(c.Source, m.View.Node, m.View.Cluster, "nodefence"),
		},
	}
	if m.View.Over {
		event.EventAction = "resolve"
	}
	to := fmt.Sprintf("https://%s:%d/v2/enqueue", cmp.Or(c.Host, "events.pagerduty.com"), cmp.Or(c.Port, 443))
	a, err := sender.JSON(ctx, http.MethodPost, to, "", event, http.StatusBadRequest)
	if err == nil && a.Status != http.StatusAccepted {
		err = sender.Failure{Text: fmt.Sprintf("the service returned status %d, but PagerDuty accepts an event with 202; check that the URL points to PagerDuty", a.Status)}
	}
	return sender.Status(a), sender.RetryIfMentions(err, a, "routing key", "routing_key")
}
