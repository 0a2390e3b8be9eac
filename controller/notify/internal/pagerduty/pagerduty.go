// Package pagerduty opens and resolves alerts with PagerDuty's Events API v2.
package pagerduty

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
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
type Sender struct {
	config        pagerduty.Config
	links, images []attachment
}

// event is the request body. Shoutrrr's type has no links, and its details and contexts are fields of API v1.
type event struct {
	RoutingKey string       `json:"routing_key"`
	Action     string       `json:"event_action"`
	DedupKey   string       `json:"dedup_key"`
	Payload    payload      `json:"payload"`
	Client     string       `json:"client,omitempty"`
	ClientURL  string       `json:"client_url,omitempty"`
	Links      []attachment `json:"links,omitempty"`
	Images     []attachment `json:"images,omitempty"`
}

type payload struct {
	Summary  string          `json:"summary"`
	Severity string          `json:"severity"`
	Source   string          `json:"source"`
	Details  json.RawMessage `json:"custom_details,omitempty"`
}

// attachment is a link, or an image if it has a Src.
type attachment struct {
	Href string `json:"href,omitempty"`
	Text string `json:"text,omitempty"`
	Src  string `json:"src,omitempty"`
}

// New returns the sender for a pagerduty:// URL.
func New(u url.URL) (*Sender, error) {
	s, path := &Sender{}, u.Path
	u.Path = "/" + strings.Repeat("0", 32) // Shoutrrr accepts only hexadecimal keys; PagerDuty also issues others.
	if !keyPath.MatchString(path) || s.config.SetURL(&u) != nil || s.config.Details != "" && !json.Valid([]byte(s.config.Details)) {
		return nil, sender.ErrURL
	}
	s.config.IntegrationKey = path[1:]
	for _, a := range parseContexts(s.config.Contexts) {
		if a.Src != "" {
			s.images = append(s.images, a)
		} else if a.Href != "" {
			s.links = append(s.links, a)
		}
	}
	return s, nil
}

// parseContexts reads the URL's contexts: a JSON array, or a list such as "link:URL,image:URL".
func parseContexts(text string) (all []attachment) {
	if json.Unmarshal([]byte(text), &all) == nil {
		return all
	}
	for entry := range strings.SplitSeq(text, ",") {
		switch kind, target, _ := strings.Cut(strings.TrimSpace(entry), ":"); kind {
		case "link":
			all = append(all, attachment{Href: target})
		case "image":
			all = append(all, attachment{Src: target})
		}
	}
	return all
}

// Send triggers or resolves the alert m.Key. A trigger for an open alert only adds to its log.
func (s *Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	c := s.config
	m.Footer = ""
	e := event{
		RoutingKey: c.IntegrationKey, Action: "trigger", DedupKey: m.Key, Client: c.Client, ClientURL: c.ClientURL, Links: s.links, Images: s.images,
		Payload: payload{
			// With dynamic notifications, the severity warning has a low urgency, and never escalates.
			Summary: m.Full(maxSummary), Severity: m.BySeverity("info", "error", "critical"),
			Source: cmp.Or(c.Source, m.View.Node, m.View.Cluster, "nodefence"), Details: json.RawMessage(c.Details),
		},
	}
	if m.Runbook != "" {
		e.Links = append([]attachment{{Href: m.Runbook, Text: "Runbook"}}, s.links...)
	}
	if m.View.Over {
		e.Action = "resolve"
	}
	to := "https://" + net.JoinHostPort(cmp.Or(c.Host, "events.pagerduty.com"), fmt.Sprint(cmp.Or(c.Port, 443))) + "/v2/enqueue"
	a, err := sender.JSON(ctx, http.MethodPost, to, "", e, http.StatusBadRequest)
	if err == nil && a.Status != http.StatusAccepted {
		err = sender.Failure{Text: fmt.Sprintf("the service returned status %d, but PagerDuty accepts an event with 202; check that the URL points to PagerDuty", a.Status)}
	}
	return sender.Status(a), sender.RetryIfMentions(err, a, "routing key", "routing_key")
}
