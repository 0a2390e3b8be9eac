// Package apiconn keeps a client connected to a working API server.
//
// The address of a control plane usually leads to several API servers, and each connection stays with one of them. That
// server may run on the machine that fails. If it loses power, client-go notices after 45 seconds. If it loses its etcd
// member, it keeps its connections open, and client-go never notices.
//
// So a connection in use is checked with /readyz, which needs no permission and is exempt from the server's request queues.
// A write that has just succeeded replaces the check, because some clusters log every request.
// A failed check alone changes nothing, because every server may be slow or unready. The client moves only to a new
// connection that passes the check while the old one still fails it. Watches then resume without listing again.
package apiconn

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"
)

// A move takes about checkEvery + checkTimeout + grace. That must fit between a missed renewal of the leader's Lease and
// the moment when the cluster state counts as unknown (S6), which is 7.5 seconds by default.
const (
	checkEvery   = time.Second
	checkTimeout = 2 * time.Second
	// grace is how much later than a new connection the old one may respond.
	grace = time.Second
)

// A new connection may reach the same server, so several are tried. After that, one is tried every attemptEvery.
const (
	attemptBurst = 5
	attemptEvery = 15 * time.Second
)

// Monitor makes the clients of cfg, and of its copies, share one monitored connection. It replaces cfg.WrapTransport, so
// calling it on a copy gives that copy a connection of its own.
func Monitor(cfg *rest.Config) error {
	t := &transport{config: rest.CopyConfig(cfg), attempts: rate.NewLimiter(rate.Every(attemptEvery), attemptBurst)}
	t.config.WrapTransport = nil
	first, err := newConnection(t.config)
	if err != nil {
		return err
	}
	t.current.Store(first)
	cfg.WrapTransport = func(http.RoundTripper) http.RoundTripper { return t }
	return nil
}

// transport sends requests over the current connection. It has a goroutine only while requests are open.
type transport struct {
	config   *rest.Config
	attempts *rate.Limiter
	current  atomic.Pointer[connection]

	mu sync.Mutex
	// open counts the requests whose response has not been closed, including watches.
	open       int
	monitoring bool
}

// RoundTrip sends a request.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.current.Load().open(r, t.begin())
}

// WrappedRoundTripper lets client-go find the underlying transport.
func (t *transport) WrappedRoundTripper() http.RoundTripper { return t.current.Load().transport }

// begin counts a request as open until end is called.
func (t *transport) begin() (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open++
	if !t.monitoring {
		t.monitoring = true
		go t.monitor()
	}
	return sync.OnceFunc(func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.open--
	})
}

// monitor checks the connection at least once, and then for as long as requests are open.
func (t *transport) monitor() {
	checkedAt := time.Now()
	for inUse := true; inUse; {
		time.Sleep(time.Until(checkedAt.Add(checkEvery)))
		checkedAt = t.checkSince(checkedAt)
		t.mu.Lock()
		t.monitoring = t.open > 0
		inUse = t.monitoring
		t.mu.Unlock()
	}
}

// checkSince checks the connection, unless a write has done so after the last check. It returns the time of the latest one.
func (t *transport) checkSince(last time.Time) time.Time {
	c := t.current.Load()
	if at := c.provedAt(); at.After(last) {
		return at
	}
	if c.check(context.Background(), checkTimeout) != nil {
		t.findServer()
	}
	return time.Now()
}

// findServer opens new connections until one reaches a ready server, or the attempts are used up.
func (t *transport) findServer() {
	pace := time.NewTicker(checkEvery)
	defer pace.Stop()
	for ; t.attempts.Allow(); <-pace.C {
		next, err := newConnection(t.config)
		if err != nil {
			klog.ErrorS(err, "cannot create another connection to the API server")
			return
		}
		if next.check(context.Background(), checkTimeout) == nil {
			t.keepBetter(next)
			return
		}
		next.close()
	}
}

// keepBetter checks the current connection and next concurrently. It moves to next if only that one passes, and closes the
// other connection.
func (t *transport) keepBetter(next *connection) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	old := t.current.Load()
	result := make(chan error, 1)
	go func() { result <- old.check(ctx, checkTimeout+grace) }()
	if next.check(ctx, checkTimeout) != nil {
		next.close()
		return
	}
	defer time.AfterFunc(grace, cancel).Stop()
	err := <-result
	if err == nil {
		next.close()
		return
	}
	klog.ErrorS(err, "the API server has failed; moving to a connection that works", "host", t.config.Host)
	t.current.Store(next)
	old.close()
}
