package machines

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"
)

// slowAfter is when a running query gives up its slot. By then it is only waiting, which loads
// neither the controller nor the network. Hung BMCs therefore barely delay other queries.
const slowAfter = 250 * time.Millisecond

// Gate bounds concurrent queries, in total and per network. BMC networks are often slow and behind
// one small router.
type Gate struct {
	all        chan struct{}
	perNetwork int

	mu       sync.Mutex
	networks map[string]*network
}

type network struct {
	slots chan struct{}
	users int // holders and waiters; guarded by Gate.mu
}

// NewGate returns a gate with the given limits, each at least 1.
func NewGate(limit, perNetwork int) *Gate {
	return &Gate{all: make(chan struct{}, max(1, limit)), perNetwork: max(1, perNetwork), networks: map[string]*network{}}
}

// Enter blocks until a slot is free or ctx ends. The caller must call leave in both cases. A slow
// query loses its slot early.
func (g *Gate) Enter(ctx context.Context, address string) (leave func()) {
	free := func() {}
	if key := networkOf(address); key != "" {
		n := g.join(key)
		free = func() { g.leave(key, n) }
		if !take(ctx, n.slots) {
			return free
		}
		free = func() { <-n.slots; g.leave(key, n) }
	}
	if !take(ctx, g.all) {
		return free
	}
	once := sync.OnceFunc(func() { <-g.all; free() })
	slow := time.AfterFunc(slowAfter, once)
	return func() { slow.Stop(); once() }
}

func take(ctx context.Context, slots chan struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (g *Gate) join(key string) *network {
	g.mu.Lock()
	defer g.mu.Unlock()
	n := g.networks[key]
	if n == nil {
		n = &network{slots: make(chan struct{}, g.perNetwork)}
		g.networks[key] = n
	}
	n.users++
	return n
}

func (g *Gate) leave(key string, n *network) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n.users--
	if n.users == 0 {
		delete(g.networks, key)
	}
}

// networkOf returns the /24 or /64 of an IP address. It returns "" for a host name or a cloud
// address.
func networkOf(address string) string {
	_, host, scheme := strings.Cut(address, "://")
	if !scheme {
		host = address
	}
	host, _, _ = strings.Cut(host, "/") // Drop the system's path.
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	if err != nil {
		return ""
	}
	bits := 64
	ip = ip.Unmap()
	if ip.Is4() {
		bits = 24
	}
	p, err := ip.WithZone("").Prefix(bits)
	if err != nil {
		return ""
	}
	return p.String()
}
