package fencing

import "fmt"

// QuorumFacts are what a power-off of a machine of the control plane needs to know of
// the rest of it (S7). The zero value, with which nothing is known, forbids it.
type QuorumFacts struct {
	// Members is how many members etcd has, the one on this node included.
	Members int
	// Sound is how many of the others are well: their nodes are Ready and nobody deals
	// with them.
	Sound int
	// APIServers is how many other nodes run an API server and are well.
	APIServers int
	// Busy names another node of the control plane that is not well, or whose case is
	// in action; empty when there is none.
	Busy string
}

// quorum says why the machine may not be powered off for the control plane's sake
// (S7), or nothing. Its member of etcd is not counted: it may be the one that hangs.
func (d *decider) quorum() string {
	if !d.o.Node.ControlPlane || d.c.forced(d.o) {
		return ""
	}
	return d.o.Quorum.Forbids()
}

// Forbids says why the control plane cannot do without the machine (S7), or nothing.
func (q QuorumFacts) Forbids() string {
	switch {
	case q.Members == 0:
		return "this is a control plane node, and the other control plane members are unknown"
	case q.Busy != "":
		return "this is a control plane node, and another one, " + q.Busy + ", is unhealthy or being fenced; nodefence never takes down two at a time"
	case q.APIServers == 0:
		return "the machine runs the only API server that is known to be healthy"
	case 2*q.Sound <= q.Members:
		return fmt.Sprintf("this is a control plane node, and without it only %d of %d etcd members are healthy, which is not a quorum", q.Sound, q.Members)
	}
	return ""
}
