package bmc_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	lib "github.com/bmc-toolbox/bmclib/v2/bmc"
	"github.com/bmc-toolbox/bmclib/v2/providers/asrockrack"
	"github.com/bmc-toolbox/bmclib/v2/providers/ipmitool"
	"github.com/bmc-toolbox/bmclib/v2/providers/supermicro"
	"github.com/go-logr/logr"
)

// These tests run bmclib itself to show why options.go rejects some of its drivers. If one fails, the library has
// changed, and that driver can be reconsidered.

// TestWhyASRockRackIsRefused shows that asrockrack reports Off for a response without a power state.
func TestWhyASRockRackIsRefused(t *testing.T) {
	for _, body := range []string{`{}`, `null`, `{"error":"not ready"}`} {
		srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) }))
		host, port, _ := net.SplitHostPort(srv.Listener.Addr().String())
		c := asrockrack.NewWithOptions(net.JoinHostPort(host, port), "u", "p", logr.Discard(), asrockrack.WithHTTPClient(srv.Client()))
		state, err := c.PowerStateGet(t.Context())
		if err != nil || state != "Off" {
			t.Errorf("%s: got %q, %v; want Off", body, state, err)
		}
		srv.CloseClientConnections()
		srv.Close()
	}
}

// TestWhySupermicroIsRefused shows that supermicro opens its own connections without verifying the certificate,
// and sends a wrong password twice.
func TestWhySupermicroIsRefused(t *testing.T) {
	var logIns atomic.Int32
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/login.cgi") {
			logIns.Add(1)
		}
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer srv.Close()
	defer srv.CloseClientConnections()
	host, port, _ := net.SplitHostPort(srv.Listener.Addr().String())
	strict := &http.Client{Transport: &http.Transport{}} // does not trust the test server
	c := supermicro.NewClient(host, "u", "p", logr.Discard(), supermicro.WithHttpClient(strict), supermicro.WithPort(port))
	if err := c.Open(t.Context()); err == nil {
		t.Error("Open succeeded although the login was rejected")
	}
	if n := logIns.Load(); n != 2 {
		t.Errorf("got %d logins at an untrusted endpoint, want 2", n)
	}
}

// TestWhyIpmitoolIsRefused shows that the ipmitool driver treats any output as success, and cannot identify a
// machine.
func TestWhyIpmitoolIsRefused(t *testing.T) {
	script := filepath.Join(t.TempDir(), "ipmitool")
	if err := os.WriteFile(script, []byte("#!/bin/sh\necho Chassis Power is Unknown\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	c, err := ipmitool.New("127.0.0.1", "u", "p", ipmitool.WithIpmitoolPath(script), ipmitool.WithPort("9"))
	if err != nil {
		t.Fatal(err)
	}
	if done, err := c.PowerSet(t.Context(), "off"); err != nil || !done {
		t.Errorf("PowerSet returned %t, %v; want success", done, err)
	}
	if _, ok := any(c).(lib.InventoryGetter); ok {
		t.Error("the driver now implements InventoryGetter, so it can identify a machine")
	}
}
