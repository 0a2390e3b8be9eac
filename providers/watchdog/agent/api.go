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
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// API is the way to the API server. client-go alone would take more memory than the whole agent may lock.
type API struct {
	// Server is its URL.
	Server    string
	Transport http.RoundTripper
	// Token is asked for each call.
	Token func() ([]byte, error)
}

// NewAPI speaks as the ServiceAccount whose ca.crt and token lie in a directory. The kubelet replaces both.
func NewAPI(server, account string) (*API, error) {
	// HTTP/1.1: a call that hangs takes its connection with it, and the next one may reach another API server.
	t := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 1, MaxResponseHeaderBytes: 64 << 10}
	t.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		cfg, err := trust(account)
		if err != nil {
			return nil, err
		}
		return (&tls.Dialer{NetDialer: &net.Dialer{Timeout: callWithin}, Config: cfg}).DialContext(ctx, network, address)
	}
	if _, err := trust(account); err != nil {
		return nil, err
	}
	return &API{Server: server, Transport: t, Token: func() ([]byte, error) { return os.ReadFile(filepath.Join(account, "token")) }}, nil
}

func trust(account string) (*tls.Config, error) {
	pem, err := os.ReadFile(filepath.Join(account, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("read the ServiceAccount: %w", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s/ca.crt holds no certificate", account)
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}

const (
	leases = "/apis/coordination.k8s.io/v1/namespaces/" + protocol.Namespace + "/leases"
	// mostBytes bounds an answer: the longest is a list of mostCandidates Leases.
	mostBytes = 1 << 20
	// callWithin bounds a call.
	callWithin = 5 * time.Second
)

type lease struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		HolderIdentity string `json:"holderIdentity"`
		RenewTime      string `json:"renewTime"`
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
	errRefused  = errors.New("refused")
)

// refuses tells whether the API server was reached, and credentials, rights or its load stand in the way. That is no fault of
// the machine, and a reset would not mend it.
func refuses(err error) bool {
	var untrusted *tls.CertificateVerificationError
	return errors.Is(err, errRefused) || errors.As(err, &untrusted)
}

// call sends one request, with a body unless that is nil.
func (api *API) call(ctx context.Context, method, path string, body *lease, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	token, err := api.Token()
	if err != nil {
		return fmt.Errorf("read the ServiceAccount: %w", err)
	}
	var sent []byte
	if body != nil {
		sent, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, api.Server+path, bytes.NewReader(sent))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "nodefence-agent")
	resp, err := api.Transport.RoundTrip(r)
	if err == nil {
		defer resp.Body.Close()
		err = decode(resp, answer)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", method, r.URL, err)
	}
	return nil
}

func decode(resp *http.Response, answer any) error {
	text, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, mostBytes))
	switch {
	case err != nil:
		return err
	case resp.StatusCode == http.StatusOK, resp.StatusCode == http.StatusCreated:
		return json.Unmarshal(text, answer)
	case resp.StatusCode == http.StatusNotFound:
		return errNotFound
	}
	var status struct{ Message string }
	_ = json.Unmarshal(text, &status) // a proxy's page has none
	err = fmt.Errorf("status %d: %.300s", resp.StatusCode, status.Message)
	if resp.StatusCode < http.StatusInternalServerError {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return err
}
