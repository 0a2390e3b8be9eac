package web

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/pprof"
	"os"

	"go.uber.org/zap"
	"k8s.io/client-go/rest"
)

// Site is a listening HTTP server.
type Site struct {
	listener    net.Listener
	handler     http.Handler
	certificate certificateSource // nil for plain HTTP
	log         *zap.Logger
}

// Options configures a Site.
type Options struct {
	// Address is HOST:PORT. On a loopback address, metrics need no token and TLS is optional.
	Address string
	// CertFile and KeyFile hold the certificate. Without them, a site on a non-loopback address
	// generates one.
	CertFile, KeyFile string
	// AnonymousMetrics serves /metrics without a token on any address.
	AnonymousMetrics bool
	// Pages handles the authorized requests.
	Pages http.Handler
	// Local lists more paths that need no token on a loopback address. A trailing / matches a
	// subtree.
	Local []string
	// Namespace sets gate.Namespace.
	Namespace func(path string) string
	// Home sets gate.Home.
	Home string
	// Landing and Files set the fields of gate with these names.
	Landing func(*http.Request) string
	Files   []string
	// Refuse sets gate.Refuse.
	Refuse func(w http.ResponseWriter, r *http.Request, status int, why string)
	// Cluster is the API server that authorizes requests.
	Cluster *rest.Config
	Log     *zap.Logger
}

// Listen opens the address. Call Serve to handle requests.
func Listen(ctx context.Context, o Options) (*Site, error) {
	if (o.CertFile == "") != (o.KeyFile == "") {
		return nil, errors.New("the TLS certificate and key must be set together; specify both files or neither")
	}
	r, err := newReviewer(o.Cluster)
	if err != nil {
		return nil, err
	}
	g := &gate{Pages: o.Pages, Namespace: o.Namespace, Home: o.Home, Landing: o.Landing, Files: o.Files, Refuse: o.Refuse, Reviewer: r, Log: o.Log, Open: []string{"/healthz", "/readyz"}}
	address, err := net.ResolveTCPAddr("tcp", o.Address)
	if err != nil {
		return nil, err
	}
	local := address.IP.IsLoopback()
	if o.AnonymousMetrics {
		g.Open = append(g.Open, "/metrics")
	}
	if local {
		g.Local = append([]string{"/metrics"}, o.Local...)
	}
	s := &Site{handler: g, log: o.Log}
	switch {
	case o.CertFile != "":
		s.certificate, err = certificateFromFiles(o.CertFile, o.KeyFile, o.Log)
	case !local:
		s.certificate, err = selfSignedForHost()
	}
	if err != nil {
		return nil, err
	}
	return s, s.open(ctx, address)
}

func selfSignedForHost() (certificateSource, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("generate a certificate: %w", err)
	}
	return selfSigned(host)
}

// ListenProfiles opens an address for pprof. It requires a loopback address, because profiles
// expose memory, including credentials.
func ListenProfiles(ctx context.Context, address string, log *zap.Logger) (*Site, error) {
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, err
	}
	if !a.IP.IsLoopback() {
		return nil, fmt.Errorf("%s is not a loopback address: listen on 127.0.0.1 and use kubectl port-forward for remote access", address)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	s := &Site{handler: mux, log: log}
	return s, s.open(ctx, a)
}

// open listens on the resolved address that was checked, because a name may have several.
func (s *Site) open(ctx context.Context, a *net.TCPAddr) (err error) {
	s.listener, err = (&net.ListenConfig{}).Listen(ctx, "tcp", a.String())
	return err
}

// Addr returns the listening address.
func (s *Site) Addr() net.Addr { return s.listener.Addr() }

// Encrypted reports whether the site uses HTTPS.
func (s *Site) Encrypted() bool { return s.certificate != nil }
