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
	"github.com/nodefence/nodefence/fencing/message"
)

// maxText, in characters, keeps an event below the 64 KiB that servers accept.
const maxText = 10000

// Sender sends to the rooms of a matrix:// URL, or to all rooms that the account has joined.
type Sender struct {
	Config *matrix.Config
	token  string
}

// response has the fields of all responses that Sender reads.
type response struct {
	Token      string   `json:"access_token"`
	Rooms      []string `json:"joined_rooms"`
	Room       string   `json:"room_id"`
	Event      string   `json:"event_id"`
	RetryAfter int64    `json:"retry_after_ms"`
}

// Send implements sender.Sender.
func (s *Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	if err := s.login(ctx); err != nil {
		return "", err
	}
	rooms := s.Config.Rooms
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
			r, err = s.call(ctx, http.MethodPut, path, map[string]string{"msgtype": "m.text", "body": message.Cut(m.Text, maxText)})
		}
		if err == nil && r.Event == "" {
			err = sender.ErrUnconfirmed
		}
		return "200 OK", err
	})
}

// login sets the token: the URL's own, or a new one for its user and password.
func (s *Sender) login(ctx context.Context) error {
	c := s.Config
	if c.User == "" {
		s.token = c.Password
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
	if s.Config.DisableTLS {
		scheme = "http://"
	}
	if s.token != "" {
		authorization = "Bearer " + s.token
	}
	a, err := sender.JSON(ctx, method, scheme+s.Config.Host+"/_matrix/client/v3"+path, authorization, body)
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
