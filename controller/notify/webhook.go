package notify

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/cloudevents/sdk-go/v2/event"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// webhook sends each notice as a CloudEvent.
type webhook struct {
	s  Settings
	ch config.Channel
	c  providers.Credentials
}

// data is what an event carries: the notice in words, and the channel's text.
type data struct {
	message.View
	Text string `json:"text"`
}

func (w *webhook) send(ctx context.Context, m *outgoing) (string, error) {
	body, err := encode(m)
	if err != nil {
		return "", err
	}
	header := http.Header{}
	if w.c.Password != "" {
		header = providers.SignedHeader(w.c, "event", rand.Text(), w.s.Now(), body)
	}
	header.Set("Content-Type", event.ApplicationCloudEventsJSON)
	a, err := post(ctx, w.s, &w.ch, w.ch.URL, header, body)
	if err != nil {
		return "", err
	}
	return said(a), nil
}

// encode gives the event in the structured mode of CloudEvents 1.0. Its ID is the same
// whoever sends it, so that a receiver can leave out what it has had before.
func encode(m *outgoing) ([]byte, error) {
	v := m.view
	e := event.New()
	e.SetType("io.nodefence." + strings.ToLower(string(v.Kind)))
	e.SetSource("/nodefence/" + url.PathEscape(v.Cluster))
	e.SetTime(v.At)
	e.SetID(eventID(v))
	if v.Node != "" {
		e.SetSubject(v.Node)
	}
	if err := e.SetData(event.ApplicationJSON, data{v, m.text}); err != nil {
		return nil, fmt.Errorf("encode the event: %w", err)
	}
	return json.Marshal(e)
}

// eventID is the same whenever the same is told.
func eventID(v message.View) string {
	return strings.Join([]string{v.Case + v.Key, v.Node, v.Reason, v.At.Format(time.RFC3339Nano)}, "/")
}

// post sends a body, and takes any status of success. Nothing that the other end says is
// repeated: it may quote the headers (S13).
func post(ctx context.Context, s Settings, ch *config.Channel, to string, header http.Header, body []byte) (providers.Answer, error) {
	cfg, err := ch.Trust().Config(providers.Machine{})
	if err != nil {
		return providers.Answer{}, err
	}
	conn := s.Connect(cfg)
	defer conn.Close()
	answer, err := conn.Do(ctx, providers.Request{Method: http.MethodPost, URL: to, Header: header, Body: body})
	if err != nil {
		return answer, explain(err)
	}
	return answer, statusError(answer, s.Now())
}
