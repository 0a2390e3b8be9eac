package machines

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"
)

// slowAfter is when a machine that is being asked gives its place to the next: what takes longer
// only waits, and burdens neither us nor a network. So BMCs that hang delay no others: where the
// machines of a whole network do, it still takes about a second to begin with each of them.
const slowAfter = 250 * time.Millisecond

// Gate bounds how many machines are asked at once, in all and in each network: those of BMCs are
// often slow, and behind one small router.
type Gate struct {
	all        chan struct{}
	perNetwork int

	mu       sync.Mutex
	networks map[string]*network
}

type network struct {
	slots chan struct{}
	users int // who have a place or wait for one; gate.mu guards it
}

// NewGate lets so many in at once, and so many to each network.
func NewGate(limit, perNetwork int) *Gate {
	return &Gate{all: make(chan struct{}, max(1, limit)), perNetwork: max(1, perNetwork), networks: map[string]*network{}}
}

// Enter waits for a place for a question to an address, and gives what gives it back. When
// ctx ends first, there is nothing to give back. A question that takes long loses its place.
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

// networkOf names the network that an address is in: the 256 addresses around an IPv4 address,
// the /64 around an IPv6 address. Of names it is not known, and clouds have none.
func networkOf(address string) string {
	_, host, scheme := strings.Cut(address, "://")
	if !scheme {
		host = address
	}
	host, _, _ = strings.Cut(host, "/") // the path of a system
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
