package survey

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/internal/standby"
)

// A standby would have to fence the leader's own node, so the standbys take part in the check of that node's machine.

// ownNode returns the leader's node, or "" outside the cluster.
func (s *Survey) ownNode() string { return s.prober.Ports.OwnNode }

// askStandbys replaces the results that a standby knows better. The readings and the paths' records remain the leader's own. It
// returns false if the term has ended meanwhile, or a case now needs the machine.
func (s *Survey) askStandbys(ctx context.Context, n *corev1.Node, a fleet.Assignment, f *findings) (complete bool) {
	own := map[string]standby.Result{}
	for provider, found := range f.byProvider {
		own[provider] = standby.NewResult(found.result, found.unread, found.untrusted)
	}
	for provider, r := range s.standbys.Ask(ctx, n, a, own) {
		found := f.byProvider[provider]
		found.result, found.unread, found.untrusted = r.Readiness(), r.Unread, r.Untrusted
		f.byProvider[provider] = found
	}
	for _, w := range a.Ways { // The power watch has continued during the wait.
		found := f.byProvider[w.Provider]
		found.record = s.pathRecord(n, w)
		f.byProvider[w.Provider] = found
	}
	f.result = f.worst(a)
	return ctx.Err() == nil && !s.prober.Memory.Cases.Busy(n.Name)
}

// recheckOwnNode brings the check of the leader's machine forward after another machine has recovered. Behind a shared network port,
// the leader's power watch never sees its own machine recover, which would prolong the alert about a common outage. The caller
// holds mu.
func (s *Survey) recheckOwnNode() {
	k := s.nodes[s.ownNode()]
	if k == nil || !unavailable(k.last) {
		return
	}
	k.repeat = k.inFlight
	if due := k.checked.Add(recheckAfter); due.Before(k.due) {
		k.due = due
	}
}
