// Package signal sends messages through signal-cli-rest-api (https://bbernhard.github.io/signal-cli-rest-api).
package signal

import (
	"context"
	"fmt"
	"net/http"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/signal"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
)

// maxText is in characters.
const maxText = 4000

// Sender sends to the recipients of a signal:// URL.
type Sender struct{ Config *signal.Config }

// Send implements sender.Sender.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	c, scheme, authorization := s.Config, "https", ""
	if c.DisableTLS {
		scheme = "http"
	}
	if c.Token != "" {
		authorization = "Bearer " + c.Token
	} else if c.User != "" {
		authorization = sender.BasicAuth(c.User, c.Password)
	}
	payload := map[string]any{"message": m.Full(maxText), "number": c.Source, "recipients": c.Recipients}
	a, err := sender.JSON(ctx, http.MethodPost, fmt.Sprintf("%s://%s:%d/v2/send", scheme, c.Host, c.Port), authorization, payload)
	return sender.Status(a), err
}
