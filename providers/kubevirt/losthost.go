package kubevirt

import (
	"context"
	"sync"
	"time"

	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// KubeVirt does not record where a stopped machine last ran, so any lost host node would make every Off inconclusive. This
// file rules out the nodes that cannot have the machine. It compares the objects' timestamps, because package sightings
// would need a list of all nodes for each reading of a running machine.

const (
	// cleanupTime is how long a node must be in contact for its kubelet to begin to stop a force-deleted pod. It also outlasts
	// the delay until the loss of a node is noticed.
	cleanupTime = 3 * time.Minute
	// launcherGrace is what KubeVirt adds to an instance's termination grace period for its pod
	// (pkg/virt-controller/services/template.go).
	launcherGrace       = 30 * time.Second
	defaultGraceSeconds = 30
	// At most one reading of a running machine per listEvery also lists the host nodes, for up to listTimeout.
	listEvery, listTimeout = time.Minute, 2 * time.Second
)

type period struct{ from, until time.Time }

// sighting is a period in which a machine had one instance, and began no migration. At its end, the instance was on a
// responsive host node.
type sighting struct {
	period
	machineUID string
	// graceSeconds is the longest termination grace period that the machine has had. A forced stop sets the instance's to 0.
	graceSeconds int64
	// target is the destination of an unfinished or failed migration, which may have a running copy.
	target string
}

// newSighting returns what an instance on a responsive host node shows. Its status is only as recent as that node's heartbeat.
func newSighting(v vm, i *vmi, host node, now time.Time) sighting {
	s := sighting{
		period:     period{timestamp(i.Metadata.CreationTimestamp), host.lastHeartbeat(now)},
		machineUID: v.Metadata.UID, graceSeconds: ptr.Deref(i.Spec.GracePeriod, defaultGraceSeconds),
	}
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
	// steady is the last period of at least cleanupTime in which each node was Ready. It must be observed, because a lost
	// node's timestamps do not show whether it had only just reconnected.
	steady   map[nodeID]period
	listedAt time.Time
}

func newLastSeen() *lastSeen {
	return &lastSeen{sightings: map[kubeapi.Name]sighting{}, steady: map[nodeID]period{}}
}

func (l *lastSeen) set(at kubeapi.Name, s sighting) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.graceSeconds = max(s.graceSeconds, l.sightings[at].graceSeconds)
	l.sightings[at] = s
}

// observeNodes updates steady if that is due. It ignores errors, because a node that was not observed is not ruled out.
func (l *lastSeen) observeNodes(ctx context.Context, c *kubeapi.Client) {
	now := c.Now()
	if !c.IsReading() || !l.claimList(now) { // A power command must not wait for the list (S5).
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	_ = eachHostNode(ctx, c, func(n node) {
		since, until := timestamp(n.ready().LastTransitionTime), n.lastHeartbeat(now)
		if n.unresponsive(now) == "" && !since.IsZero() && until.Sub(since) >= cleanupTime {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.steady[n.id()] = period{since, until}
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
	steady := l.steady[lost.id()]
	informed := steady.until.Sub(s.from) >= cleanupTime && lostAt.Sub(s.from) >= cleanupTime
	// Once the kubelet has begun to stop a pod, it does not need the API server to finish.
	stoppingFor := min(s.until.Sub(s.from), s.until.Sub(steady.from)) - cleanupTime
	cleanedUp := informed && (stoppingFor-launcherGrace).Seconds() >= float64(s.graceSeconds)
	stayedLost := ready.Status == "Unknown" && !beat.IsZero() && !beat.After(lostAt) && lostAt.Before(s.until)
	return cleanedUp && stayedLost
}
