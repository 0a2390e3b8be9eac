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
	c     *Asker
	gate  *Gate
	mu    sync.Mutex
	ways  map[string][]wayTo // by node
	users map[string]int     // of each endpoint
	named map[string]int     // how many nodes name each machine
	// reached are the nodes that are reached the same way, counted anew each second while somebody is silent.
	reached map[string]*sameWay
	rounds  map[string]*round
}

// wayTo is how a machine is reached, as far as others may be reached the same way.
type wayTo struct {
	provider, path string
	// endpoint is who answers, and network where that is.
	endpoint, network string
	// machine is the whole address in its one spelling.
	machine string
	// server names what speaks for all machines of the provider, if something does.
	server string
}

// sameWay are the nodes whose machines are reached one way.
type sameWay struct {
	// off are silent and called off, or fenced.
	off    int
	living map[string][]string // by failure domain
	alive  int
}

func newNeighbours(c *Asker, most, perNetwork int) *Neighbours {
	return &Neighbours{c: c, gate: NewGate(most/2, perNetwork/2), ways: map[string][]wayTo{}, users: map[string]int{}, named: map[string]int{}, reached: map[string]*sameWay{}, rounds: map[string]*round{}}
}

// Set takes in how a node's machine is reached; without any way it is forgotten.
func (h *Neighbours) Set(node string, a fleet.Assignment) {
	var ways []wayTo
	for _, w := range a.Ways {
		if !w.Usable() || w.Supply {
			continue
		}
		to := wayTo{provider: w.Provider, path: w.Path, endpoint: w.Provider + " " + w.Endpoint, network: networkOf(w.Address), machine: w.Provider + " " + config.SameAddress(w.Address)}
		if m, managed := w.Driver.(providers.Managed); managed {
			to.server = m.ManagedBy()
		}
		ways = append(ways, to)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Equal(h.ways[node], ways) {
		return
	}
	for _, to := range h.ways[node] {
		memory.Tally(h.users, to.endpoint, -1)
		memory.Tally(h.named, to.machine, -1)
	}
	for _, to := range ways {
		memory.Tally(h.users, to.endpoint, 1)
		memory.Tally(h.named, to.machine, 1)
	}
	h.ways[node] = ways
	if len(ways) == 0 {
		delete(h.ways, node)
	}
}

// way finds how a provider reaches a node's machine, for the one who holds the lock.
func (h *Neighbours) way(node, provider string) (to wayTo, known bool) {
	for _, to := range h.ways[node] {
		if to.provider == provider {
			return to, true
		}
	}
	return wayTo{}, false
}

// twice tells whether another Node names the same machine at the same address, however it is spelled.
func (h *Neighbours) twice(node, provider string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	to, known := h.way(node, provider)
	return known && h.named[to.machine] > 1
}

// shared gives what a way shares with others: its key, its name for people, and whether one server speaks
// for all.
func (h *Neighbours) shared(provider string, to wayTo) (key, name string, server bool) {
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
	clear(h.reached)
	if len(states) == 0 {
		return
	}
	for node, ways := range h.ways {
		s, there := states[node]
		if !there {
			continue
		}
		for _, to := range ways {
			key, _, _ := h.shared(to.provider, to)
			c := h.reached[key]
			if c == nil {
				c = &sameWay{living: map[string][]string{}}
				h.reached[key] = c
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
func (c *sameWay) witnesses(key, domain string) (nodes []string, name string) {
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
		heard := h.c.Memory.Statements.Of(o.Node.Name, *s)
		s.Watched = fencing.Watched{AskedAt: heard.AskedAt, Power: heard.Power, Refusals: heard.Refusals, RetryAfter: heard.RetryAfter}
		s.WrongSince = heard.WrongSince(o.Node, o.Lease)
		s.Starts = heard.Starts
		s.AwayAt = heard.AwayAt
		s.Neighbours = h.of(o.Node.Name, o.Cluster.Domain.Name, s.Provider)
	}
}

func (h *Neighbours) of(node, domain, provider string) (n fencing.Neighbours) {
	h.mu.Lock()
	to, known := h.way(node, provider)
	key, name, server := h.shared(provider, to)
	group := h.reached[key]
	if !known || group == nil {
		h.mu.Unlock()
		return n
	}
	witnesses, called := group.witnesses(key, domain)
	n = fencing.Neighbours{Way: name, Server: server, Off: group.off, Living: len(witnesses)}
	self := h.c.Memory.Nodes.Standing(node)
	if !self.Down && slices.Contains(witnesses, node) {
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
		case h.c.lives(other, heard):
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
	to, _ := h.way(node, provider)
	h.mu.Unlock()
	return h.c.Memory.Statements.Of(node, fencing.Source{Provider: provider, Path: to.path})
}
