package libvirt_test

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// TestDroppedConnection checks that only sshd's own notice counts as a rate limit.
func TestDroppedConnection(t *testing.T) {
	for greeting, throttled := range map[string]bool{
		"Exceeded MaxStartups\r\n": true, "Not allowed at this time\r\n": true,
		"": false, "SSH-2.0-OpenSSH_9.2\r\n": false, "Exceeded MaxStartups\r\nSSH-2.0-x\r\n": false,
	} {
		t.Run(greeting, func(t *testing.T) {
			t.Parallel()
			l, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp4", "127.0.0.1:0")
			check(t, err)
			t.Cleanup(func() { _ = l.Close() })
			go func() {
				for {
					conn, err := l.Accept()
					if err != nil {
						return
					}
					_, _ = io.WriteString(conn, greeting)
					_ = conn.Close()
				}
			}()
			m := machine(nil)
			m.Address = "test+ssh://" + l.Addr().String() + "/default"
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			r := newDriver(t, "{}", providers.TLS{Insecure: true}).Read(ctx, m)
			if r.Power != fencing.Unknown || r.Failure.Throttled != throttled {
				t.Errorf("got %s, failure %+v; want Unknown with Throttled=%t", r.Power, r.Failure, throttled)
			}
		})
	}
}
