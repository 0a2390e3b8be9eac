package notify

import (
	"context"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nodefence/nodefence/controller/notify/internal/sender"
)

// A replica whose node is cut off sees no leader, but cannot reach the channels either. When its network returns, it must look
// for the leader again before it delivers that warning.

// reconnectTime is how long the replica has to reach the API server, once it has reached a channel.
const reconnectTime = 20 * time.Second

var errReconnecting = sender.Failure{Text: "the replica may have been cut off until now, so it is looking for the leader again", After: reconnectTime}

// isolationGate postpones a channel's first HTTP request once. It does so even if the connection is prompt, because the network
// may have returned during the last request to the API server.
type isolationGate struct {
	// connected is set by the first connection.
	connected atomic.Bool
	// sending counts the attempts that may have delivered something.
	sending atomic.Int32
}

// pass calls send, which makes one attempt.
func (g *isolationGate) pass(ctx context.Context, send func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var postponed atomic.Bool
	g.sending.Add(1) // Not every service uses HTTP.
	dialling := sync.OnceFunc(func() { g.sending.Add(-1) })
	err := send(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { dialling() },
		GotConn: func(c httptrace.GotConnInfo) {
			if g.connected.Swap(true) {
				g.sending.Add(1)
				return
			}
			postponed.Store(true)
			cancel()
			_ = c.Conn.Close() // The transport would write the request before it notices the cancellation.
		},
	}))
	if postponed.Load() {
		return errReconnecting
	}
	return err
}

// sentNothing reports whether it is certain that no channel has received a message.
func (n *Notifier) sentNothing() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.workers {
		if w.gate.sending.Load() > 0 {
			return false
		}
	}
	return true
}
