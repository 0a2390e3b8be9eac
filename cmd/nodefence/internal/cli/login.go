package cli

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"k8s.io/client-go/rest"
)

// loginTimeout allows for a login in a browser.
const loginTimeout = 2 * time.Minute

// authenticating counts the calls that are waiting for a credential plugin. It is global, like the terminal on which a plugin prompts.
var authenticating atomic.Int32

// LoggingIn reports whether a credential plugin may be prompting the user. Nothing may erase the terminal meanwhile.
func LoggingIn() bool { return authenticating.Load() > 0 }

// LogIn runs the kubeconfig's credential plugin, if it has one, without contacting the API server. client-go caches the
// credentials for all clients, so the login does not count against the time limit of a request.
func LogIn(ctx context.Context, cfg *rest.Config) error {
	if cfg.ExecProvider == nil {
		return nil
	}
	authenticating.Add(1)
	defer authenticating.Add(-1)
	ctx, cancel := context.WithTimeoutCause(ctx, loginTimeout, fmt.Errorf("it did not finish within %s; complete the login, then run this command again", loginTimeout))
	defer cancel()
	err := Interruptible(ctx, func() error { return runPlugin(ctx, cfg) }) // client-go cannot cancel a plugin.
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return fmt.Errorf("log in with the kubeconfig's plugin %s: %w", cfg.ExecProvider.Command, err)
}

// runPlugin authenticates a request that is never sent.
func runPlugin(ctx context.Context, cfg *rest.Config) error {
	offline := *cfg
	offline.WrapTransport = nil
	transport, err := rest.HTTPWrappersForConfig(&offline, discardTransport{})
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

type discardTransport struct{}

func (discardTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

// httpClientFor returns a client whose logins LoggingIn reports. client-go runs the plugin again within a request if the
// credentials have expired or are rejected, so a request counts as authenticating except while it is on the network.
func httpClientFor(cfg *rest.Config) (*http.Client, error) {
	if cfg.ExecProvider == nil {
		return rest.HTTPClientFor(cfg)
	}
	counted := *cfg
	counted.Wrap(func(network http.RoundTripper) http.RoundTripper { return countingTransport{network, -1} })
	client, err := rest.HTTPClientFor(&counted)
	if err != nil {
		return nil, err
	}
	client.Transport = countingTransport{client.Transport, 1}
	return client, nil
}

// countingTransport adds delta to authenticating for the duration of each request.
type countingTransport struct {
	next  http.RoundTripper
	delta int32
}

func (t countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	authenticating.Add(t.delta)
	defer authenticating.Add(-t.delta)
	return t.next.RoundTrip(r)
}
