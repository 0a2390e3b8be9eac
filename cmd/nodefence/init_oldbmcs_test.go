package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// firmwareFront serves b with the given TLS settings, and optionally without sessions. All fronts present the same
// certificate, like BMCs that still have their factory certificate.
func firmwareFront(t *testing.T, b *redfishbmc.BMC, cfg *tls.Config, sessions bool) (address, fingerprint string) {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: b.CAPool()}, DisableKeepAlives: true}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: b.Addr()})
	proxy.Transport = transport
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !sessions && strings.Contains(r.URL.Path, "/SessionService") {
			http.NotFound(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	s.TLS, s.Config.ErrorLog = cfg, log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String(), providers.FingerprintOf(s.Certificate())
}

// Two machines with one UUID and different serial numbers are not one machine, even if their certificates are equal.
func TestInitTwinsWithOneFactoryCertificate(t *testing.T) {
	r := newRoom(t)
	own, _ := firmwareFront(t, r.redfish(r.node("one")), nil, true)
	machine := lab.New(lab.Config{Name: "other", Serial: "SN-other", Running: true})
	t.Cleanup(machine.Close)
	twin := r.redfish(machine)
	twin.Set(redfishbmc.SystemUUID(r.nodes[0].Status.NodeInfo.SystemUUID))
	other, _ := firmwareFront(t, twin, nil, true)

	out, errs, err := r.init("--inventory", clitest.File(t, "list", other+"\n"+own+"\n"), "--account", r.account("bmc"))
	if err == nil || strings.Contains(out, `address: "`+other) {
		t.Errorf("the node's BMC is %s, and another machine's is %s; error %v\n%s", own, other, err, errs)
	}
}

// init falls back to basic authentication, and the configuration that it writes passes check.
func TestInitBMCWithoutSessions(t *testing.T) {
	r := newRoom(t)
	address, _ := firmwareFront(t, r.redfish(r.node("one")), nil, false)
	out, errs, err := r.init("--inventory", clitest.File(t, "list", "one "+address+"\n"), "--account", r.account("bmc"))
	if err != nil {
		t.Fatalf("got error %v, want none\n%s", err, errs)
	}
	if out, errs, err := run(t, "check", "--kubeconfig", r.kubeconfig, "--config", clitest.File(t, "nodefence.yaml", out), "--account", r.account("bmc")); err != nil || strings.Contains(errs, "cannot compare") {
		t.Errorf("check: %v\n%s%s", err, out, errs)
	}
}

// init --config must read the machines with the configuration's settings, as check does.
func TestInitComparesWithRSAKeyExchange(t *testing.T) {
	r := newRoom(t)
	onlyRSA := &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_256_GCM_SHA384}}
	address, fingerprint := firmwareFront(t, r.redfish(r.node("one")), onlyRSA, true)
	file := clitest.File(t, "nodefence.yaml", fmt.Sprintf(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {namespace: nodefence, name: bmc}}, tls: {allowRSAKeyExchange: true}}
groups:
- {name: all, selector: {}, provider: bmcs, mode: Observe, machine: {nodes: {one: {address: %q, fingerprint: %q}}}}
`, address, fingerprint))
	if out, errs, err := run(t, "check", "--kubeconfig", r.kubeconfig, "--config", file, "--account", r.account("bmc")); err != nil {
		t.Fatalf("check: %v\n%s%s", err, out, errs)
	}
	if out, errs, err := r.init("--config", file, "--account", r.account("bmc")); err != nil {
		t.Errorf("got error %v, want none because nothing has changed\n%s%s", err, out, errs)
	}
}

func TestInitUsesBasicAuthOnlyWhereNeeded(t *testing.T) {
	r := newRoom(t)
	old, _ := firmwareFront(t, r.redfish(r.node("one")), nil, false)
	modern := r.redfish(r.node("two")).Addr()
	out, errs, err := r.init("--inventory", clitest.File(t, "list", old+"\n"+modern+"\n"), "--account", r.account("bmc"))
	if err != nil {
		t.Fatalf("got error %v, want none\n%s", err, errs)
	}
	if got, want := r.addresses(r.parsed(out)), "one: redfish-basic-auth at "+old+"\ntwo: redfish at "+modern+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Each failure names a flag, with which init writes a configuration that check and init --config accept.
func TestInitAdvisesFlags(t *testing.T) {
	for flag, start := range map[string]func(*redfishbmc.BMC) string{
		"--allow-rsa-key-exchange": func(b *redfishbmc.BMC) string {
			address, _ := firmwareFront(t, b, &tls.Config{MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}}, true)
			return address
		},
		"--basic-auth": func(b *redfishbmc.BMC) string {
			b.Set(redfishbmc.Unauthorized.At(redfishbmc.AreaSessions))
			return b.Addr()
		},
	} {
		r := newRoom(t)
		args := []string{"--inventory", clitest.File(t, "list", "one "+start(r.redfish(r.node("one")))+"\n"), "--account", r.account("bmc")}
		if _, errs, err := r.init(args...); err == nil || !strings.Contains(errs, flag) {
			t.Errorf("got %v, want a failure that names %s\n%s", err, flag, errs)
		}
		out, errs, err := r.init(append(args, flag)...)
		if err != nil {
			t.Fatalf("%s: got error %v, want none\n%s", flag, err, errs)
		}
		file := clitest.File(t, "nodefence.yaml", out)
		for _, command := range []string{"check", "init"} {
			if out, errs, err := run(t, command, "--kubeconfig", r.kubeconfig, "--config", file, "--account", r.account("bmc")); err != nil {
				t.Errorf("%s, then %s: got error %v, want none\n%s%s", flag, command, err, out, errs)
			}
		}
	}
}

// init writes no configuration for plain HTTP or an unproved identity, but compares a handwritten one.
func TestInitComparesAnEmulator(t *testing.T) {
	r := newRoom(t)
	b := r.redfish(r.node("one"))
	b.Set(redfishbmc.UUIDZero)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: b.Addr()})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: b.CAPool()}, DisableKeepAlives: true}
	plain := httptest.NewServer(proxy)
	t.Cleanup(plain.Close)
	out, _, _ := r.init("--inventory", clitest.File(t, "list", "one redfish+"+plain.URL+"\n"), "--account", r.account("bmc"), "-o", "json")
	if !strings.Contains(out, "by hand") || len(b.Requests()) > 0 {
		t.Errorf("got %d requests and %s, want none and the advice to write the file by hand", len(b.Requests()), out)
	}
	for _, allowed := range []bool{true, false} {
		file := clitest.File(t, "nodefence.yaml", fmt.Sprintf(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {namespace: nodefence, name: bmc}}, tls: {insecureSkipVerify: true}, options: {basicAuth: true}}
groups:
- {name: all, selector: {}, provider: bmcs, mode: Observe, identity: {allowUnproved: %t}, machine: {nodes: {one: {address: %q}}}}
`, allowed, plain.URL))
		if out, errs, err := r.init("--config", file, "--account", r.account("bmc")); (err == nil) != allowed {
			t.Errorf("allowUnproved %t: got error %v, want success only if it is true\n%s%s", allowed, err, out, errs)
		}
	}
}
