// Package webhook posts each notice as a CloudEvent 1.0 in structured mode.
package webhook

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/cloudevents/sdk-go/v2/event"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// Sender posts to one URL, and signs each event if it has credentials.
type Sender struct {
	URL         string
	Credentials providers.Credentials
	Post        sender.PostFunc
	Now         func() time.Time
}

// data is an event's payload; docs/notification-formats.md lists its fields.
type data struct {
	message.View
	Text    string `json:"text"`
	Runbook string `json:"runbook,omitempty"`
}

// Send implements sender.Sender.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	e := event.New()
	e.SetType("io.nodefence." + strings.ToLower(string(m.View.Kind)))
	e.SetSource("/nodefence/" + url.PathEscape(m.View.Cluster))
	e.SetTime(m.View.At)
	e.SetID(m.EventID())
	if m.View.Node != "" {
		e.SetSubject(m.View.Node)
	}
	dataErr := e.SetData(event.ApplicationJSON, data{m.View, m.Text, m.Runbook})
	body, err := json.Marshal(e)
	if err := errors.Join(dataErr, err); err != nil {
		return "", fmt.Errorf("encode the event: %w", err)
	}
	header := http.Header{}
	if s.Credentials.Password != "" {
		header = providers.SignedHeader(s.Credentials, "event", rand.Text(), s.Now(), body)
	}
	header.Set("Content-Type", event.ApplicationCloudEventsJSON)
	a, err := s.Post(ctx, s.URL, header, body)
	return sender.Status(a), err
}
