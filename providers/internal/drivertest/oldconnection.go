package drivertest

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// OldConnection is the conformance test for a driver that keeps connections or tokens. It runs in virtual time.
type OldConnection struct {
	// API is served with HTTP/2 and a trusted certificate, at every address that the driver dials.
	API      http.Handler
	New      providers.Factory
	Settings providers.Settings
	// Certificates replace that of package httptest, for a driver whose kubeconfig says what to trust.
	Certificates []tls.Certificate
	// Machine is running.
	Machine providers.Machine
	// LoginPath ends the path at which the driver gets a token. It is empty if each request carries the credentials.
	LoginPath string
	// Network creates the network, which this package may not import.
	Network func() Network
}

// Network is an in-memory network.
type Network interface {
	Listen(first string, more ...string) net.Listener
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	DropConnections(host string)
	Close()
}

// Run checks that the driver replaces a silently dropped connection, and that the periodic check finds what would stop a new
// leader while the readings continue.
func (o OldConnection) Run(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := o.Network()
		var rejectHandshakes, rejectLogins atomic.Bool
		var handshakes atomic.Int32
		server := &httptest.Server{
			Listener: network.Listen("api:443"), EnableHTTP2: true,
			TLS: &tls.Config{Certificates: o.Certificates, NextProtos: []string{"h2", "http/1.1"}, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
				if handshakes.Add(1); rejectHandshakes.Load() {
					return nil, errors.New("no usable certificate")
				}
				return nil, nil
			}},
			Config: &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if rejectLogins.Load() && strings.HasSuffix(r.URL.Path, o.LoginPath) {
					http.Error(w, `{"error": "invalid_client"}`, http.StatusUnauthorized)
					return
				}
				o.API.ServeHTTP(w, r)
			})},
		}
		server.StartTLS()
		defer func() { network.Close(); time.Sleep(time.Minute) }()
		o.Settings.Now = time.Now
		if len(o.Settings.TLS.CA) > 0 { // otherwise a kubeconfig says what to trust
			o.Settings.TLS.CA = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
		}
		o.Settings.Dial = func(ctx context.Context, kind, _ string) (net.Conn, error) { return network.Dial(ctx, kind, "api:443") }
		d, err := o.New(o.Settings)
		if err != nil {
			t.Fatal(err)
		}
		o.expectCheck(t, d, fencing.NoFailure)
		before := handshakes.Load()
		if providers.Survey(t.Context(), d, o.Machine, false); handshakes.Load() != before {
			t.Error("a second check connected again, want one trial for all machines")
		}

		network.DropConnections("api")
		o.read(t, d) // only this reading may fail
		o.expectCheck(t, d, fencing.NoFailure)

		rejectHandshakes.Store(true)
		o.expectCheck(t, d, fencing.Untrusted)
		rejectHandshakes.Store(false)
		if o.LoginPath != "" {
			rejectLogins.Store(true)
			o.expectCheck(t, d, fencing.Unauthorized)
			rejectLogins.Store(false)
		}
		o.expectCheck(t, d, fencing.NoFailure)
	})
}

func (o OldConnection) read(t *testing.T, d providers.Driver) fencing.Reading {
	ctx, cancel := context.WithTimeout(t.Context(), fencing.DefaultPolicy().ReadTimeout)
	defer cancel()
	return d.Read(ctx, o.Machine)
}

// expectCheck reads the machine for 6 minutes, as the power watch does, and then runs the periodic check.
func (o OldConnection) expectCheck(t *testing.T, d providers.Driver, want fencing.FailureKind) {
	t.Helper()
	for range 18 {
		if r := o.read(t, d); r.Power != fencing.On {
			t.Fatalf("reading: got %v (%s), want On", r.Power, r.Failure.Message)
		}
		time.Sleep(20 * time.Second)
	}
	if r, _ := providers.Survey(t.Context(), d, o.Machine, false); r.Failure.Kind != want {
		t.Errorf("periodic check: got failure %q (%s), want %q", r.Failure.Kind, r.Failure.Message, want)
	}
}
