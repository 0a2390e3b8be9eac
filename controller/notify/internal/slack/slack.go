// Package slack posts messages to Slack.
package slack

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

// maxText is Slack's limit for a block of text, in characters.
const maxText = 3000

var escape = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace

// Sender posts through an incoming webhook, or as a bot if it has no webhook URL.
type Sender struct {
	webhook string
	config  slack.Config
}

// New returns the sender for a slack:// URL.
func New(c *slack.Config) Sender {
	if c.Token.IsAPIToken() {
		return Sender{config: *c}
	}
	return Sender{c.Token.WebhookURL(), *c}
}

// NewWebhook returns the sender for the URL of an incoming webhook.
func NewWebhook(url string) Sender { return Sender{url, slack.Config{Channel: "webhook"}} }

// Send posts the headline as the text, which phones show, and attaches the body.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	s.config.Title = strings.TrimSpace(s.config.Title + " " + escape(m.Headline(sender.LockScreen)))
	payload := slack.CreateJSONPayload(&s.config, escape(m.Body(maxText)))
	if s.webhook != "" {
		a, err := sender.JSON(ctx, http.MethodPost, s.webhook, "", payload, http.StatusBadRequest)
		if err == nil && strings.TrimSpace(string(a.Body)) != "ok" {
			err = sender.ErrUnconfirmed
		}
		return "ok", err
	}
	a, err := sender.JSON(ctx, http.MethodPost, "https://slack.com/api/chat.postMessage", s.config.Token.Authorization(), payload, http.StatusBadRequest)
	if err != nil {
		return "", err
	}
	return "ok", apiError(a)
}

// Workflow starts a workflow through its webhook trigger.
type Workflow struct{ URL string }

// Send passes the message in the variable "text". A trigger accepts only flat, string-valued variables.
// It responds with status 400 if they do not match the workflow's, which an operator can fix.
func (w Workflow) Send(ctx context.Context, m *sender.Message) (string, error) {
	a, err := sender.JSON(ctx, http.MethodPost, w.URL, "", map[string]string{"text": m.Full(maxText)})
	switch {
	case a.Status == http.StatusBadRequest:
		err = sender.Failure{Text: `the Slack workflow rejected the request; check that it is published and that its only variable is "text"`, Refused: true}
	case err == nil && len(a.Body) > 0: // Slack's own SDK counts an empty response as a success.
		err = apiError(a)
	}
	return "ok", err
}

// apiError returns the error in a JSON response with status 200. It quotes only documented error codes.
func apiError(a providers.Response) error {
	var r slack.APIResponse
	if json.Unmarshal(a.Body, &r) != nil {
		return sender.ErrUnconfirmed
	}
	if r.Ok {
		return nil
	}
	switch r.Error {
	case "msg_too_long", "no_text", "invalid_blocks", "invalid_attachments", "too_many_attachments", "invalid_arguments":
		return sender.Failure{Text: "Slack rejected the message: " + r.Error, Refused: true, Final: true}
	case "channel_not_found", "not_in_channel", "is_archived", "invalid_auth", "not_authed", "account_inactive", "token_revoked", "token_expired", "no_permission", "missing_scope", "restricted_action":
		return sender.Failure{Text: "Slack rejected the channel or the token: " + r.Error, Refused: true}
	case "ratelimited", "rate_limited":
		return sender.Failure{Text: "Slack is rate limiting requests", After: providers.RetryAfter(a.Header, time.Now())}
	}
	return sender.Failure{Text: "Slack returned an error"}
}
