package notify

import (
	"context"
	"net/http"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/controller/internal/term"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

// SendHeartbeat requests the URL of the dead man's switch, if there is one. It only logs a failure, because the switch reports
// missing requests.
func (n *Notifier) SendHeartbeat(ctx context.Context) {
	if n.s.Heartbeat == nil {
		return
	}
	err := n.requestHeartbeat(ctx)
	if err != nil && ctx.Err() == nil {
		n.s.Log.Warn("failed to send the heartbeat; retrying in a minute", zap.Error(err))
	}
}

// requestHeartbeat uses GET, which these services have in common. Its error does not contain the URL (S13).
func (n *Notifier) requestHeartbeat(ctx context.Context) error {
	u, err := n.s.Heartbeat().Endpoint(ctx, n.s.Secrets)
	if u == nil {
		return err
	}
	if err := term.Check(ctx); err != nil {
		return err
	}
	header := http.Header{}
	if password, has := u.User.Password(); has {
		header.Set("Authorization", sender.BasicAuth(u.User.Username(), password))
	}
	u.User = nil
	trust, err := providers.TLS{}.Config(providers.Machine{})
	if err != nil {
		return err
	}
	a, err := n.s.do(ctx, trust, providers.Request{Method: http.MethodGet, URL: u.String(), Header: header})
	if err != nil {
		return sender.Redact(err)
	}
	return sender.StatusError(a, n.s.Now())
}
