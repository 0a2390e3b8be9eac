//go:build integration

package webhook_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/providertest"
	"github.com/nodefence/nodefence/test/peers"
)

const samples = "../../config/samples/webhook/"

// program is a power script that stores each machine's state in a file.
const program = `#!/bin/sh
file=${0%/*}/$2
[ -f "$file" ] || exit 4
case $1 in
off) echo Off >"$file" ;;
on) echo On >"$file" ;;
*) printf '{"power": "%s", "identity": {"uuid": "7c9e6679-7425-40de-944b-e07fc1f90001"}}' "$(cat "$file")" ;;
esac
`

// startExample runs the sample endpoint with its sample settings, except for the address, paths and keys. It
// returns the state directory, the URL and the CA certificate.
func startExample(t *testing.T) (dir, url string, ca []byte) {
	t.Helper()
	python := peers.RequirePython(t, "http.server")
	dir = t.TempDir()
	text, err := os.ReadFile(samples + "endpoint.json")
	if err != nil {
		t.Fatal(err)
	}
	var settings map[string]any
	if err := json.Unmarshal(text, &settings); err != nil {
		t.Fatal(err)
	}
	port := peers.RequirePort(t)
	known := httptest.NewTLSServer(http.NotFoundHandler())
	pair := known.TLS.Certificates[0]
	known.Close()
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	ca = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})
	settings["host"], settings["port"], settings["program"] = "127.0.0.1", port.Number, filepath.Join(dir, "power")
	settings["certificate"], settings["certificateKey"] = filepath.Join(dir, "crt"), filepath.Join(dir, "key")
	for name, k := range settings["keys"].(map[string]any) {
		k.(map[string]any)["key"] = "key of " + name
	}
	if text, err = json.Marshal(settings); err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{
		"power": []byte(program), "settings": text, "crt": ca, "key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), "node-1": []byte("On\n"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(python, samples+"endpoint.py", filepath.Join(dir, "settings"))
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(stderr.String())
		}
	})
	address := port.Address()
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		if c, err := net.Dial("tcp", address); err == nil {
			_ = c.Close()
			return dir, "https://" + address + "/", ca
		}
		if time.Now().After(end) {
			t.Fatal("the endpoint did not start")
		}
	}
}

func TestExampleEndpoint(t *testing.T) {
	dir, url, ca := startExample(t)
	d := newDriver(t, url, ca)
	m := providers.Machine{
		Node: "node-1", Address: "node-1", Credentials: providers.Credentials{Username: "nodefence", Password: "key of nodefence"},
		Expected: fencing.Expectation{Identity: fencing.Identity{UUID: "7c9e6679-7425-40de-944b-e07fc1f90001"}},
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, step := range []struct {
		do   func(context.Context, providers.Machine) error
		then fencing.PowerState
	}{{d.PowerOff, fencing.Off}, {d.PowerOff, fencing.Off}, {d.PowerOn, fencing.On}} {
		if err := step.do(ctx, m); err != nil {
			t.Error(err)
		}
		truth, _ := os.ReadFile(filepath.Join(dir, "node-1"))
		if r := read(t, d, m); r.Power != step.then || strings.TrimSpace(string(truth)) != step.then.String() {
			t.Errorf("got reading %v, real state %q (%s); want %v", r.Power, truth, r.Failure.Message, step.then)
		} else if match, why := m.Expected.Match(r.Identity); match != fencing.IdentityProved {
			t.Error(why)
		}
	}
	reader, wrongKey, missing := m, m, m
	reader.Credentials = providers.Credentials{Username: "nodefence-reader", Password: "key of nodefence-reader"}
	wrongKey.Credentials.Password = "guessed"
	missing.Address = "node-2"
	if r, a := providers.Survey(ctx, d, reader, true); r.Power != fencing.On || a.PowerOff != fencing.Denied {
		t.Errorf("a reader: got %v, %v (%s); want On, Denied", r.Power, a.PowerOff, r.Failure.Message)
	}
	for who, kind := range map[*providers.Machine]fencing.FailureKind{&reader: fencing.Forbidden, &wrongKey: fencing.Unauthorized, &missing: fencing.NotFound} {
		if err := d.PowerOff(ctx, *who); providertest.KindOf(err) != kind {
			t.Errorf("got %v, want %v", err, kind)
		}
	}
}

// TestExampleRejectsReplays checks that the sample endpoint rejects a replayed request, such as a recorded
// power-off.
func TestExampleRejectsReplays(t *testing.T) {
	dir, url, _ := startExample(t)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	var recorded []*http.Request
	var bodies [][]byte
	// This proxy records the driver's requests.
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		recorded, bodies = append(recorded, r), append(bodies, body)
		status, header, answer := send(t, client, url, r.Header, body)
		for k, v := range header {
			w.Header()[k] = v
		}
		w.WriteHeader(status)
		_, _ = w.Write(answer)
	}))
	defer proxy.Close()
	d := newDriver(t, proxy.URL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}))
	m := providers.Machine{Node: "node-1", Address: "node-1", AllowUnproved: true, Credentials: providers.Credentials{Username: "nodefence", Password: "key of nodefence"}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := d.PowerOff(ctx, m); err != nil {
		t.Fatal(err)
	}
	if err := d.PowerOn(ctx, m); err != nil {
		t.Fatal(err)
	}
	for i, r := range recorded {
		if status, _, _ := send(t, client, url, r.Header, bodies[i]); status != http.StatusUnauthorized {
			t.Errorf("replay of request %d: got HTTP %d, want 401", i, status)
		}
		later := r.Header.Clone()
		later.Set("Nodefence-Nonce", "new")
		if status, _, _ := send(t, client, url, later, bodies[i]); status != http.StatusUnauthorized {
			t.Errorf("replay of request %d with another nonce: got HTTP %d, want 401", i, status)
		}
	}
	if truth, _ := os.ReadFile(filepath.Join(dir, "node-1")); string(truth) != "On\n" {
		t.Errorf("the machine is %q, want On", truth)
	}
}

func send(t *testing.T, c *http.Client, url string, h http.Header, body []byte) (int, http.Header, []byte) {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		t.Error(err)
		return 0, nil, nil
	}
	r.Header = h.Clone()
	answer, err := c.Do(r)
	if err != nil {
		t.Error(err)
		return 0, nil, nil
	}
	defer func() { _ = answer.Body.Close() }()
	text, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, answer.Header, text
}
