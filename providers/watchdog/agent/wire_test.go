package agent

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/providers/watchdog/host"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// TestOnlyAStoredRenewalPermitsFeeding checks that the agent may feed the watchdog only after a response that shows that its
// statement was stored.
func TestOnlyAStoredRenewalPermitsFeeding(t *testing.T) {
	const token = "the-token"
	stores := func(change func(*lease)) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			var l lease
			_ = json.NewDecoder(r.Body).Decode(&l)
			l.Metadata.ResourceVersion = "2"
			change(&l)
			_ = json.NewEncoder(w).Encode(l)
		}
	}
	for name, serve := range map[string]http.HandlerFunc{
		"stores":              stores(func(*lease) {}),
		"echoes":              stores(func(l *lease) { l.Metadata.ResourceVersion = "1" }),
		"drops the statement": stores(func(l *lease) { l.Metadata.Annotations = nil }),
		"oversized response":  stores(func(l *lease) { l.Spec.HolderIdentity = strings.Repeat("x", maxResponseBytes) }),
		"empty object":        func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") },
		"refuses":             func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusConflict) },
		"redirects":           func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/", http.StatusTemporaryRedirect) },
		"hangs":               func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body); <-r.Context().Done() },
		"truncated response": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "99999")
			stores(func(*lease) {})(w, r)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewTLSServer(serve)
			defer server.Close()
			account := t.TempDir()
			for file, text := range map[string][]byte{"token": []byte(token), "ca.crt": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})} {
				if err := os.WriteFile(filepath.Join(account, file), text, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			api, err := NewAPI(server.URL, account)
			if err != nil {
				t.Fatal(err)
			}
			a := &Agent{Settings: Settings{Node: "n", API: api, Machine: &host.Linux{}}, permit: protocol.Permit{Limit: time.Hour}}
			_, err = a.renewOnce(t.Context(), &lease{Metadata: metadata{ResourceVersion: "1"}})
			if may := a.permit.MayFeed(a.Machine.Uptime()); may != (name == "stores") || may != (err == nil) || err != nil && strings.Contains(err.Error(), token) {
				t.Errorf("got MayFeed %t and error %v, want %t, and an error without the token only on failure", may, err, name == "stores")
			}
		})
	}
}

// TestOnlyThePeerExcuses checks that an excuse counts only if the peer's key has signed this exact request.
func TestOnlyThePeerExcuses(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	_, other, _ := ed25519.GenerateKey(nil)
	for name, sign := range map[string]func(request []byte) []byte{
		"the peer":               func(q []byte) []byte { return ed25519.Sign(key, q) },
		"another key":            func(q []byte) []byte { return ed25519.Sign(other, q) },
		"a greeting":             func(q []byte) []byte { q[0] = greeting; return ed25519.Sign(key, q) },
		"an earlier request":     func(q []byte) []byte { q[1]++; return ed25519.Sign(key, q) },
		"another node's request": func(q []byte) []byte { q[nameAt]++; return ed25519.Sign(key, q) },
		"no signature":           func([]byte) []byte { return nil },
	} {
		simulate(t, "", func(w *world) {
			wire := &echo{sign: sign, process: process{inbox: make(chan datagram, 2), closed: make(chan struct{})}}
			defer wire.Close()
			a := &Agent{Settings: Settings{Node: "n", Socket: wire}, rounds: map[nonce]*round{}}
			go a.serve()
			by := a.ask(context.Background(), excuseRequest, []protocol.Peer{{Node: "peer", Address: "[::1]:1", Key: base64.StdEncoding.EncodeToString(public)}})
			if len(by) > 1 || (len(by) == 1) != (name == "the peer") {
				w.t.Errorf("%s: excused by %v, want one excuse for a valid signature and none otherwise", name, by)
			}
		})
	}
}

// echo is a socket that responds twice to each excuse request.
type echo struct {
	process
	sign func([]byte) []byte
}

func (e *echo) WriteToUDPAddrPort(q []byte, _ netip.AddrPort) (int, error) {
	for range 2 {
		e.inbox <- datagram{data: slices.Concat([]byte{granted}, q[1:signatureAt], e.sign(slices.Clone(q)), []byte("peer"))}
	}
	return len(q), nil
}
