// Package shoutrrr parses Shoutrrr URLs, and sends through that library to the services that
// have no package of their own.
package shoutrrr

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// MaxPending bounds a channel's abandoned sends. The library takes no context and some services
	// set no deadline, so such a send ends only with its connection.
	MaxPending = 5
	// maxText is what most services accept, in characters.
	maxText = 4000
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
	boundClient(service)
	text, params := message.Cut(m.Text, maxText), types.Params{}
	switch service.GetID() {
	case "ntfy", "pushbullet", "pushover", "gotify", "join", "bark": // These show a separate title.
		text, params["title"] = m.Body(maxText), m.Headline(sender.LockScreen)
	}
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

// boundClient limits the time and response size of a service that has its own HTTP client.
// The others use http.DefaultClient, which notify.BoundDefaultClient limits.
func boundClient(service types.Service) {
	var c *http.Client
	switch s := service.(type) {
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
		c = &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: trust}}
		s.SetHTTPClient(c)
	}
	if c == nil {
		return
	}
	if own, ok := c.Transport.(*http.Transport); ok {
		own.DisableKeepAlives = true // The client serves one message.
	}
	c.Transport, c.Timeout = sender.Bounded{Next: c.Transport}, sender.Timeout
}
