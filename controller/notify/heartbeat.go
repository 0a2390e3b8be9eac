package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"go.uber.org/zap"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/leader/term"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// reportHeartbeatAfter is how long the heartbeat fails before the channels report it. A shorter outage of the service is within
// the grace time of its check.
const reportHeartbeatAfter = 5 * time.Minute

var errHeartbeatIgnored = sender.Failure{Text: "the service returned a success status but ignored the request, as it does for an unknown check", Refused: true}

// SendHeartbeat requests the URL of the dead man's switch, if there is one. It withholds the request while no channel accepts a
// pending page, so that the switch pages instead (S14). It reports failures like those of a channel, because a check that has
// never received a request does not alert.
func (n *Notifier) SendHeartbeat(ctx context.Context) {
	stuck := n.stuckPage() // This also bounds the ledger, so it must run without a heartbeat too.
	var h config.Heartbeat
	if n.s.Heartbeat != nil {
		h = n.s.Heartbeat()
	}
	if h == (config.Heartbeat{}) {
		if before := n.heartbeat.end(); before != nil && before.Escalated {
			n.Notify(message.OfRemoved(message.HeartbeatChannel, n.s.Now()))
		}
		return
	}
	n.s.Metrics.begin(message.HeartbeatChannel)
	if stuck != "" {
		n.s.Log.Warn("not reporting to the dead man's switch, because a pending page cannot be delivered", zap.String("page", stuck))
		return
	}
	_, err := n.s.requestHeartbeat(ctx, h)
	if ctx.Err() != nil {
		return
	}
	n.s.Metrics.count(message.HeartbeatChannel, err)
	if err != nil {
		n.heartbeatFailed(h, err)
		return
	}
	n.heartbeatArrived()
}

func (n *Notifier) heartbeatFailed(h config.Heartbeat, err error) {
	o := message.ChannelOutage{Channel: message.HeartbeatChannel, Tried: n.s.Now(), Answer: err.Error(), Remedy: remedy(h.From, trustInSystem, err)}
	report, escalate := n.heartbeat.fail(o, reportHeartbeatAfter)
	n.s.Log.Warn("failed to report to the dead man's switch; retrying in a minute", zap.Error(err))
	if report {
		n.s.Trouble(false, fmt.Sprintf("heartbeats to the dead man's switch are failing: %v; to send one, run: nodefence notify test %s --config FILE", err, o.Channel))
	}
	if escalate {
		n.Notify(outageNotice(o))
	}
}

func (n *Notifier) heartbeatArrived() {
	before := n.heartbeat.end()
	if before == nil {
		return
	}
	n.s.Trouble(true, "heartbeats to the dead man's switch are working again")
	if before.Escalated {
		n.Notify(message.OfChannel(message.HeartbeatChannel, "", n.s.Now()))
	}
}

// TryHeartbeat sends one request to a dead man's switch, and describes the response.
func TryHeartbeat(ctx context.Context, s Settings, h config.Heartbeat) (response string, err error) {
	return New(s).s.requestHeartbeat(ctx, h)
}

// requestHeartbeat uses GET, which these services have in common. Its error does not contain the URL (S13).
func (s *Settings) requestHeartbeat(ctx context.Context, h config.Heartbeat) (response string, err error) {
	u, err := h.Endpoint(ctx, s.Secrets)
	if err != nil {
		return "", sender.Failure{Text: err.Error(), Refused: true}
	}
	if u == nil {
		return "", errors.New("no heartbeat is configured")
	}
	if err := term.Check(ctx); err != nil {
		return "", err
	}
	header := http.Header{}
	if password, has := u.User.Password(); has {
		header.Set("Authorization", sender.BasicAuth(u.User.Username(), password))
	}
	u.User = nil
	trust, err := providers.TLS{}.Config(providers.Pins{})
	if err != nil {
		return "", err
	}
	a, err := s.do(ctx, trust, providers.Request{Method: http.MethodGet, URL: u.String(), Header: header})
	if err != nil {
		return "", sender.Redact(err)
	}
	// Healthchecks.io returns "OK (not found)" or "OK (rate limited)" with status 200 (https://healthchecks.io/docs/http_api/).
	if a.Status == http.StatusOK && bytes.HasPrefix(bytes.TrimSpace(a.Body), []byte("OK (")) {
		return "", errHeartbeatIgnored
	}
	return sender.Status(a), sender.StatusError(a, s.Now())
}
