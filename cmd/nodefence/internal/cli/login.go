package cli

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"k8s.io/client-go/rest"
)

// loginTimeout allows for a login in a browser.
const loginTimeout = 2 * time.Minute

// LogIn runs the kubeconfig's credential plugin, if it has one, without contacting the API server. client-go caches the
// credentials for all clients, so the login does not count against the time limit of a request.
func LogIn(ctx context.Context, cfg *rest.Config) error {
	if cfg.ExecProvider == nil {
		return nil
	}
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
