package proxmox

import (
	"context"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers"
)

const (
	// pooledConnections matches the default number of pveproxy's workers, so more would rarely be faster.
	pooledConnections = 3
	// maxPoolWait is how long a request waits for a pooled connection before it opens its own. Requests for the machines of a
	// dead host hang, and must not block the others.
	maxPoolWait = 250 * time.Millisecond
)

// pools lets concurrent readings share connections. It keeps none for later readings, because pveproxy closes a connection
// after 5 idle seconds. The zero value is ready to use.
type pools struct {
	mu   sync.Mutex
	open map[access]*pool
}

// join returns the pool for who. The caller must close it once.
func (all *pools) join(who access, connect func() *providers.HTTP) *pool {
	all.mu.Lock()
	defer all.mu.Unlock()
	p := all.open[who]
	if p == nil {
		p = &pool{owner: all, access: who, connect: connect, idle: make(chan *providers.HTTP, pooledConnections)}
		if all.open == nil {
			all.open = map[access]*pool{}
		}
		all.open[who] = p
	}
	p.users++
	return p
}

// pool holds the connections to one endpoint. Each providers.HTTP serves one request at a time, so it is one connection.
type pool struct {
	owner   *pools
	access  access
	connect func() *providers.HTTP
	idle    chan *providers.HTTP
	// users counts the calls that have joined, and opened the connections so far. owner.mu guards both.
	users, opened int
}

// Do sends one request.
func (p *pool) Do(ctx context.Context, r providers.Request) (providers.Response, error) {
	h := p.take(ctx)
	a, err := h.Do(ctx, r)
	select {
	case p.idle <- h:
	default:
		h.Close()
	}
	return a, err
}

// take returns an idle connection or a new one.
func (p *pool) take(ctx context.Context) *providers.HTTP {
	if p.grow() {
		return p.connect()
	}
	select {
	case h := <-p.idle:
		return h
	case <-time.After(maxPoolWait):
	case <-ctx.Done(): // The request fails without connecting.
	}
	return p.connect()
}

// grow reports whether the caller should open a connection without waiting, and counts that connection.
func (p *pool) grow() bool {
	p.owner.mu.Lock()
	defer p.owner.mu.Unlock()
	if len(p.idle) > 0 || p.opened == pooledConnections {
		return false
	}
	p.opened++
	return true
}

// Close leaves the pool. The last call to leave closes the connections.
func (p *pool) Close() {
	p.owner.mu.Lock()
	p.users--
	last := p.users == 0
	if last {
		delete(p.owner.open, p.access)
	}
	p.owner.mu.Unlock()
	for last && len(p.idle) > 0 {
		(<-p.idle).Close()
	}
}
