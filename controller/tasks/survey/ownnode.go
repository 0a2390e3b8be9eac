package survey

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/leader/standby"
	"github.com/nodefence/nodefence/controller/memory"
	"github.com/nodefence/nodefence/fencing"
)

// A standby would have to fence the leader's own node, so the standbys take part in the check of that node's machine.

// ownNode returns the leader's node, or "" outside the cluster.
func (s *Survey) ownNode() string { return s.prober.Ports.OwnNode }

// askStandbys replaces the results that a standby knows better, and records what it has read in the leader's place. It returns
// false if the term has ended meanwhile, or a case now needs the machine.
func (s *Survey) askStandbys(ctx context.Context, n *corev1.Node, a fleet.Assignment, f *findings) (complete bool) {
	own := map[string]standby.Result{}
	for provider, found := range f.byProvider {
		own[provider] = standby.NewResult(found.result, found.unread, found.untrusted)
	}
	results := s.standbys.Ask(ctx, n, a, own)
	for _, path := range a.Paths {
		found := f.byProvider[path.Provider]
		if r, asked := results[path.Provider]; asked {
			found.result, found.unread, found.untrusted = r.Fenceability(), r.Unread, r.Untrusted
			s.recordPower(n, a.Policy, path.Source, r.Power)
		}
		found.record = s.pathRecord(n, path) // The power watch has continued during the wait.
		if found.reading.Failed() && found.record.Contradicted() && found.result.Fenceable() {
			found.result = stillContradicted(path)
		}
		f.byProvider[path.Provider] = found
	}
	f.result = f.worst(a)
	return ctx.Err() == nil && !s.prober.Memory.Cases.Busy(n.Name)
}

// recordPower adds what the standbys have read to the record of a path that the leader cannot read, so that the next leader has it.
// The leader is running on the machine, so one Off is a contradiction (S11). The path's trouble stays, because nobody watches it (S1).
func (s *Survey) recordPower(n *corev1.Node, p fencing.Policy, source fencing.Source, read standby.Power) {
	now, facts, lease := s.prober.Clock.Now(), kube.NodeFacts(n), s.prober.Memory.Renewals.Get(n.Name)
	s.prober.Memory.Paths.Update(n.Name, source, func(state *memory.PathState) {
		switch {
		case state.Power != fencing.Unknown: // The leader has read the path itself during the wait.
		case read.Off && !state.Contradicted():
			state.Contradict(now)
		case read.On:
			state.Trust()
			state.HasChassis = state.HasChassis || read.Chassis
			hints := fencing.Hints{LastReset: read.LastReset.UTC().Truncate(time.Microsecond)}
			state.Restarts = state.Restarts.After(p, fencing.Reading{Power: fencing.On, AskedAt: now, AnsweredAt: now, Hints: hints}, facts, lease)
		}
	})
}

// stillContradicted is the result for a path that proves nothing yet, although a standby has found no problem. Only a standby
// that has read the machine as On ends the contradiction.
func stillContradicted(path fleet.ManagementPath) fencing.Fenceability {
	return fencing.Fenceability{
		Reason:  fencing.ReasonOffWhileReady,
		Message: path.Provider + " has reported the machine as off while its kubelet was running, and no standby has reported it as on since",
	}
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
