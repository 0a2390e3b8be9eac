package notify

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	discordconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/discord"
	larkconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"
	signalconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/signal"
	slackconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/slack"
	teamsconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/teams"
	telegramconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/telegram"
	wecomconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/chat/wecom"
	opsgenieconfig "github.com/nicholas-fedor/shoutrrr/pkg/services/incident/opsgenie"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/notify/internal/discord"
	"github.com/nodefence/nodefence/controller/notify/internal/lark"
	"github.com/nodefence/nodefence/controller/notify/internal/mail"
	"github.com/nodefence/nodefence/controller/notify/internal/matrix"
	"github.com/nodefence/nodefence/controller/notify/internal/opsgenie"
	"github.com/nodefence/nodefence/controller/notify/internal/pagerduty"
	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/controller/notify/internal/shoutrrr"
	"github.com/nodefence/nodefence/controller/notify/internal/signal"
	"github.com/nodefence/nodefence/controller/notify/internal/slack"
	"github.com/nodefence/nodefence/controller/notify/internal/teams"
	"github.com/nodefence/nodefence/controller/notify/internal/telegram"
	"github.com/nodefence/nodefence/controller/notify/internal/webhook"
	"github.com/nodefence/nodefence/controller/notify/internal/wecom"
	"github.com/nodefence/nodefence/providers"
)

// Bounded is an HTTP transport that limits the size of each response.
type Bounded = sender.Bounded

// BoundDefaultClient replaces http.DefaultClient with a client that limits the time and size of
// responses, because most Shoutrrr services use it. Holders of the previous client keep it, so the
// watches of a client for an API server without TLS are not cut off.
func BoundDefaultClient() {
	http.DefaultClient = &http.Client{Timeout: AttemptTimeout, Transport: Bounded{MaxBytes: 8 << 20}}
}

// destination is a channel's sender, and how to use it.
type destination struct {
	sender.Sender
	// timeout bounds one attempt.
	timeout time.Duration
	// pager is set if the service keeps alerts, which are opened and resolved by key.
	pager bool
	// digests is set if several notices may be combined into one message.
	digests bool
	// markup is what the service would interpret in quoted text.
	markup sender.Markup
	// channelTLS is set if the channel's tls settings apply.
	channelTLS bool
}

func (d destination) send(ctx context.Context, m *sender.Message) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout)
	defer cancel()
	return d.Send(ctx, m)
}

// destination returns where a Webhook or Shoutrrr channel sends.
func (w *worker) destination(c providers.Credentials) (to destination, err error) {
	to.timeout = w.s.AttemptTimeout
	if w.ch.Kind == config.Webhook {
		to.Sender = webhook.Sender{URL: w.ch.URL, Credentials: c, Post: w.post, Now: w.s.Now}
		return to, nil
	}
	to.Sender, err = w.newSender(c.Password)
	if err != nil {
		return destination{}, err
	}
	switch s := to.Sender.(type) {
	case *pagerduty.Sender:
		to.pager = true
	case opsgenie.Sender:
		to.pager = true
		to.markup = sender.Tags
	case *mail.Sender:
		to.timeout = mail.Timeout
		to.channelTLS = true
	case slack.Sender:
		to.markup = sender.Markdown // The sender escapes links and mentions.
	case slack.Workflow, teams.Workflow, teams.Connector, discord.Sender:
		to.markup = sender.AnyMarkup
	case lark.Sender:
		to.markup = sender.Markdown | sender.Tags
	case wecom.Sender:
		to.markup = sender.Tags
	case *matrix.Sender:
		to.markup = sender.Mentions
	case shoutrrr.Sender:
		to.markup = s.Markup()
	}
	to.digests = !to.pager
	return to, nil
}

