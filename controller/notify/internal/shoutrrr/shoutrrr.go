// Package shoutrrr parses Shoutrrr URLs, and sends through that library to the services that
// have no package of their own.
package shoutrrr

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/discord"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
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
	boundClient(ctx, service)
	text, params := s.format(service.GetID(), m)
	result := make(chan error, 1)
	go func() {
		defer func() { <-s.Pending }()
		result <- Recover(func() error { return service.Send(text, &params) })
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

// criticalPriority is the priority at which each push service alerts the user. Gotify's default is silent.
var criticalPriority = map[string]string{"ntfy": "5", "pushover": "1", "gotify": "8"}

// format returns the text and the parameters for a service.
func (s Sender) format(service string, m *sender.Message) (string, types.Params) {
	params := types.Params{}
	if p := m.BySeverity("", "", criticalPriority[service]); p != "" && !strings.Contains(strings.ToLower(s.URL), "priority=") {
		params["priority"] = p
	}
	switch service {
	case "pushover":
		params["title"] = m.Headline(sender.LockScreen)
		return m.Body(maxPushover), params
	case "ntfy", "pushbullet", "gotify", "join", "bark":
		params["title"] = m.Headline(sender.LockScreen)
		return sender.InBytes(m.Body, maxText), params
	}
	return sender.InBytes(m.Plain, maxText), params
}

// attempt ends the retries of Shoutrrr's Discord service with the attempt's context. They would
// otherwise continue for minutes and duplicate the worker's retries.
type attempt struct {
	ctx    context.Context
	client *http.Client
}

func (a attempt) Do(r *http.Request) (*http.Response, error) {
	return a.client.Do(r.WithContext(a.ctx))
}

func (a attempt) Sleep(d time.Duration) {
	select {
	case <-a.ctx.Done():
	case <-time.After(d):
	}
}

// boundClient applies the time limit, size limit and proxy to a service that has its own HTTP client.
// The others use http.DefaultClient, which notify.BoundDefaultClient limits.
func boundClient(ctx context.Context, service types.Service) {
	var c *http.Client
	switch s := service.(type) {
	case *discord.Service:
		c = &http.Client{}
		s.HTTPClient, s.Sleeper = attempt{ctx, c}, attempt{ctx, c}
	case *mattermost.Service:
		c = s.GetHTTPClient()
	case *gotify.Service:
		c = s.GetHTTPClient()
	case *rocketchat.Service:
		c = s.Client
	case *pushover.Service:
		c = s.Client
	case *ntfy.Service:
		trust := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: s.Config.DisableTLSVerification} //nolint:gosec // The URL asks for it.
		c = &http.Client{Transport: sender.Transport(trust)}
		s.SetHTTPClient(c)
	}
	if c == nil {
		return
	}
	if own, ok := c.Transport.(*http.Transport); ok {
		c.Transport = sender.Transport(own.TLSClientConfig) // The library's transports ignore the proxy.
	}
	c.Transport, c.Timeout = sender.Bounded{Next: c.Transport}, sender.Timeout
}
