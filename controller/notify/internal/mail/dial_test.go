package mail

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"github.com/nodefence/nodefence/test/peers"
)

// TestDialWithoutATunnel checks that a proxy that opens no tunnel does not cut off a reachable mail server.
func TestDialWithoutATunnel(t *testing.T) {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer refusing.Close()
	stopped := "http://" + peers.RequirePort(t).Address()
	for _, proxy := range []string{refusing.URL, stopped, "socks5://" + refusing.Listener.Addr().String()} {
		conn, err := dial(t.Context(), server.Addr().String(), func(*http.Request) (*url.URL, error) { return url.Parse(proxy) })
		if err != nil {
			t.Fatalf("%s: %v", proxy, err)
		}
		if got := conn.RemoteAddr().String(); got != server.Addr().String() {
			t.Errorf("%s: connected to %s", proxy, got)
		}
		_ = conn.Close()
	}
}
