package notify_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func keepsAlerts(s *serviceSpec) bool { return s.alerts }

func (s *fakeService) wantOpen(t *testing.T, when string, want int) {
	t.Helper()
	if open, _ := s.open(); len(open) != want {
		t.Errorf("%s: got the open alerts %v, want %d", when, open, want)
	}
}

// evacuate returns the decision in which the workloads of a machine that is proved off have left.
func evacuate(dec fencing.Decision) fencing.Decision {
	now, kase := time.Now(), dec.Case.Clone()
	entries := []fencing.Entry{{At: now, Reason: fencing.ReasonReleased}, {At: now, Reason: fencing.ReasonEvacuated}}
	kase.State, kase.Hold, kase.Detach, kase.ProvedOffAt = fencing.Tainted, fencing.Hold{}, fencing.Detach{}, now
	kase.Taint.AppliedAt, kase.Taint.EvacuatedAt, kase.Timeline = now, now, append(kase.Timeline, entries...)
	return fencing.Decision{Case: kase, Entries: entries}
}

// A failover ends the warning and the forecast, although the case stays open until the node returns. It does not undo a forced detach.
func TestPagesEndWithTheFailover(t *testing.T) {
	eachService(t, keepsAlerts, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		dec := b.decided(heldCase("node-1", time.Now()))
		for _, reason := range []fencing.Reason{fencing.ReasonDetachAhead, fencing.ReasonDetachedUnproved} {
			advance(time.Minute)
			dec = b.decided(escalate(dec, reason))
		}
		advance(time.Minute)
		v.wantOpen(t, "before the failover", 3)
		dec = b.decided(evacuate(dec))
		advance(10 * time.Minute)
		v.wantOpen(t, "after the failover", 1)
		v.takeOver(t, b.Record(), dec.Case)
		advance(time.Minute)
		v.wantOpen(t, "under the next leader", 1)
	})
}

// flappingCase returns the decision in which a case of node-1 warns that the node is flapping.
func flappingCase(name string) fencing.Decision {
	const reason = fencing.ReasonFlapping
	dec := heldCase("node-1", time.Now())
	dec.Case.Name, dec.Case.Failures, dec.Case.Hold.Reason = name, 3, reason
	dec.Case.Timeline[0].Reason, dec.Entries[0].Reason, dec.Actions[0].Alert.Reason = reason, reason, reason
	return dec
}

// Each failover of a flapping node closes its case, and the next case continues the warning.
func TestFlappingNodeIsOnePageAcrossItsCases(t *testing.T) {
	eachService(t, keepsAlerts, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		for i, failures := range []int{3, 3, 0} {
			dec := b.decided(flappingCase(fmt.Sprint("node-1-", i)))
			advance(6 * time.Minute)
			v.wantOpen(t, dec.Case.Name, 1)
			dec.Case.Failures = failures
			b.decided(closeCase(dec, time.Now()))
		}
		advance(time.Minute)
		if open, opened := v.open(); len(open) > 0 || opened != 1 {
			t.Errorf("got %d alerts, of which %v are open, want one that is resolved", opened, open)
		}
	})
}

// The next case may end without a warning of its own, for example because the node fails over and is then deleted.
func TestFlappingPageEndsWithACaseThatNeverRaisedIt(t *testing.T) {
	eachService(t, keepsAlerts, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		dec := b.decided(flappingCase("node-1-a"))
		advance(time.Minute)
		b.decided(closeCase(dec, time.Now()))
		opened := []fencing.Entry{{At: time.Now(), Reason: fencing.ReasonOpened}}
		dec = b.decided(fencing.Decision{Case: fencing.Case{Name: "node-1-b", Node: "node-1", State: fencing.Suspected, Failures: 3, Timeline: opened}, Entries: opened})
		advance(time.Minute)
		dec.Case.Failures = 0
		b.decided(closeCase(dec, time.Now()))
		advance(time.Minute)
		v.wantAllResolved(t)
	})
}

// A paused node was proved off, but its BMC no longer responds. Kubernetes can still detach its volume.
func TestProofBeforeAForecastDoesNotEndIt(t *testing.T) {
	eachService(t, keepsAlerts, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		dec := heldCase("node-1", time.Now())
		dec.Case.ProvedOffAt = time.Now()
		b.decided(dec)
		advance(time.Minute)
		b.decided(escalate(dec, fencing.ReasonDetachAhead))
		advance(4 * time.Minute)
		v.wantOpen(t, "after the forecast", 2)
	})
}
