package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/mattermost"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/rocketchat"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/gotify"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/ntfy"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/push/pushover"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"github.com/nodefence/nodefence/fencing/message"
)

const (
	// maxHanging is how many messages may hang in the library at once. Its services take no
	// context, and some know no deadline: a message that is given up ends with its connection.
	maxHanging = 5
	// libraryText is what most of the library's services take, in characters.
	libraryText = 4000
)

// shoutrrr sends texts by the library to the services that we do not speak to ourselves.
type shoutrrr struct {
	service types.Service
	scheme  string
	hanging chan struct{}
}

var errHanging = errors.New("earlier messages are still pending: the service accepts connections but does not respond")

func (s *shoutrrr) send(ctx context.Context, m *outgoing) (string, error) {
	select {
	case s.hanging <- struct{}{}:
	default:
		return "", errHanging
	}
	text, params := forService(s.scheme, m)
	result := make(chan error, 1)
	go func() {
		defer func() { <-s.hanging }()
		result <- guarded(func() error { return s.service.Send(text, &params) })
	}()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return "", explain(err)
	}
	return "success", nil
}

// bound gives the library's service a client that ends, where it lets us. The others use Go's
// default client, which BoundDefaultClient bounds.
func bound(found any) types.Service {
	client := func(c *http.Client) {
		if c == nil {
			return
		}
		if own, ok := c.Transport.(*http.Transport); ok {
			own.DisableKeepAlives = true // it is made for one message
		}
		c.Transport = Bounded{Next: c.Transport}
		c.Timeout = AttemptTimeout
	}
	switch s := found.(type) {
	case *mattermost.Service:
		client(s.GetHTTPClient())
	case *gotify.Service:
		client(s.GetHTTPClient())
	case *rocketchat.Service:
		client(s.Client)
	case *pushover.Service:
		client(s.Client)
	case *ntfy.Service:
		trust := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: s.Config.DisableTLSVerification} //nolint:gosec // what the URL asks for
		s.SetHTTPClient(&http.Client{Timeout: AttemptTimeout, Transport: Bounded{Next: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: trust, DisableKeepAlives: true}}})
	}
	service, _ := found.(types.Service) // the library gave it as one
	return service
}

// BoundDefaultClient gives the process a default client whose answers end: most of the library's
// services use it, and would wait, and read, for ever. Who has the former one keeps it: to the
// clients of an API server without TLS a watch that ends would be a failure.
func BoundDefaultClient() {
	http.DefaultClient = &http.Client{Timeout: AttemptTimeout, Transport: Bounded{Most: 8 << 20}}
}

// guarded keeps a panic in a service, which parses what others send, from being the end of
// the controller.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the notification library panicked")
		}
	}()
	return f()
}

// forService gives text and parameters as the service has them: some show a title of their own.
func forService(scheme string, m *outgoing) (string, types.Params) {
	switch scheme {
	case "ntfy", "pushbullet", "pushover", "gotify", "join", "bark":
		return m.rest(libraryText), types.Params{"title": m.headline(lockScreen)}
	}
	return message.Cut(m.text, libraryText), types.Params{}
}
