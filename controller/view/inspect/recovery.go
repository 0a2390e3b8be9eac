package inspect

import (
	"cmp"
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// lateAfter is how long after its last renewal a Lease is noticed as late (docs/performance.md).
const lateAfter = 15 * time.Second

// Recoveries returns the expected downtime for each node that nodefence would taint after a power
// loss.
func (c Cluster) Recoveries() map[string]impact.Recovery {
	paused := map[string]bool{}
	for _, n := range c.Nodes {
		paused[n.Name] = n.Paused != ""
	}
	type alike struct {
		group  string
		window time.Duration
	}
	estimates := map[alike]impact.Recovery{}
	nodes := map[string]impact.Recovery{}
	for _, m := range c.Machines {
		s := &m.Status
		check := checkOf(m)
		acts := s.Mode != "" && s.Mode != fencing.Observe.String()
		if !acts || paused[m.Name] || check.Failed() || check.Held() {
			continue
		}
		key := alike{s.Group, time.Duration(s.ProofWindowSeconds) * time.Second}
		if _, known := estimates[key]; !known {
			estimates[key] = c.recovery(key.group, key.window)
		}
		nodes[m.Name] = estimates[key]
	}
	return nodes
}

// recovery estimates a group's downtime from its cases, or else its policy, or else the defaults. window is the
// proof window that the periodic check has found, or 0.
func (c Cluster) recovery(group string, window time.Duration) impact.Recovery {
	var took []time.Duration
	var newest *v1alpha1.FencingCase
	for _, fc := range c.Cases {
		s := &fc.Status
		if s.Group != group {
			continue
		}
		if newest == nil || timeOf(s.OpenedAt).After(timeOf(newest.Status.OpenedAt)) {
			newest = fc
		}
		// A case with a power-off was a hang, not a power loss.
		if s.PowerOff == nil {
			took = append(took, downtime(s)...)
		}
	}
	if len(took) > 0 {
		return impact.Recovery{Seconds: int(median(took).Seconds()), Basis: impact.Measured, Cases: len(took)}
	}
	if newest != nil {
		if decisions, err := journal.Read(newest.Status.ZippedJournal); err == nil && len(decisions) > 0 {
			return impact.Recovery{Seconds: int(expectedDowntime(decisions[len(decisions)-1].Policy, window).Seconds()), Basis: impact.Policy}
		}
	}
	return impact.Recovery{Seconds: int(expectedDowntime(fencing.DefaultPolicy(), window).Seconds()), Basis: impact.Documented}
}

// downtime returns a case's median workload downtime, or nil if it is unknown. Older cases record
// only the evacuation.
func downtime(s *v1alpha1.FencingCaseStatus) []time.Duration {
	var took []time.Duration
	for i := range s.Workloads {
		if w := &s.Workloads[i]; w.DownSince != nil && w.RunsSince != nil {
			took = append(took, w.RunsSince.Sub(w.DownSince.Time))
		}
	}
	switch {
	case len(took) > 0:
		return []time.Duration{median(took)}
	case s.Taint != nil && s.Taint.EvacuatedAt != nil && s.LeaseRenewedAt != nil:
		return []time.Duration{s.Taint.EvacuatedAt.Sub(s.LeaseRenewedAt.Time)}
	}
	return nil
}

func median(all []time.Duration) time.Duration {
	slices.Sort(all)
	return all[len(all)/2]
}

// expectedDowntime returns how long failover takes under a policy.
//
//nolint:gocritic // by value, as Decide
func expectedDowntime(p fencing.Policy, window time.Duration) time.Duration {
	tainted := max(lateAfter, p.SuspectAfter) + cmp.Or(window, p.Hold)
	if !p.Fast {
		tainted = max(tainted, impact.NotReadyAfter)
	}
	if p.TaintEffect == fencing.NoSchedule { // the taint deletes no pods, so Kubernetes must evict them
		tainted = max(tainted, impact.NotReadyAfter+impact.DefaultToleration)
	}
	return tainted + impact.PodDeletion(p.Fast)
}
