package ipmi

import (
	"context"
	"net"
	"testing"
	"time"
)

// slowLink leads to a controller that never answers, and would send nothing again for a minute.
func slowLink(t *testing.T) *socket {
	t.Helper()
	mute, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = mute.Close() })
	l, err := dial(t.Context(), mute.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.close)
	l.retryWait = time.Minute
	return l
}

// Contexts that derive from one are cancelled in any order, so the end of a step cannot be learned from the call's.
func TestExchangeEndsWithItsOwnContext(t *testing.T) {
	l := slowLink(t)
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
			t.Error("silence is taken for an answer")
		}
	case <-time.After(20 * time.Second):
		t.Error("cancelled, and it waits on")
	}
}

// The log-in takes the answer to the last copy alone, so a copy too many costs a slow controller its turn.
func TestEndOfAnEarlierStepSendsNoCopy(t *testing.T) {
	l := slowLink(t)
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
		t.Errorf("sent %d times", sent)
	}
}
