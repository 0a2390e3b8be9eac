// Package matrix sends messages with the Matrix Client-Server API v3.
package matrix

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/controller/notify/internal/shoutrrr"
)

// maxText, in characters, keeps an event below the 64 KiB that servers accept.
const maxText = 10000

// Sender sends to the rooms of a matrix:// URL, or to all rooms that the account has joined.
type Sender struct {
	config matrix.Config
	// token is kept between messages, because Synapse allows only five logins and then one in 333 seconds.
	token string
}

// New returns the sender for a matrix:// URL. It avoids Shoutrrr's router, which would log in.
func New(u *url.URL) (*Sender, error) {
	s := &Sender{}
	if shoutrrr.Recover(func() error { return s.config.SetURL(u) }) != nil {
		return nil, sender.ErrURL
	}
	if s.config.User == "" {
		s.token = s.config.Password
	}
	return s, nil
}

// response has the fields of all responses that Sender reads.
type response struct {
	Token      string   `json:"access_token"`
	Rooms      []string `json:"joined_rooms"`
	Room       string   `json:"room_id"`
	Event      string   `json:"event_id"`
	RetryAfter int64    `json:"retry_after_ms"`
}

// Send implements sender.Sender. It logs in again if the server no longer accepts its token.
func (s *Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	loggedIn := s.token != ""
	response, err := s.send(ctx, m)
	if loggedIn && s.token == "" {
		m.Missed = ""
		return s.send(ctx, m)
	}
	return response, err
}

func (s *Sender) send(ctx context.Context, m *sender.Message) (string, error) {
	if err := s.login(ctx); err != nil {
		return "", err
	}
	rooms := s.config.Rooms
	if len(rooms) == 0 {
		r, err := s.call(ctx, http.MethodGet, "/joined_rooms", nil)
		if rooms = r.Rooms; len(rooms) == 0 {
			return "", cmp.Or[error](err, sender.Failure{Text: "the Matrix account has not joined any room; invite it to one, or list rooms in the URL", Refused: true})
		}
	}
	// The server ignores a repeated transaction ID, so a retry cannot post the message twice.
	transaction := sha256.Sum256([]byte(m.EventID() + m.Text))
	return m.ToEach(rooms, func(room string) (string, error) {
		r, err := s.call(ctx, http.MethodPost, "/join/"+url.PathEscape(room), struct{}{})
		if err == nil && r.Room != "" {
			path := fmt.Sprintf("/rooms/%s/send/m.room.message/%x", url.PathEscape(r.Room), transaction[:16])
			r, err = s.call(ctx, http.MethodPut, path, map[string]string{"msgtype": "m.text", "body": m.Plain(maxText)})
		}
		if err == nil && r.Event == "" {
			err = sender.ErrUnconfirmed
		}
		return "200 OK", err
	})
}

// login gets a token for the URL's user and password, unless there is one.
func (s *Sender) login(ctx context.Context) error {
	c := s.config
	if c.User == "" || s.token != "" {
		return nil
	}
	r, err := s.call(ctx, http.MethodPost, "/login", map[string]any{
		"type": "m.login.password", "identifier": map[string]string{"type": "m.id.user", "user": c.User}, "password": c.Password,
		"device_id": "nodefence", "initial_device_display_name": "nodefence",
	})
	s.token = r.Token
	return err
}

func (s *Sender) call(ctx context.Context, method, path string, body any) (r response, err error) {
	scheme, authorization := "https://", ""
	if s.config.DisableTLS {
		scheme = "http://"
	}
	if s.token != "" {
		authorization = "Bearer " + s.token
	}
	a, err := sender.JSON(ctx, method, scheme+s.config.Host+"/_matrix/client/v3"+path, authorization, body)
	if a.Status == http.StatusUnauthorized && s.config.User != "" {
		s.token = ""
	}
	if json.Unmarshal(a.Body, &r) != nil && err == nil {
		return r, sender.ErrUnconfirmed
	}
	if err == nil || a.Status == 0 {
		return r, err
	}
	f := sender.AsFailure(err)
	f.Text = "Matrix homeserver: " + f.Text
	f.After = cmp.Or(f.After, min(time.Duration(r.RetryAfter)*time.Millisecond, sender.MaxRetryAfter)) // Older servers send no Retry-After.
	return response{}, f
}
