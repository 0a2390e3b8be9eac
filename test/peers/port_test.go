package peers

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", address)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TestReservedPortIsNotReassigned asks for free ports often enough that Linux would return about ten of
// the reserved ones if they were free.
func TestReservedPortIsNotReassigned(t *testing.T) {
	reserved := map[string]bool{}
	for range 50 {
		address := RequirePort(t).Address()
		_ = listen(t, address).Close() // The program starts and stops.
		reserved[address] = true
	}
	for range 3000 {
		l := listen(t, "127.0.0.1:0")
		_ = l.Close()
		if reserved[l.Addr().String()] {
			t.Fatalf("another listener got the reserved port %s", l.Addr())
		}
	}
}

func TestReservedPortAcceptsOnlyWhileTheProgramListens(t *testing.T) {
	address := RequirePort(t).Address()
	dial := func() error {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp4", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	for start := range 2 {
		if err := dial(); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatalf("before start %d: got %v, want a refused connection", start, err)
		}
		l := listen(t, address)
		if err := dial(); err != nil {
			t.Errorf("after start %d: %v", start, err)
		}
		_ = l.Close()
	}
}
