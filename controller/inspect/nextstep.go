package inspect

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/internal/timing"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// NextStep is the next step of a case.
type NextStep struct {
	// What describes the step as a clause.
	What string
	// By estimates when the step will be done. It is zero if unknown.
	By time.Time
}

// ComingOf returns a case's next step under the policy of its last decision.
func ComingOf(fc *v1alpha1.FencingCase) NextStep {
	c := NextStep{What: next(fc)}
	if fc.Status.Hold != nil {
		return c
	}
	var p fencing.Policy
	decisions, err := journal.Read(fc.Status.ZippedJournal)
	known := err == nil && len(decisions) > 0
	if known {
		p = decisions[len(decisions)-1].Policy
	}
	if fc.Status.Live && fc.Status.State == fencing.Suspected.String() {
		if p.PowerOffWhenBroken && p.Mode == fencing.Fence {
			return NextStep{What: "the kubelet sends heartbeats, so nodefence will power the machine off only if the conditions of powerOff.whenBroken are met"}
		}
		return NextStep{What: "the kubelet sends heartbeats, so nodefence will only alert you if workloads get stuck"}
	}
	if known {
		c.By = due(&fc.Status, p)
		if v := fc.Status.Verdict; v != nil && fc.Status.State == fencing.Suspected.String() {
			switch {
			case v.Why() == string(fencing.ReasonNotEnded):
				c.What = "nodefence will taint the node once the watchdog is certain to have fired"
			case v.Reason == string(fencing.ReasonOffNotProved):
				c.What = "the machine is reported as off; nodefence will taint the node once that is proved"
			case v.Kind == fencing.Running.String() && p.Mode == fencing.Fence:
				c.What = "the machine is on but the node is unresponsive, so nodefence will power it off"
			}
		}
	}
	return c
}

// due estimates when the next step of an unblocked case will be done.
//
//nolint:gocritic // by value, as Decide
func due(s *v1alpha1.FencingCaseStatus, p fencing.Policy) time.Time {
	switch s.State {
	case fencing.Suspected.String():
		proved := provedBy(s, p)
		if proved.IsZero() || p.Fast {
			return proved
		}
		notReady := timeOf(s.NotReadySince)
		if notReady.IsZero() && s.LeaseRenewedAt != nil {
			notReady = s.LeaseRenewedAt.UTC().Add(timing.NotReady)
		}
		return slices.MaxFunc([]time.Time{proved, notReady}, time.Time.Compare)
	case fencing.PoweringOff.String():
		if s.PowerOff != nil && s.PowerOff.EndedAt != nil {
			return s.PowerOff.EndedAt.UTC().Add(p.HoldAfterPowerOff)
		}
	case fencing.Tainted.String():
		if s.Taint != nil && s.Taint.AppliedAt != nil && s.Taint.EvacuatedAt == nil {
			return s.Taint.AppliedAt.UTC().Add(timing.PodDeletion(p.Fast))
		}
	case fencing.Recovering.String():
		if s.ReadySince != nil {
			return s.ReadySince.UTC().Add(p.StableFor)
		}
	}
	return time.Time{}
}

// provedBy returns when the proof window ends, or else when the power-off is due.
//
//nolint:gocritic // by value, as Decide
func provedBy(s *v1alpha1.FencingCaseStatus, p fencing.Policy) time.Time {
	for i := range s.Witnesses {
		if run := s.Witnesses[i].Streak; run != nil {
			return run.First.UTC().Add(p.Hold)
		}
	}
	if p.Mode == fencing.Fence && s.NotReadySince != nil {
		if s.BootWait != nil {
			return timeOf(s.BootWait.PowerOffAt)
		}
		return s.NotReadySince.UTC().Add(p.PowerOffAfter)
	}
	return time.Time{}
}
