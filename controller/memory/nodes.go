package memory

import (
	"maps"
	"sync"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// NodeHealth counts nodes and those that are not Ready, in the cluster and in each
// failure domain, and how many share a UUID or a machine, without a scan at each decision.
type NodeHealth struct {
	mu    sync.Mutex
	nodes map[string]nodeState
	// late are those whose Lease was late at the last look.
	late map[string]bool
	// byUUID counts the nodes by their UUID, the same for all its byte orders.
	byUUID map[string]int
	// byProvider counts them by their spec.providerID.
	byProvider map[string]int
	all        fencing.Counts
	byDomain   map[string]fencing.Counts
	// lately and unnoticed are fencing.Counts.Lately and Unnoticed of the last look.
	lately, unnoticed int
	// troubled counts the nodes that are down or called off.
	troubled int
}

type nodeState struct {
	// late: its Lease has not been renewed for fencing.LateAfter.
	notReady, late, tainted bool
	// says: its kubelet says itself that it is not Ready. explained: its case says why it is silent
	// (fencing.Case.Explained).
	readyFalse, explained bool
	// off: somebody calls its machine off (fencing.Case.CalledOff).
	off bool
	// poweredOff: nodefence may have powered its machine off (fencing.Case.PoweredOff).
	poweredOff bool
	// shuttingDown: the kubelet's last status announced a shutdown.
	shuttingDown    bool
	domain, uuidKey string
	providerID      string
	// since is when it was first seen not to be Ready; zero while it is.
	since time.Time
}

func newNodeHealth() *NodeHealth {
	return &NodeHealth{nodes: map[string]nodeState{}, byUUID: map[string]int{}, byProvider: map[string]int{}, byDomain: map[string]fencing.Counts{}}
}

// Set takes in what a Node says. domain is empty for one that is in none, and providerID
// where no cloud has named the machine.
func (h *NodeHealth) Set(n fencing.NodeFacts, domain, providerID string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.nodes[n.Name]
	s.notReady, s.tainted, s.readyFalse = n.NotReady(), n.Taint.Present, n.Ready == fencing.ReadyFalse
	s.domain, s.uuidKey, s.providerID = domain, fencing.UUIDKey(n.SystemUUID), providerID
	if n.Ready != fencing.ReadyUnknown {
		s.shuttingDown = n.ShuttingDown
	}
	if !s.notReady {
		s.since = time.Time{}
	} else if s.since.IsZero() {
		s.since = now
	}
	h.drop(n.Name)
	h.nodes[n.Name] = s
	h.count(s, 1)
	Tally(h.byUUID, s.uuidKey, 1)
	Tally(h.byProvider, providerID, 1)
}

// NotReadySince is when the node was first seen not to be Ready, by our own clock: another
// leader's may be another one (S5).
func (h *NodeHealth) NotReadySince(name string) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.nodes[name].since
}

// ShuttingDown reports whether the kubelet's last status announced a shutdown. The control plane erases that from the Node
// when it sets Ready to Unknown, which may be before this process opens a case.
func (h *NodeHealth) ShuttingDown(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.nodes[name].shuttingDown
}

// Remove drops a deleted node.
func (h *NodeHealth) Remove(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.drop(name)
}

func (h *NodeHealth) drop(name string) {
	s, ok := h.nodes[name]
	if !ok {
		return
	}
	delete(h.nodes, name)
	h.count(s, -1)
	Tally(h.byUUID, s.uuidKey, -1)
	Tally(h.byProvider, s.providerID, -1)
}

// Tally counts who has an identifier; an empty one is none.
func Tally(holders map[string]int, id string, sign int) {
	if id == "" {
		return
	}
	holders[id] += sign
	if holders[id] == 0 {
		delete(holders, id)
	}
}

// count adds the node to the counts that it is part of, or takes it off them.
func (h *NodeHealth) count(s nodeState, sign int) {
	add := func(c fencing.Counts) fencing.Counts {
		c.Nodes += sign
		switch {
		case s.notReady:
			c.NotReady += sign
		case s.late:
			c.Late += sign
		case s.tainted:
			c.Fenced += sign
		}
		if s.accountedFor() {
			c.Explained += sign
		}
		if s.accountedFor() && s.poweredOff && s.explained {
			c.PoweredOff += sign
		}
		return c
	}
	h.all = add(h.all)
	if now := s.standing(); now.Down || now.Off {
		h.troubled += sign
	}
	if s.domain == "" {
		return
	}
	h.byDomain[s.domain] = add(h.byDomain[s.domain])
	if h.byDomain[s.domain].Nodes == 0 {
		delete(h.byDomain, s.domain)
	}
}

