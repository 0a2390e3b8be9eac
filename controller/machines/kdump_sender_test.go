//go:build integration

package machines

import (
	"context"
	"net"
	"os/exec"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/peers"
)

// TestDumpsOfTheRealSender receives a message from fence_kdump_send, which kdump's initramfs runs.
func TestDumpsOfTheRealSender(t *testing.T) {
	sender := peers.Require(t, "fence_kdump_send")
	conn, err := (&net.ListenConfig{}).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_, port, err := net.SplitHostPort(conn.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	d := newDumps(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- d.Listen(ctx, conn) }()
	if out, err := exec.CommandContext(t.Context(), sender, "-p", port, "-f", "ipv4", "-c", "1", "127.0.0.1").CombinedOutput(); err != nil {
		t.Fatalf("fence_kdump_send: %v: %s", err, out)
	}
	for end := time.Now().Add(time.Minute); d.SeenFrom(nodeAt("127.0.0.1")).IsZero(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the message was not received")
		}
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("Listen returned %v after cancellation, want nil", err)
	}
}
