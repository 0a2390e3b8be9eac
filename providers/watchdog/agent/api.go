package agent

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// API is a minimal client of the API server. client-go alone would take more memory than the whole agent may lock.
type API struct {
	// Server is the URL of the API server.
	Server    string
	Transport http.RoundTripper
	// Token is called for each request.
	Token func() ([]byte, error)

	route route
}

// NewAPI returns a client for the ServiceAccount whose ca.crt and token are in a directory. The kubelet rotates both.
func NewAPI(server, account string) (*API, error) {
	u, err := url.Parse(server)
	if err != nil {
		return nil, errors.New("the address of the API server is not a URL: check --server")
	}
	// With HTTP/1.1, a request that times out closes its connection and affects no other request.
	t := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 1, MaxResponseHeaderBytes: 64 << 10}
	t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		cfg, err := trust(account)
		if err != nil {
			return nil, err
		}
		// A fallback address must present a certificate for the configured name, as it does behind the Service.
		cfg.ServerName = u.Hostname()
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: requestTimeout}, Config: cfg}).DialContext(ctx, network, address)
	}
	if _, err := trust(account); err != nil {
		return nil, err
	}
	return &API{Server: server, Transport: t, Token: func() ([]byte, error) { return os.ReadFile(filepath.Join(account, "token")) }}, nil
}

func trust(account string) (*tls.Config, error) {
	pem, err := os.ReadFile(filepath.Join(account, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAccount, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%w: %s/ca.crt contains no certificate", errAccount, account)
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}

const (
	leases        = "/apis/coordination.k8s.io/v1/namespaces/" + protocol.Namespace + "/leases"
	kubeletLeases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
	// maxResponseBytes bounds a response. The longest is a list of maxCandidates Leases.
	maxResponseBytes = 1 << 20
	// requestTimeout bounds a request.
	requestTimeout = 5 * time.Second
)

type lease struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		HolderIdentity       string `json:"holderIdentity"`
		RenewTime            string `json:"renewTime"`
		LeaseDurationSeconds int32  `json:"leaseDurationSeconds,omitempty"`
	} `json:"spec"`
}

type metadata struct {
	Name            string            `json:"name"`
	UID             string            `json:"uid,omitempty"`
	ResourceVersion string            `json:"resourceVersion,omitempty"`
	Labels          map[string]string `json:"labels,omitempty"`
	Annotations     map[string]string `json:"annotations,omitempty"`
	OwnerReferences []map[string]any  `json:"ownerReferences,omitempty"`
}

var (
	errNotFound = errors.New("not found")
	errConflict = errors.New("the object has changed")
	errAccount  = errors.New("read the ServiceAccount")
	// errUnreachable marks the only failure that can mean that the machine is cut off. An HTTP response of any status, an
	// untrusted certificate and unreadable credentials are faults of the control plane or of the installation.
	errUnreachable = errors.New("no response")
)

// call sends one request, and records whether the API server was reachable.
func (a *Agent) call(ctx context.Context, method, path string, body *lease, answer any) error {
	err := a.API.call(ctx, method, path, body, answer)
	if !errors.Is(err, errUnreachable) {
		a.locked(func() { a.reachedAt = a.Machine.Uptime() })
	}
	return err
}

// call sends one request, with a body unless that is nil. After a failure it drops its connections, so that a load
// balancer can pick another API server for the next request.
func (api *API) call(ctx context.Context, method, path string, body *lease, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := api.request(ctx, method, path, body)
	if err != nil {
		return err
	}
	err = api.send(r, answer)
	if err != nil {
		(&http.Client{Transport: api.Transport}).CloseIdleConnections()
		return fmt.Errorf("%s %s: %w", method, r.URL, err)
	}
	return nil
}

func (api *API) request(ctx context.Context, method, path string, body *lease) (*http.Request, error) {
	token, err := api.Token()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errAccount, err)
	}
	var sent []byte
	if body != nil {
		sent, err = json.Marshal(body)
		if err != nil {
			return nil, err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, api.Server+path, bytes.NewReader(sent))
	if err != nil {
		return nil, err
	}
	if fallback := api.route.address(); fallback.IsValid() {
		r.URL.Host = fallback.String()
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "nodefence-agent")
	return r, nil
}

func (api *API) send(r *http.Request, answer any) error {
	resp, err := api.Transport.RoundTrip(r)
	var untrusted *tls.CertificateVerificationError
	switch {
	case errors.Is(err, errAccount), errors.As(err, &untrusted):
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", errUnreachable, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxResponseBytes))
	switch {
	case err != nil:
		return err
	case resp.StatusCode == http.StatusOK, resp.StatusCode == http.StatusCreated:
		return json.Unmarshal(text, answer)
	case resp.StatusCode == http.StatusNotFound:
		return errNotFound
	case resp.StatusCode == http.StatusConflict:
		return errConflict
	}
	var status struct{ Message string }
	_ = json.Unmarshal(text, &status) // a proxy's error page has no message
	return fmt.Errorf("status %d: %.300s", resp.StatusCode, status.Message)
}
