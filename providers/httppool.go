package providers

import (
	"net/http"
	"sync"
)

// pool holds the connections of an HTTP client, in a transport that it can replace while requests are in progress.
type pool struct {
	mu        sync.Mutex
	transport *http.Transport
	// closings counts the calls of closeIdle.
	closings int
}

// shared returns the transport for a request that may reuse a connection.
func (p *pool) shared() *http.Transport {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.transport
}

// fresh returns a transport without connections for one request. done makes it the shared transport.
//
// Closing the idle connections would not be enough. While a request is dialling, net/http gives it the connection of any other
// request that ends.
func (p *pool) fresh() (t *http.Transport, done func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.transport.CloseIdleConnections() // the endpoint may accept few connections
	t, closings := p.transport.Clone(), p.closings
	return t, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.replace(t)
		if p.closings != closings {
			t.CloseIdleConnections()
		}
	}
}

// useHTTP2 switches to HTTP/2. It returns false if the pool has already switched.
func (p *pool) useHTTP2() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.transport.Protocols != nil {
		return false
	}
	t := p.transport.Clone()
	t.Protocols = new(http.Protocols)
	t.Protocols.SetHTTP2(true)
	p.replace(t)
	return true
}

// replace makes t the shared transport. The caller must hold p.mu.
func (p *pool) replace(t *http.Transport) {
	p.transport.CloseIdleConnections()
	p.transport = t
}

// closeIdle closes the idle connections now, and the others once their requests have ended.
func (p *pool) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closings++
	p.transport.CloseIdleConnections()
}