// noSign tells whether a node that is not Ready, or late, is no sign of a broken network.
func (s nodeState) accountedFor() bool {
	return (s.notReady || s.late) && (s.explained || s.readyFalse && !s.late)
}

// Judge takes in what is known of a node's silence.
func (h *NodeHealth) Judge(o *fencing.Observation, c fencing.Case) {
	explained := c.Explained(o.Node) || o.Parked()
	off, poweredOff := c.CalledOff(), c.PoweredOff()
	h.mu.Lock()
	defer h.mu.Unlock()
	if s, ok := h.nodes[o.Node.Name]; ok && (s.explained != explained || s.off != off || s.poweredOff != poweredOff) {
		h.count(s, -1)
		s.explained, s.off, s.poweredOff = explained, off, poweredOff
		h.count(s, 1)
		h.nodes[o.Node.Name] = s
	}
}

// Listen finds out whose Lease is late, and for how long. Time alone makes it so: nothing tells of it.
func (h *NodeHealth) Listen(now time.Time, renewals *Renewals) {
	h.mu.Lock()
	defer h.mu.Unlock()
	ages := renewals.allLate(now)
	late := make(map[string]bool, len(ages))
	for name := range ages {
		late[name] = true
	}
	for _, names := range []map[string]bool{h.late, late} {
		for name := range names {
			if s, ok := h.nodes[name]; ok && s.late != late[name] {
				h.count(s, -1)
				s.late = late[name]
				h.count(s, 1)
				h.nodes[name] = s
			}
		}
	}
	h.late = late
	h.lately = 0
	h.unnoticed = 0
	for name, age := range ages {
		s, ok := h.nodes[name]
		if ok && !s.accountedFor() && age < fencing.HiddenFor {
			h.lately++
		}
		if ok && !s.accountedFor() && !s.notReady {
			h.unnoticed++
		}
	}
}

// Standing is what matters of a node to its neighbours.
type Standing struct {
	// Down: it is silent or fenced. off: its machine is called off by a case, which may be so before the
	// node counts as silent.
	Down, Off bool
	Domain    string
}

func (s nodeState) standing() Standing {
	down := s.notReady || s.late || s.tainted
	return Standing{down, s.off || s.tainted, s.domain}
}

// Standing gives that of one node.
func (h *NodeHealth) Standing(name string) Standing {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.nodes[name].standing()
}

// Standings gives all nodes; nothing while all are well.
func (h *NodeHealth) Standings() map[string]Standing {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.troubled == 0 {
		return nil
	}
	all := make(map[string]Standing, len(h.nodes))
	for name, s := range h.nodes {
		all[name] = s.standing()
	}
	return all
}

// Counts gives those of the cluster and of each domain.
func (h *NodeHealth) Counts() (all fencing.Counts, byDomain map[string]fencing.Counts) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all, maps.Clone(h.byDomain)
}

// Cluster gives what the budget needs to know for a decision about the node.
func (h *NodeHealth) Cluster(node string) fencing.ClusterFacts {
	h.mu.Lock()
	defer h.mu.Unlock()
	domain := h.nodes[node].domain
	cl := fencing.ClusterFacts{Counts: h.all, Domain: fencing.DomainFacts{Name: domain, Counts: h.byDomain[domain]}}
	cl.Lately = h.lately
	cl.Unnoticed = h.unnoticed
	return cl
}

// Domain gives the failure domain of a node, or nothing.
func (h *NodeHealth) Domain(node string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.nodes[node].domain
}

// Shared tells whether more than one node has the UUID, in any byte order.
func (h *NodeHealth) Shared(uuid string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byUUID[fencing.UUIDKey(uuid)] > 1
}

// Claimed tells whether more than one node names the same machine in its spec.providerID. A
// kubelet sets that itself when it registers, and could name another node's.
func (h *NodeHealth) Claimed(providerID string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byProvider[providerID] > 1
}

// Elsewhere tells whether another node has the UUID, in any byte order.
func (h *NodeHealth) Elsewhere(node, uuid string) bool {
	key := fencing.UUIDKey(uuid)
	h.mu.Lock()
	defer h.mu.Unlock()
	others := h.byUUID[key]
	if key != "" && h.nodes[node].uuidKey == key {
		others--
	}
	return others > 0
}
