package ipmi

import (
	"context"
	"net"
	"testing"
	"time"
)

// unresponsiveSocket returns a socket to a BMC that never responds. The socket retransmits only after a minute.
func unresponsiveSocket(t *testing.T) *socket {
	t.Helper()
	mute, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = mute.Close() })
	l, err := dial(t.Context(), nil, mute.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.close)
	l.retryWait = time.Minute
	return l
}

// TestExchangeEndsWithItsOwnContext checks that an exchange watches its own context. Derived contexts are
// cancelled in any order, so the call's context does not show whether a step has ended.
func TestExchangeEndsWithItsOwnContext(t *testing.T) {
	l := unresponsiveSocket(t)
	step, cancel := context.WithCancel(t.Context())
	defer cancel()
	contextErr := make(chan error, 1)
	go func() {
		contextErr <- l.exchange(step, "ask", func() ([]byte, error) {
			time.AfterFunc(50*time.Millisecond, cancel)
			return []byte{0}, nil
		}, nil)
	}()
	select {
	case err := <-contextErr:
		if err == nil {
			t.Error("exchange succeeded without a response")
		}
	case <-time.After(20 * time.Second):
		t.Error("exchange is still waiting after its context was cancelled")
	}
}

// TestInterruptedReadDoesNotRetransmit checks that an interrupted read causes no retransmission. A login can use only
// the response to the last copy, so an extra copy would invalidate a slow BMC's response.
func TestInterruptedReadDoesNotRetransmit(t *testing.T) {
	l := unresponsiveSocket(t)
	step, cancel := context.WithCancel(t.Context())
	defer cancel()
	sent := 0
	_ = l.exchange(step, "ask", func() ([]byte, error) {
		sent++
		time.AfterFunc(20*time.Millisecond, l.interruptRead)
		time.AfterFunc(200*time.Millisecond, cancel)
		return []byte{0}, nil
	}, nil)
	if sent != 1 {
		t.Errorf("sent %d times, want 1", sent)
	}
}
