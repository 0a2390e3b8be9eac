package kubevirt

import (
	"sync"
	"time"

	"github.com/nodefence/nodefence/providers/kubeapi"
)

// KubeVirt does not record where a stopped machine last ran, so any lost host node would make every Off inconclusive. This
// file rules out the nodes that cannot have the machine. It compares the objects' timestamps, because package sightings
// would need a list of all nodes for each reading of a running machine.

// sighting is a period for which one instance of a machine existed. At its end, the instance was on a responsive host node.
type sighting struct {
	machineUID  string
	from, until time.Time
	// target is the destination of an unfinished or failed migration, which may have a running copy.
	target string
}

// sight returns what an instance on a responsive host node shows. Its status is only as recent as that node's heartbeat.
func sight(v vm, i *vmi, host node, now time.Time) sighting {
	s := sighting{machineUID: v.Metadata.UID, from: timestamp(i.Metadata.CreationTimestamp), until: timestamp(host.Metadata.Annotations[heartbeat])}
	if now.Before(s.until) {
		s.until = now
	}
	if m := i.Status.Migration; !m.Completed || m.Failed {
		s.target = m.TargetNode
	}
	return s
}

// rulesOut reports whether a node was lost during the sighting, and has stayed lost. The instance then neither replaced one
// on that node, nor moved there. Both the node's clock and the control plane's must date the loss within the sighting.
func (s sighting) rulesOut(lost node) bool {
	during := func(text string) bool {
		// The margin lets the node stop an earlier instance, and covers the delay until its loss is noticed.
		t := timestamp(text)
		return !s.from.IsZero() && t.After(s.from.Add(maxHeartbeatAge)) && t.Before(s.until)
	}
	ready := lost.ready()
	return ready.Status == "Unknown" && during(ready.LastTransitionTime) && during(lost.Metadata.Annotations[heartbeat]) && lost.Metadata.Name != s.target
}

// timestamp returns zero if text is not a valid time.
func timestamp(text string) time.Time {
	t, _ := time.Parse(time.RFC3339, text)
	return t
}

// lastSeen holds the latest sighting of each machine.
type lastSeen struct {
	mu        sync.Mutex
	sightings map[kubeapi.Name]sighting
}

func (l *lastSeen) set(at kubeapi.Name, s sighting) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sightings[at] = s
}

// get returns the zero sighting, which rules nothing out, unless it is about the machine v.
func (l *lastSeen) get(at kubeapi.Name, v vm) sighting {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sightings[at]; s.machineUID == v.Metadata.UID {
		return s
	}
	return sighting{}
}
