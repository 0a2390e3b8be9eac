package daemon

import (
	"net"
	"testing"
	"time"
)

// TestOneByteIsReadAfterAPause checks that an incomplete batch is delivered. The leader's own renewal must not wait for
// more data.
func TestOneByteIsReadAfterAPause(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	if err := setLowWater(conn, 1); err != nil {
		t.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
	g := batchingConn{Conn: conn}
	for _, after := range []time.Duration{0, batchDelay / 2, 2 * batchDelay} {
		time.AfterFunc(after, func() { _, _ = server.Write([]byte{1}) })
		if n, err := g.Read(make([]byte, 10)); n != 1 || err != nil {
			t.Fatalf("sent after %s: got %d bytes and error %v, want 1 byte", after, n, err)
		}
	}
}
