package kubevirt

import (
	"context"
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// KubeVirt does not record where a stopped machine last ran, so any lost host node would make every Off inconclusive. This
// file rules out the nodes that cannot have the machine. It compares the objects' timestamps, because package sightings
// would need a list of all nodes for each reading of a running machine.

const (
	// cleanupTime is how long a node must be in contact for its kubelet to stop a force-deleted pod. It also outlasts the delay
	// until the loss of a node is noticed.
	cleanupTime = 3 * time.Minute
	// At most one reading of a running machine per listEvery also lists the host nodes, for up to listTimeout.
	listEvery, listTimeout = time.Minute, 2 * time.Second
)

// sighting is a period in which a machine had one instance, and began no migration. At its end, the instance was on a
// responsive host node.
type sighting struct {
	machineUID  string
	from, until time.Time
	// target is the destination of an unfinished or failed migration, which may have a running copy.
	target string
}

// sight returns what an instance on a responsive host node shows. Its status is only as recent as that node's heartbeat.
func sight(v vm, i *vmi, host node, now time.Time) sighting {
	s := sighting{machineUID: v.Metadata.UID, from: timestamp(i.Metadata.CreationTimestamp), until: host.lastHeartbeat(now)}
	m := i.Status.Migration
	// A migration overwrites the status of the previous one, which may have left a copy on any node.
	if began := timestamp(m.StartTimestamp); m.TargetNode != "" && (began.IsZero() || began.After(s.from)) {
		s.from = began
	}
	if !m.Completed || m.Failed {
		s.target = m.TargetNode
	}
	return s
}

// lastHeartbeat is never after now, even if the node's clock is ahead.
func (n node) lastHeartbeat(now time.Time) time.Time {
	if t := timestamp(n.Metadata.Annotations[heartbeat]); t.Before(now) {
		return t
	}
	return now
}

// timestamp returns zero if text is not a valid time.
func timestamp(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}

type nodeID struct{ name, uid string }

func (n node) id() nodeID { return nodeID{n.Metadata.Name, n.Metadata.UID} }

// lastSeen holds what earlier readings showed.
type lastSeen struct {
	mu        sync.Mutex
	sightings map[kubeapi.Name]sighting
	// steadyAt is the last time at which each node had been Ready for cleanupTime. It must be observed, because a lost
	// node's timestamps do not show whether it had only just reconnected.
	steadyAt map[nodeID]time.Time
	listedAt time.Time
}

func newLastSeen() *lastSeen {
	return &lastSeen{sightings: map[kubeapi.Name]sighting{}, steadyAt: map[nodeID]time.Time{}}
}

func (l *lastSeen) set(at kubeapi.Name, s sighting) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sightings[at] = s
}

// observeNodes updates steadyAt if that is due. It ignores errors, because a node that was not observed is not ruled out.
func (l *lastSeen) observeNodes(ctx context.Context, c *kubeapi.Client) {
	now := c.Now()
	if !l.claimList(now) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	_ = eachHostNode(ctx, c, func(n node) {
		since, until := timestamp(n.ready().LastTransitionTime), n.lastHeartbeat(now)
		if n.unresponsive(now) == "" && !since.IsZero() && until.Sub(since) >= cleanupTime {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.steadyAt[n.id()] = until
		}
	})
}

// claimList returns true once per listEvery.
func (l *lastSeen) claimList(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.listedAt) < listEvery {
		return false
	}
	l.listedAt = now
	return true
}

// rulesOut reports whether a lost node cannot be running the machine v. During the machine's last sighting, the node must
// have had the time to stop any earlier copy, and then have been lost for good, so that it received no later one.
func (l *lastSeen) rulesOut(at kubeapi.Name, v vm, lost node) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.sightings[at]
	if s.from.IsZero() || s.machineUID != v.Metadata.UID || s.target == lost.Metadata.Name {
		return false
	}
	ready := lost.ready()
	beat, lostAt := timestamp(lost.Metadata.Annotations[heartbeat]), timestamp(ready.LastTransitionTime)
	cleanedUp := l.steadyAt[lost.id()].Sub(s.from) >= cleanupTime && lostAt.Sub(s.from) >= cleanupTime
	stayedLost := ready.Status == "Unknown" && !beat.IsZero() && !beat.After(lostAt) && lostAt.Before(s.until)
	return cleanedUp && stayedLost
}
