package machines

import (
	"slices"
	"sync"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// Neighbours knows which machines are reached the same way, and what such a way says of those that are
// known to run (S6).
type Neighbours struct {
	prober *Prober
	gate   *Gate
	mu     sync.Mutex
	routes map[string][]route // by node
	users  map[string]int     // of each endpoint
	named  map[string]int     // how many nodes name each machine
	// reached are the nodes that are reached the same way, counted anew each second while somebody is silent.
	groups map[string]*routeGroup
	rounds map[string]*round
}

// wayTo is how a machine is reached, as far as others may be reached the same way.
type route struct {
	provider, path string
	// endpoint is who answers, and network where that is.
	endpoint, network string
	// machine is the whole address in its one spelling.
	machine string
	// server names what speaks for all machines of the provider, if something does.
	server string
}

// sameWay are the nodes whose machines are reached one way.
type routeGroup struct {
	// off are silent and called off, or fenced.
	off    int
	living map[string][]string // by failure domain
	alive  int
}

func newNeighbours(c *Prober, limit, perNetwork int) *Neighbours {
	return &Neighbours{prober: c, gate: NewGate(limit/2, perNetwork/2), routes: map[string][]route{}, users: map[string]int{}, named: map[string]int{}, groups: map[string]*routeGroup{}, rounds: map[string]*round{}}
}

// Set takes in how a node's machine is reached; without any way it is forgotten.
func (h *Neighbours) Set(node string, a fleet.Assignment) {
	var routes []route
	for _, w := range a.Ways {
		if !w.Usable() || w.Supply {
			continue
		}
		to := route{provider: w.Provider, path: w.Path, endpoint: w.Provider + " " + w.Endpoint, network: networkOf(w.Address), machine: w.Provider + " " + config.SameAddress(w.Address)}
		if m, managed := w.Driver.(providers.Managed); managed {
			to.server = m.ManagedBy()
		}
		routes = append(routes, to)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Equal(h.routes[node], routes) {
		return
	}
	for _, to := range h.routes[node] {
		memory.Tally(h.users, to.endpoint, -1)
		memory.Tally(h.named, to.machine, -1)
	}
	for _, to := range routes {
		memory.Tally(h.users, to.endpoint, 1)
		memory.Tally(h.named, to.machine, 1)
	}
	h.routes[node] = routes
	if len(routes) == 0 {
		delete(h.routes, node)
	}
}

// way finds how a provider reaches a node's machine, for the one who holds the lock.
func (h *Neighbours) routeOf(node, provider string) (to route, known bool) {
	for _, to := range h.routes[node] {
		if to.provider == provider {
			return to, true
		}
	}
	return route{}, false
}

// twice tells whether another Node names the same machine at the same address, however it is spelled.
func (h *Neighbours) sharesAddress(node, provider string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	to, known := h.routeOf(node, provider)
	return known && h.named[to.machine] > 1
}

// shared gives what a way shares with others: its key, its name for people, and whether one server speaks
// for all.
func (h *Neighbours) groupOf(provider string, to route) (key, name string, server bool) {
	switch {
	case to.server != "":
		return provider, provider + ", " + to.server, true
	case h.users[to.endpoint] > 1:
		return to.endpoint, to.endpoint, true
	}
	if to.network == "" {
		return provider, provider + ", by names", false // where they lead to is not known, and may be the same
	}
	return provider + " " + to.network, provider + " " + to.network, false
}

// Count finds out who is silent and who lives among those that are reached the same way.
func (h *Neighbours) Count(states map[string]memory.Standing) {
	h.mu.Lock()
	defer h.mu.Unlock()
	clear(h.groups)
	if len(states) == 0 {
		return
	}
	for node, routes := range h.routes {
		s, there := states[node]
		if !there {
			continue
		}
		for _, to := range routes {
			key, _, _ := h.groupOf(to.provider, to)
			c := h.groups[key]
			if c == nil {
				c = &routeGroup{living: map[string][]string{}}
				h.groups[key] = c
			}
			if s.Off {
				c.off++
			}
			if s.Down {
				continue
			}
			c.alive++
			c.living[s.Domain] = append(c.living[s.Domain], node)
		}
	}
}

// witnesses gives the living neighbours of a node that can bear witness: those of its own failure domain,
// or all, where none is left there; and by which name their round goes.
func (c *routeGroup) references(key, domain string) (nodes []string, name string) {
	if near := c.living[domain]; domain != "" && len(near) > 0 {
		return near, key + " " + domain
	}
	for _, some := range c.living {
		nodes = append(nodes, some...)
	}
	return nodes, key
}

// Show adds to each source its path's record, and what is known of its neighbours.
func (h *Neighbours) Show(o *fencing.Observation) {
	for i := range o.Sources {
		s := &o.Sources[i]
		heard := h.prober.Memory.Statements.Of(o.Node.Name, *s)
		s.Watched = fencing.Watched{AskedAt: heard.AskedAt, Power: heard.Power, Refusals: heard.Refusals, RetryAfter: heard.RetryAfter}
		s.WrongSince = heard.WrongSince(o.Node, o.Lease)
		s.Starts = heard.Starts
		s.AwayAt = heard.AwayAt
		s.Neighbours = h.of(o.Node.Name, o.Cluster.Domain.Name, s.Provider)
	}
}

func (h *Neighbours) of(node, domain, provider string) (n fencing.Neighbours) {
	h.mu.Lock()
	to, known := h.routeOf(node, provider)
	key, name, server := h.groupOf(provider, to)
	group := h.groups[key]
	if !known || group == nil {
		h.mu.Unlock()
		return n
	}
	references, called := group.references(key, domain)
	n = fencing.Neighbours{Way: name, Server: server, Off: group.off, Living: len(references)}
	self := h.prober.Memory.Nodes.Standing(node)
	if !self.Down && slices.Contains(references, node) {
		n.Living--
	}
	if self.Off {
		n.Off = max(0, n.Off-1)
	}
	r := h.rounds[called]
	if r != nil && !r.over {
		r = r.last
	}
	h.mu.Unlock()
	if r == nil {
		return n
	}
	n.AskedAt = r.begun
	for _, other := range r.asked {
		switch heard := h.record(other, provider); {
		case other == node, heard.AskedAt.Before(r.begun):
		case heard.Power == fencing.On:
			n.On++
		case heard.OffSince.IsZero():
		case h.prober.contradicted(other, heard):
			n.Lying++
		default:
			n.Pending++
		}
	}
	return n
}

// record returns the record of the provider's path to a node's machine.
func (h *Neighbours) record(node, provider string) memory.Statement {
	h.mu.Lock()
	to, _ := h.routeOf(node, provider)
	h.mu.Unlock()
	return h.prober.Memory.Statements.Of(node, fencing.Source{Provider: provider, Path: to.path})
}
