package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// mostNodes bounds a story: each node is held against all others.
const maxNodes = 20

// cmdAnother adds a node to the story. It is well, and has the same policy and failure domain.
func (w *World) cmdAnother(a *args) {
	name := a.word()
	if name == "" || w.named(name) != nil {
		a.fail(fmt.Errorf("another needs a unique node name"))
		return
	}
	if len(w.all) == maxNodes {
		a.fail(fmt.Errorf("a scenario can have at most %d nodes", maxNodes))
		return
	}
	n := &World{}
	n.begin(w.now)
	nth := fmt.Sprint(len(w.all) + 1)
	n.node.Name = name
	n.node.UID = "uid-" + nth
	n.node.SystemUUID = defaultUUID[:len(defaultUUID)-1] + nth
	n.expect.UUID = n.node.SystemUUID
	n.machine.identity.UUID = n.node.SystemUUID
	n.providers[0].address = "https://bmc-" + nth
	n.policy = w.policy
	n.grace = w.grace
	n.quiet = w.quiet
	n.cluster.Domain = w.cluster.Domain
	n.node.ControlPlane = w.node.ControlPlane
	n.quorum = w.quorum
	all := slices.Concat(w.all, []*World{n})
	for _, n := range all {
		n.all = all
	}
	w.reconcile()
}

// cmdOn carries out a command for the node of that name.
func (w *World) cmdOn(a *args) {
	name, command, _ := strings.Cut(a.line, " ")
	n := w.named(name)
	if n == nil {
		a.fail(fmt.Errorf("there is no node %q", name))
		return
	}
	a.words = nil
	a.values = nil
	a.fail(n.command(strings.TrimSpace(command)))
}

func (w *World) named(name string) *World {
	for _, n := range w.all {
		if n.node.Name == name {
			return n
		}
	}
	return nil
}

// late tells whether the node's Lease has not been renewed for so long that it counts as silent.
func (w *World) late() bool {
	return w.lease.Exists && !w.ctl.lease.SeenAt.IsZero() && w.now.Sub(w.ctl.lease.SeenAt) >= fencing.LateAfter
}

// down tells whether the node is silent or fenced.
func (w *World) down() bool { return w.node.NotReady() || w.late() || w.node.Taint.Present }

// countInto adds the node to the counts that it is part of, as the controller does.
func (w *World) countInto(c *fencing.Counts) {
	switch late := w.late(); {
	case w.node.NotReady():
		c.NotReady++
	case late:
		c.Late++
	case w.node.Taint.Present:
		c.Fenced++
		return
	default:
		return
	}
	age := w.now.Sub(w.ctl.lease.SeenAt)
	parked := w.ctl.stored.Open() && w.node.Cordoned && w.work.NothingToMove()
	if w.ctl.stored.Explained(w.node) || parked || w.lease.Exists && age < fencing.LateAfter {
		c.Explained++
		if w.ctl.stored.PoweredOff() && (w.ctl.stored.Explained(w.node) || parked) {
			c.PoweredOff++
		}
		return
	}
	if age < fencing.HiddenFor || w.ctl.lease.SeenAt.IsZero() {
		c.Lately++
	}
	if !w.node.NotReady() {
		c.Unnoticed++
	}
}

// counted gives the cluster as it is for a decision about this node: those that are only counted, and
// those of the story.
func (w *World) clusterFacts() fencing.ClusterFacts {
	cl := w.cluster
	cl.Counts = w.all[0].cluster.Counts
	for _, n := range w.all {
		near := n.cluster.Domain.Name == cl.Domain.Name
		n.countInto(&cl.Counts)
		if near {
			n.countInto(&cl.Domain.Counts)
		}
		if n == w {
			continue
		}
		if n.ctl.stored.InAction() {
			cl.InAction++
			if near {
				cl.Domain.InAction++
			}
		}
		if n.ctl.waits != (fencing.Waiting{}) && !w.now.After(n.ctl.waitsUntil) {
			cl.Waiting = append(cl.Waiting[:len(cl.Waiting):len(cl.Waiting)], n.ctl.waits)
		}
	}
	seen := &w.all[0].storms
	cl.StormSeenAt = seen.storm.SeenFor(cl.Domain.Name)
	cl.RegainedAt = seen.regained
	return cl
}

// waitInLine keeps whether the case waits for a place in the budget, and has those that wait look again
// when it has left one.
func (w *World) updateWaitList(old fencing.Case, d fencing.Decision) {
	w.ctl.waits, w.ctl.waitsUntil = d.Waiting, d.NextAt.Add(5*time.Second)
	if !old.InAction() || d.Case.InAction() {
		return
	}
	for _, n := range w.all {
		if n != w && n.ctl.waits != (fencing.Waiting{}) {
			n.reconcileSoon()
		}
	}
}

// others gives the rest of the control plane: those that are only counted are as they are said to be.
func (w *World) quorumFacts() fencing.QuorumFacts {
	q := w.quorum
	for _, n := range w.all {
		if n != w && n.node.ControlPlane && n.down() {
			q.Sound, q.APIServers, q.Busy = q.Sound-1, q.APIServers-1, cmp.Or(q.Busy, n.node.Name)
		}
	}
	return q
}
