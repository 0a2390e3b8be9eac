// Package opsgenie opens and closes alerts with the Alert API v2 of Opsgenie and of its successor,
// Jira Service Management.
package opsgenie

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing/message"
)

// Opsgenie's limits, in characters.
const maxMessage, maxDescription = 130, 15000

// Sender sends alerts to one integration.
type Sender struct {
	url    string
	config *opsgenie.Config
}

// New returns the sender for an opsgenie:// URL.
func New(c *opsgenie.Config) Sender {
	if c.Host == "api.atlassian.com" {
		return Sender{jsmURL(c.Host), c}
	}
	return Sender{fmt.Sprintf("https://%s:%d/v2/alerts", c.Host, c.Port), c}
}

// NewJSM returns the sender for a jsm:// URL.
func NewJSM(host, key string) Sender {
	return Sender{jsmURL(host), &opsgenie.Config{APIKey: key}}
}

func jsmURL(host string) string { return "https://" + host + "/jsm/ops/integration/v2/alerts" }

// Send creates or closes the alert m.Key. Creating an alert that is open only increments its count.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	c, to := s.config, s.url
	alias := strings.ReplaceAll(m.Key, "/", ":") // The alias becomes a path segment.
	details := map[string]string{}
	if m.Runbook != "" {
		details["runbook"] = m.Runbook
	}
	maps.Copy(details, c.Details)
	var body any = opsgenie.AlertPayload{
		Message: m.Headline(maxMessage), Description: message.Cut(strings.TrimSpace(m.Text+"\n"+c.Description), maxDescription), Alias: alias,
		Responders: c.Responders, VisibleTo: c.VisibleTo, Actions: c.Actions, Tags: c.Tags, Details: details,
		Entity: cmp.Or(c.Entity, m.View.Node), Source: cmp.Or(c.Source, "nodefence"), User: c.User, Note: c.Note,
		Priority: cmp.Or(c.Priority, m.BySeverity("P5", "P2", "P1")),
	}
	if m.View.Over {
		to += "/" + url.PathEscape(alias) + "/close?identifierType=alias"
		body = map[string]string{"source": "nodefence", "note": m.Headline(maxMessage)}
	}
	a, err := sender.JSON(ctx, http.MethodPost, to, "GenieKey "+c.APIKey, body, http.StatusBadRequest, http.StatusUnprocessableEntity)
	if err == nil && a.Status != http.StatusAccepted && !bytes.Contains(a.Body, []byte("requestId")) {
		err = sender.Failure{Text: fmt.Sprintf("the service returned status %d, but the alert API accepts an alert with 202; check that the URL points to that API", a.Status)}
	}
	return sender.Status(a), sender.RetryIfMentions(err, a, "authenticat", "apikey", "api key")
}
