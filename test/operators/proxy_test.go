//go:build integration

package operators

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/lab/fasttls"
)

// faultProxy is a proxy between a driver and the API server. It counts requests and injects faults.
type faultProxy struct {
	*httptest.Server
	api *httputil.ReverseProxy
	// strip removes the power state from an object.
	strip func(object)
	// isCommand reports whether a request changes a machine's power.
	isCommand func(*http.Request) bool
	// extra can intercept a request, such as one for an aggregated API. It reports whether it handled the request.
	extra func(http.ResponseWriter, *http.Request) bool

	mu                sync.Mutex
	fault             providertest.Capability
	delay             time.Duration
	refused, commands int
	closed            bool
}

func newFaultProxy(t *testing.T) *faultProxy {
	t.Helper()
	cfg := cluster.running.RESTConfig()
	tlsConfig, err := rest.TLSConfigFor(cfg)
	if err != nil {
		t.Fatal(err)
	}
	to, err := url.Parse(cfg.Host)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: tlsConfig}
	f := &faultProxy{api: &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(to) },
		Transport:    transport,
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) {}, // The driver has disconnected.
	}}
	f.api.ModifyResponse = f.modifyResponse
	f.Server = fasttls.NewServer(f)
	t.Cleanup(func() {
		f.close()
		transport.CloseIdleConnections()
	})
	return f
}

func (f *faultProxy) close() {
	f.mu.Lock()
	closed := f.closed
	f.closed = true
	f.mu.Unlock()
	if !closed {
		f.Close()
	}
}

// inject injects a fault.
func (f *faultProxy) inject(c providertest.Capability) {
	if c == providertest.Closed {
		f.close()
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault = c
}

// ServeHTTP forwards a request, unless a fault replaces the response.
func (f *faultProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	fault, delay := f.fault, f.delay
	if f.isCommand(r) {
		f.commands++
	}
	f.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-r.Context().Done():
		return
	}
	switch fault {
	case providertest.Hangs:
		<-r.Context().Done()
	case providertest.HangsLater:
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"kind":`)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	case providertest.Garbage:
		_, _ = io.WriteString(w, "<html><body>\x00\xff Log in</body></html>")
	case providertest.Busy:
		w.Header().Set("Retry-After", "30")
		w.WriteHeader(http.StatusServiceUnavailable)
	default:
		if f.extra == nil || !f.extra(w, r) {
			f.api.ServeHTTP(w, r)
		}
	}
}

// modifyResponse counts failed logins, and applies the faults that modify the API server's response.
func (f *faultProxy) modifyResponse(resp *http.Response) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if resp.StatusCode == http.StatusUnauthorized {
		f.refused++
	}
	if f.fault != providertest.Truncated && f.fault != providertest.NoState {
		return nil
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if f.fault == providertest.Truncated {
		body = body[:len(body)/2]
	} else {
		var o object
		if err := json.Unmarshal(body, &o); err != nil {
			return err
		}
		f.strip(o)
		if body, err = json.Marshal(o); err != nil {
			return err
		}
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	resp.ContentLength = int64(len(body))
	resp.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return nil
}

// kubeconfig returns a kubeconfig that connects through the proxy with the given token.
func (f *faultProxy) kubeconfig(token string) string {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: f.Certificate().Raw})
	return fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
users: [{name: u, user: {token: %q}}]
`, f.URL, base64.StdEncoding.EncodeToString(ca), token)
}

// kubeconfigDriver wraps a driver, and converts each machine's password to a kubeconfig with that token.
type kubeconfigDriver struct {
	providers.Driver
	f *faultProxy
}

func (d kubeconfigDriver) with(m providers.Machine) providers.Machine {
	m.Credentials = providers.Credentials{Username: "kubeconfig", Password: d.f.kubeconfig(m.Credentials.Password)}
	return m
}

func (d kubeconfigDriver) Read(ctx context.Context, m providers.Machine) fencing.Reading {
	return d.Driver.Read(ctx, d.with(m))
}

func (d kubeconfigDriver) PowerOff(ctx context.Context, m providers.Machine) error {
	return d.Driver.PowerOff(ctx, d.with(m))
}

func (d kubeconfigDriver) PowerOn(ctx context.Context, m providers.Machine) error {
	return d.Driver.PowerOn(ctx, d.with(m))
}

func (d kubeconfigDriver) Survey(ctx context.Context, m providers.Machine, powerOff bool) (fencing.Reading, fencing.Access) {
	return d.Driver.(providers.Surveyor).Survey(ctx, d.with(m), powerOff)
}

// endpoint returns a conformance endpoint with the fields that all drivers share.
func (f *faultProxy) endpoint(t *testing.T, factory providers.Factory, options, address string) *providertest.Endpoint {
	t.Helper()
	d, err := factory(providers.Settings{Name: "lab", Now: time.Now, Options: []byte(options)})
	if err != nil {
		t.Fatal(err)
	}
	count := func(n *int) func() int {
		return func() int {
			f.mu.Lock()
			defer f.mu.Unlock()
			return *n
		}
	}
	return &providertest.Endpoint{
		Driver: kubeconfigDriver{d, f}, Machine: providers.Machine{Address: address},
		Play: f.inject,
		Delay: func(d time.Duration) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.delay = d
		},
		LogIns: count(&f.refused), Commands: count(&f.commands),
	}
}

// writes reports whether a request changes a resource.
func writes(r *http.Request, resource string) bool {
	return r.Method != http.MethodGet && strings.Contains(r.URL.Path, "/"+resource)
}
