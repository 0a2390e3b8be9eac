package memnet

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelivery(t *testing.T) {
	outage := func(n *Network) {
		n.SetDown("bmc", true)
		time.AfterFunc(2*time.Second, func() { n.SetDown("bmc", false) })
	}
	for name, c := range map[string]struct {
		network string
		fault   func(*Network)
		after   time.Duration
		err     error
	}{
		"delayed stream":         {"tcp", func(n *Network) { n.SetDelay("bmc", time.Second) }, time.Second, nil},
		"delayed datagram":       {"udp", func(n *Network) { n.SetDelay("bmc", time.Second) }, time.Second, nil},
		"retransmitted stream":   {"tcp", outage, 3 * time.Second, nil},
		"lost datagram":          {"udp", outage, time.Minute, os.ErrDeadlineExceeded},
		"blocked route":          {"udp", func(n *Network) { n.SetBlocked("bmc", "client", true) }, time.Minute, os.ErrDeadlineExceeded},
		"another blocked route":  {"udp", func(n *Network) { n.SetBlocked("bmc", "other", true) }, 0, nil},
		"dropped connection":     {"tcp", func(n *Network) { n.DropConnections("bmc") }, time.Minute, os.ErrDeadlineExceeded},
		"the other end restarts": {"tcp", func(n *Network) { n.CloseConnections("client") }, 0, io.EOF},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New()
				defer n.Close()
				l, server := n.Listen("bmc:1"), n.ListenPacket("bmc:1").(net.Conn)
				client, err := n.Dial(t.Context(), c.network, "bmc:1")
				if err == nil && c.network == "tcp" {
					server, err = l.Accept()
				}
				if err != nil {
					t.Fatal(err)
				}
				c.fault(n)
				began, got := time.Now(), make([]byte, 4)
				_, _ = client.Write([]byte("ping"))
				_ = server.SetDeadline(began.Add(time.Minute))
				_, err = server.Read(got)
				if !errors.Is(err, c.err) || time.Since(began) != c.after || err == nil && string(got) != "ping" {
					t.Errorf("got %q and %v after %s, want %v after %s", got, err, time.Since(began), c.err, c.after)
				}
			})
		})
	}
}

func TestDialFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		for down, want := range map[bool]error{false: syscall.ECONNREFUSED, true: os.ErrDeadlineExceeded} {
			n.SetDown("bmc", down)
			if _, err := n.Dial(t.Context(), "tcp", "bmc:1"); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}
