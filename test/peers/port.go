package peers

import (
	"fmt"
	"net"
	"testing"
)

// Port is a loopback TCP port that is reserved for a program. Until Release, the kernel does not assign it as an
// ephemeral port, even while the program is not running. Connections are refused whenever the program is not
// listening.
//
// An idle connection to the port holds it. The program must set SO_REUSEADDR, as servers usually do.
type Port struct {
	Number         int
	client, server net.Conn
}

// ReservePort reserves a free port.
func ReservePort() (*Port, error) {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, fmt.Errorf("reserve a port: %w", err)
	}
	defer l.Close()
	address := l.Addr().(*net.TCPAddr)
	client, err := net.DialTCP("tcp4", nil, address)
	if err != nil {
		return nil, fmt.Errorf("reserve a port: %w", err)
	}
	server, err := l.Accept()
	if err != nil {
		_ = client.Close()
		return nil, fmt.Errorf("reserve a port: %w", err)
	}
	return &Port{Number: address.Port, client: client, server: server}, nil
}

// RequirePort reserves a free port until the test ends.
func RequirePort(t testing.TB) *Port {
	t.Helper()
	p, err := ReservePort()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	return p
}

// Address returns the port as host:port.
func (p *Port) Address() string { return p.server.LocalAddr().String() }

// Release ends the reservation. It is idempotent.
func (p *Port) Release() {
	_ = p.client.Close()
	_ = p.server.Close()
}
