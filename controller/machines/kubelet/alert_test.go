package kubelet

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"testing"
)

func TestOnlyAnAnswerInTLSShowsAKubelet(t *testing.T) {
	reply := func(text string) func(net.Conn) {
		return func(conn net.Conn) {
			_, _ = conn.Read(make([]byte, 8192))
			_, _ = conn.Write([]byte(text))
		}
	}
	// A kubelet with serverTLSBootstrap has no certificate until its request is approved.
	pending := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errors.New("not approved yet") }}
	for name, k := range map[string]struct {
		handle    func(net.Conn)
		reachable bool
	}{
		"no serving certificate":       {func(conn net.Conn) { _ = tls.Server(conn, pending).Handshake() }, true},
		"the alert unrecognized_name":  {reply("\x15\x03\x03\x00\x02\x02\x70"), true},
		"a proxy that only accepts":    {reply(""), false},
		"a proxy that answers in HTTP": {reply("HTTP/1.1 503 Service Unavailable\r\n\r\n"), false},
		"a malformed handshake":        {reply("\x16\x03\x03\x00\x04\x63\x00\x00\x00"), false},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				if conn, err := l.Accept(); err == nil {
					defer conn.Close()
					k.handle(conn)
				}
			}()
			_, err = handshake(t.Context(), netip.MustParseAddrPort(l.Addr().String()))
			if (err == nil) != k.reachable || silent(err) || refused(err) {
				t.Errorf("got %v with silent %t and refused %t, want reachable %t and neither", err, silent(err), refused(err), k.reachable)
			}
		})
	}
}
