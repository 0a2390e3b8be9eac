package view

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/hashicorp/go-retryablehttp"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/ui"
	"github.com/nodefence/nodefence/providers/textfile"
)

const (
	// maxResponseBytes bounds a response, which normally has a few kB.
	maxResponseBytes = 16 << 20
	// pageTimeout bounds one attempt. The server waits about 10 s for the API server, and 5 s for
	// authorization.
	pageTimeout = 20 * time.Second
)

// pageServer holds --server and --server-ca, which locate nodefence's web page.
type pageServer struct{ address, caFile string }

var errAddress = errors.New("--server must be a URL such as https://nodefence.example.com")

// parse returns the URL, and reports whether it is a loopback address, as used by kubectl
// port-forward.
func (s pageServer) parse() (at *url.URL, local bool, err error) {
	at, err = url.Parse(s.address)
	if err != nil || at.Host == "" || at.User != nil || at.RawQuery != "" || at.Fragment != "" {
		return nil, false, fmt.Errorf("%w, not %q", errAddress, s.address)
	}
	host := at.Hostname()
	local = host == "localhost" || net.ParseIP(host).IsLoopback()
	if at.Scheme != "https" && (at.Scheme != "http" || !local) {
		return nil, false, fmt.Errorf("%w: %s would send your token unencrypted", errAddress, s.address)
	}
	return at, local, nil
}

// client returns a client that sends the kubeconfig's token, but none of its other credentials, to
// that URL.
func (s pageServer) client(a *cli.Access, at *url.URL, local bool) (*http.Client, error) {
	// A pod's self-signed certificate cannot be verified. On loopback, kubectl has secured the
	// connection.
	insecure := local && s.caFile == ""
	trust := rest.TLSClientConfig{Insecure: insecure}
	if s.caFile != "" {
		ca, err := textfile.Read(s.caFile, textfile.MaxPEM)
		if err != nil {
			return nil, fmt.Errorf("--server-ca: %w", err)
		}
		trust.CAData = ca
	}
	transport, err := rest.TransportFor(&rest.Config{Host: at.Host, TLSClientConfig: trust})
	if err == nil && at.Scheme == "https" {
		transport, err = withToken(a, transport)
	}
	if err != nil {
		return nil, fmt.Errorf("--server %s: %w", s.address, err)
	}
	// Following a redirect could send the token to another server.
	refuseRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: transport, Timeout: pageTimeout, CheckRedirect: refuseRedirect}, nil
}

// withToken wraps transport to send the kubeconfig's token, whatever its source.
func withToken(a *cli.Access, transport http.RoundTripper) (http.RoundTripper, error) {
	own, err := a.ClientConfig()
	if err != nil {
		return nil, fmt.Errorf("find your token (use --kubeconfig): %w", err)
	}
	if own.BearerToken == "" && own.BearerTokenFile == "" && own.ExecProvider == nil && own.AuthProvider == nil {
		return nil, errors.New("your kubeconfig has no token, and nodefence's web page accepts only tokens; select other credentials with --kubeconfig or --context")
	}
	own.Username = ""
	own.Password = ""
	return rest.HTTPWrappersForConfig(own, transport)
}

// outages returns a namespace's outages from the web page.
func (s pageServer) outages(ctx context.Context, a *cli.Access, namespace string) (o inspect.Outages, err error) {
	if a.Impersonates() {
		return o, errors.New("--as and --as-group cannot be used with --server, which always responds for the owner of the token")
	}
	at, local, err := s.parse()
	if err != nil {
		return o, err
	}
	client, err := s.client(a, at, local)
	if err != nil {
		return o, err
	}
	if own, err := a.ClientConfig(); err == nil && at.Scheme == "https" { // Otherwise the client sends no token.
		if err := cli.LogIn(ctx, own); err != nil {
			return o, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	retrying := retryablehttp.NewClient()
	retrying.HTTPClient = client
	retrying.Logger = nil
	retrying.RetryMax = 4
	retrying.CheckRetry = retryIfUnavailable
	retrying.ErrorHandler = retryablehttp.PassthroughErrorHandler
	request, err := retryablehttp.NewRequestWithContext(ctx, http.MethodGet, at.JoinPath(ui.Namespaces, namespace, "outages").String(), nil)
	if err != nil {
		return o, err
	}
	response, err := retrying.Do(request)
	if err != nil {
		return o, fmt.Errorf("query nodefence's web page: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return o, fmt.Errorf("query nodefence's web page at %s about namespace %s: %s", s.address, namespace, explainStatus(response))
	}
	if !strings.HasPrefix(response.Header.Get("Content-Type"), "application/json") {
		return o, fmt.Errorf("query nodefence's web page at %s: the response is not JSON, so another service may be at that address", s.address)
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxResponseBytes)).Decode(&o)
	if err == nil && o.Namespace != namespace {
		err = errors.New("the response is for a different namespace")
	}
	if err != nil {
		return o, fmt.Errorf("read the response of nodefence's web page at %s about namespace %s: %w", s.address, namespace, err)
	}
	return o, nil
}

// retryIfUnavailable retries after status 503, which the server returns when it has too many
// requests or is still loading.
func retryIfUnavailable(ctx context.Context, response *http.Response, err error) (bool, error) {
	return err == nil && response.StatusCode == http.StatusServiceUnavailable, ctx.Err()
}

// explainStatus returns the meaning of an HTTP error status, and what to do about it.
func explainStatus(response *http.Response) string {
	switch response.StatusCode {
	case http.StatusUnauthorized:
		return "your token was rejected; check that the kubeconfig is for this cluster"
	case http.StatusForbidden:
		return "you are not allowed to list pods in that namespace"
	case http.StatusNotFound:
		return "page not found; the controller runs without --page"
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		return "nodefence cannot reach the API server right now; try again"
	}
	if response.StatusCode/100 == 3 {
		return "the server sent a redirect, which is not followed to protect your token; pass the final URL to --server"
	}
	return "unexpected status " + response.Status
}
