package memory

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// This file remembers when nodes were last unhealthy (S5). A standby keeps the record too, so it survives a change of leader. A
// replica that has just started has none, but then starts every wait again.

func (s nodeState) unhealthy() bool {
	return (s.notReady || s.late || s.tainted || s.off) && !s.drained() && !s.forgotten()
}

// noteRecovery records a change of state if it ends the node's trouble, in whatever way. Not every change comes with the time, so
// dateRecoveries adds it. A later date can only lengthen a wait.
func (h *NodeHealth) noteRecovery(name string, before, after nodeState) {
	if !before.unhealthy() || after.unhealthy() {
		return
	}
	if h.recovered[0].Node != name {
		h.recovered[1] = h.recovered[0]
	}
	h.recovered[0] = fencing.UnhealthyNode{Node: name, Ongoing: true}
}

func (h *NodeHealth) dateRecoveries(now time.Time) {
	for i, t := range h.recovered {
		if t.Ongoing || t.EndedAt.After(now) {
			h.recovered[i] = fencing.UnhealthyNode{Node: t.Node, EndedAt: now}
		}
	}
}

// LastUnhealthy returns the last node but the given one that stopped being unhealthy.
func (h *NodeHealth) LastUnhealthy(except string, now time.Time) fencing.UnhealthyNode {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dateRecoveries(now)
	if h.recovered[0].Node == except {
		return h.recovered[1]
	}
	return h.recovered[0]
}