// newSender returns the sender for a URL in the service's own format or in Shoutrrr's.
func (w *worker) newSender(address string) (sender.Sender, error) {
	u, err := url.Parse(address)
	if err != nil {
		return nil, sender.ErrURL
	}
	if shoutrrr.MergeRecipients(u) {
		address = u.String()
	}
	switch path := strings.Split(strings.Trim(u.Path, "/"), "/"); {
	case u.Port() == "0":
		return nil, sender.Failure{Text: "the URL has the invalid port 0", Refused: true}
	case u.Scheme == "pagerduty":
		return pagerduty.New(*u)
	case u.Scheme == "matrix":
		return matrix.New(u)
	case u.Scheme == "smtp":
		trust, err := w.ch.Trust().Config(providers.Pins{})
		if err != nil {
			return nil, err
		}
		return mail.New(*u, trust, 2*w.s.AttemptTimeout)
	case u.Scheme == "teams" && strings.HasPrefix(u.Query().Get("host"), "https://"): // Current Shoutrrr wraps a workflow's URL.
		return teams.Workflow{URL: u.Query().Get("host")}, nil
	case u.Scheme == "jsm" && u.Host != "" && path[0] != "":
		return opsgenie.NewJSM(u.Host, u.Path[1:]), nil
	case u.Scheme != "https" || u.Host == "":
	case isSlack(u) && (path[0] == "triggers" || path[0] == "workflows"):
		return slack.Workflow{URL: address}, nil
	case isSlack(u):
		return slack.NewWebhook(address), nil
	case slices.Contains(path, "workflows") && slices.Contains(path, "triggers"): // Each Microsoft cloud has its own domains.
		return teams.Workflow{URL: address}, nil
	case strings.HasSuffix(u.Hostname(), ".webhook.office.com"):
		return teams.Connector{URL: address}, nil
	case (u.Host == "discord.com" || u.Host == "discordapp.com") && len(path) == 4 && path[0] == "api" && path[1] == "webhooks":
		address = (&url.URL{Scheme: "discord", User: url.User(path[3]), Host: path[2], RawQuery: u.RawQuery}).String()
	case u.Host == "chat.googleapis.com":
		u.Scheme = "googlechat"
		address = u.String()
	}
	service, err := shoutrrr.Parse(address)
	switch s := service.(type) {
	case *opsgenieconfig.Service:
		return opsgenie.New(s.Config), nil
	case *slackconfig.Service:
		return slack.New(s.Config), nil
	case *teamsconfig.Service:
		c := s.Config
		return teams.Connector{URL: teamsconfig.BuildWebhookURL(c.Host, c.Group, c.Tenant, c.AltID, c.GroupOwner, c.ExtraID)}, nil
	case *telegramconfig.Service:
		return telegram.Sender{Config: s.Config}, nil
	case *discordconfig.Service:
		return discord.Sender{Config: s.Config}, nil
	case *larkconfig.Service:
		return lark.Sender{Config: s.Config}, nil
	case *wecomconfig.Service:
		return wecom.Sender{Config: s.Config}, nil
	case *signalconfig.Service:
		return signal.Sender{Config: s.Config}, nil
	}
	return shoutrrr.Sender{URL: address, Pending: w.pending, Do: w.s.do}, err
}

// isSlack reports whether u is a webhook URL of Slack or GovSlack.
func isSlack(u *url.URL) bool {
	return u.Scheme == "https" && slices.Contains([]string{"hooks.slack.com", "hooks.slack-gov.com"}, strings.ToLower(u.Hostname()))
}

// post is the channel's sender.PostFunc.
func (w *worker) post(ctx context.Context, to string, header http.Header, body []byte) (providers.Response, error) {
	return w.request(ctx, http.MethodPost, to, header, body)
}

// request makes one request with the channel's TLS settings. Its errors omit the response, which may quote the headers (S13).
func (w *worker) request(ctx context.Context, method, to string, header http.Header, body []byte) (providers.Response, error) {
	cfg, err := w.ch.Trust().Config(providers.Pins{})
	if err != nil {
		return providers.Response{}, err
	}
	a, err := w.s.do(ctx, cfg, providers.Request{Method: method, URL: to, Header: header, Body: body})
	if err != nil {
		return a, sender.Redact(err)
	}
	return a, sender.StatusError(a, w.s.Now())
}

// do makes one request with the given TLS settings.
func (s *Settings) do(ctx context.Context, trust *tls.Config, r providers.Request) (providers.Response, error) {
	conn := s.Connect(trust)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, s.AttemptTimeout)
	defer cancel()
	return conn.Do(ctx, r)
}
