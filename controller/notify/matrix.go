package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"

	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// matrixText keeps an event below the 64 KB that servers take.
const matrixText = 10000

// matrixServer speaks the Client-Server API, version 3, to one homeserver.
type matrixServer struct {
	base  string
	token string
}

// matrixBy sends to the rooms of a URL, or to all that the account has joined.
func matrixBy(c *matrix.Config) func(context.Context, *outgoing) (string, error) {
	s := matrixServer{base: "https://" + c.Host + "/_matrix/client/v3", token: c.Password}
	if c.DisableTLS {
		s.base = "http" + s.base[len("https"):]
	}
	return func(ctx context.Context, m *outgoing) (string, error) {
		s, err := s.login(ctx, c)
		if err != nil {
			return "", err
		}
		rooms := c.Rooms
		if len(rooms) == 0 {
			var joined struct {
				Rooms []string `json:"joined_rooms"`
			}
			if err := s.ask(ctx, http.MethodGet, "/joined_rooms", nil, &joined); err != nil {
				return "", err
			}
			rooms = joined.Rooms
			if len(rooms) == 0 {
				return "", failure{text: "the Matrix account has not joined any room; invite it to one, or list rooms in the URL", refused: true}
			}
		}
		// A server takes a transaction once: what was sent already is not sent again.
		sum := sha256.Sum256([]byte(eventID(m.view) + m.text))
		return m.toEach(rooms, func(room string) (string, error) {
			var joined struct {
				Room string `json:"room_id"`
			}
			if err := s.ask(ctx, http.MethodPost, "/join/"+url.PathEscape(room), struct{}{}, &joined); err != nil || joined.Room == "" {
				return "", cmp.Or[error](err, errNotUnderstood)
			}
			path := "/rooms/" + url.PathEscape(joined.Room) + "/send/m.room.message/" + hex.EncodeToString(sum[:16])
			event := map[string]string{"msgtype": "m.text", "body": message.Cut(m.text, matrixText)}
			var sent struct {
				Event string `json:"event_id"`
			}
			if err := s.ask(ctx, http.MethodPut, path, event, &sent); err != nil || sent.Event == "" {
				return "", cmp.Or[error](err, errNotUnderstood)
			}
			return "200 OK", nil
		})
	}
}

// login gives a server that knows us: by the URL's token, or by one for its user and password.
func (s matrixServer) login(ctx context.Context, c *matrix.Config) (matrixServer, error) {
	if c.User == "" {
		return s, nil
	}
	s.token = ""
	var answer struct {
		Token string `json:"access_token"`
	}
	err := s.ask(ctx, http.MethodPost, "/login", map[string]any{
		"type": "m.login.password", "identifier": map[string]string{"type": "m.id.user", "user": c.User}, "password": c.Password,
		"device_id": "nodefence", "initial_device_display_name": "nodefence",
	}, &answer)
	s.token = answer.Token
	return s, err
}

func (s matrixServer) ask(ctx context.Context, method, path string, body, into any) error {
	header := http.Header{}
	if s.token != "" {
		header.Set("Authorization", "Bearer "+s.token)
	}
	a, err := ask(ctx, method, s.base+path, header, body)
	if err != nil {
		return err
	}
	if err := statusError(a, time.Now()); err != nil {
		return matrixPatience(err, a)
	}
	if json.Unmarshal(a.Body, into) != nil {
		return errNotUnderstood
	}
	return nil
}

// matrixPatience adds how long the server wants to be left alone, which older ones say in the
// body only.
func matrixPatience(err error, a providers.Answer) error {
	f := asFailure(err)
	var limit struct {
		Milliseconds int64 `json:"retry_after_ms"`
	}
	if json.Unmarshal(a.Body, &limit) == nil && f.after == 0 {
		f.after = min(time.Duration(limit.Milliseconds)*time.Millisecond, mostPatience)
	}
	f.text = fmt.Sprintf("Matrix homeserver: %s", f.text)
	return f
}
