// Package shoutrrr parses Shoutrrr URLs, and sends through that library to the services that
// have no package of their own.
package shoutrrr

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/googlechat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/zulip"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/specialized/notifiarr"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/providers"
)

const (
	// MaxPending bounds a channel's abandoned sends. The library takes no context and some services
	// set no deadline, so such a send ends only with its connection.
	MaxPending = 5
	// maxText is what most services accept, in bytes.
	maxText = 4000
	// maxPushover is Pushover's limit, in characters.
	maxPushover = 1024
)

// Parse returns the library's service for a URL.
func Parse(url string) (service types.Service, err error) {
	err = Recover(func() (err error) {
		service, err = (&router.ServiceRouter{}).Locate(url)
		return err
	})
	if err != nil {
		return nil, sender.ErrURL
	}
	return service, nil
}

// Recover turns a panic in the library, which parses untrusted input, into an error.
func Recover(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the notification library panicked")
		}
	}()
	return f()
}

// Sender sends to the service of a URL.
type Sender struct {
	URL string
	// Pending has a capacity of MaxPending, and holds one element for each send in progress.
	Pending chan struct{}
	// Do makes one request for a service that has its own TLS settings.
	Do func(context.Context, *tls.Config, providers.Request) (providers.Response, error)
}

// Markup returns what the service interprets in a message.
func (s Sender) Markup() sender.Markup {
	service, _ := Parse(s.URL) // Send reports an invalid URL.
	switch v := service.(type) {
	case *mattermost.Service, *rocketchat.Service, *googlechat.Service, *zulip.Service, *notifiarr.Service:
		return sender.AnyMarkup
	case *gotify.Service:
		if v.Config.Extras["client::display"] != nil { // It can select Markdown.
			return sender.Markdown | sender.Tags
		}
	}
	return 0
}

// Send implements sender.Sender.
func (s Sender) Send(ctx context.Context, m *sender.Message) (string, error) {
	service, err := Parse(s.URL) // An abandoned send may still be using the previous instance.
	if err != nil {
		return "", err
	}
	select {
	case s.Pending <- struct{}{}:
	default:
		return "", errors.New("earlier messages are still pending: the service accepts connections but does not respond")
	}
	t := s.connect(ctx, service)
	text, params := s.format(service.GetID(), m)
	result := make(chan error, 1)
	go func() {
		defer func() { <-s.Pending }()
		err := Recover(func() error { return service.Send(text, &params) })
		result <- cmp.Or(t.failure, err)
	}()
	select {
	case err = <-result:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return "", sender.Redact(err)
	}
	return "success", nil
}

// priorities make each push service alert the user. Gotify's default is silent, and Pushover's obeys quiet hours.
var priorities = map[string]struct{ warning, critical string }{"ntfy": {"4", "5"}, "pushover": {"1", "1"}, "gotify": {"7", "8"}}

// format returns the text and the parameters for a service.
func (s Sender) format(service string, m *sender.Message) (string, types.Params) {
	params := types.Params{}
	if p := m.BySeverity("", priorities[service].warning, priorities[service].critical); p != "" && !strings.Contains(strings.ToLower(s.URL), "priority=") {
		params["priority"] = p
	}
	switch service {
	case "pushover":
		params["title"] = m.Heading()
		return m.Body(maxPushover), params
	case "ntfy", "pushbullet", "gotify", "join", "bark":
		params["title"] = m.Heading()
		return sender.InBytes(m.Body, maxText), params
	}
	return sender.InBytes(m.Plain, maxText), params
}
