package redfish

import (
	"context"
	"time"
)

// The machines of an enclosure share one endpoint, and would use up its sessions if each kept one. The number of systems does not show
// that an endpoint is an enclosure, because a GPU server lists its accelerator board as a second system. So a node keeps its session
// only while it is the endpoint's sole user. Except after a timeout, its idle session ends before another node logs in.

// endpointUser describes the latest call to an endpoint.
type endpointUser struct {
	key sessionKey
	// followsOther is set if the call before it was for another node.
	followsOther bool
}

// takeOver records a call in s, and ends the session that another node has kept at the endpoint. If that session is in use, it ends
// with its last call.
func (d *driver) takeOver(ctx context.Context, s *session) {
	d.mu.Lock()
	last, used := d.users[s.key.base]
	otherNode := used && last.key.node != s.key.node
	d.users[s.key.base] = endpointUser{key: s.key, followsOther: otherNode}
	kept := d.sessions[last.key]
	yields := otherNode && kept != nil && kept.opened != nil && d.mustYield(kept)
	if yields {
		kept.keepUntil = time.Time{}
		kept.users++
	}
	d.mu.Unlock()
	if yields {
		d.leave(ctx, kept)
	}
}

// mustYield reports whether s must end, so that another node can have a session. The caller holds d.mu.
func (d *driver) mustYield(s *session) bool {
	last := d.users[s.key.base]
	contended := last.key.node != s.key.node || last.followsOther
	oneMachine := len(d.members[s.key.base].members) == 1 // Its second node is only a former name.
	// After a timeout, the session stays, so that the next call to a slow BMC gets further.
	return contended && !oneMachine && !s.timedOut
}
