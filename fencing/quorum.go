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
		return "the machine runs the control plane, and it is not known who else does"
	case q.Busy != "":
		return "the machine runs the control plane, and so does " + q.Busy + ", which is not well or is being dealt with: never two at once"
	case q.APIServers == 0:
		return "the machine runs the only API server that is known to be well"
	case 2*q.Sound <= q.Members:
		return fmt.Sprintf("the machine runs the control plane, and without it %d of %d members of etcd are well: no majority", q.Sound, q.Members)
	}
	return ""
}

// requireQuorum: etcd keeps its majority without this machine, another API server is
// left, and no other machine of the control plane is missing (S7).
func (k *checker) requireQuorum() {
	if !k.o.Node.ControlPlane || k.byForce() {
		return
	}
	q := k.o.Quorum
	majority := q.Members/2 + 1
	k.require(q.Members > 0 && q.Sound >= majority, "S7", "the machine runs the control plane: %d other members of etcd are well, %d are needed of %d", q.Sound, majority, q.Members)
	k.require(q.APIServers > 0, "S7", "the machine runs the control plane, and no other API server is known to be well")
	k.require(q.Busy == "", "S7", "the machine runs the control plane, and so does %s, which is not well or is being dealt with", q.Busy)
}
