package workloads

import (
	"slices"
	"time"

	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// unresponsive reports whether no kubelet can confirm that the pods of an open case's node have stopped.
func (t *Tracker) unresponsive(o *outage) bool {
	n, there := t.Kube.Node(o.node)
	return o.closed == nil && there && kube.ReadyStatus(n) == fencing.ReadyUnknown
}

// withTwice starts or ends the period in which a workload may be running twice. removed is set if
// its pods have just been found gone.
//
// The period starts if the pods are removed from an unresponsive node without a proof, and lasts
// until the machine is proved off or its kubelet is back. It also covers every critical hold, because
// each means a possible split brain. While a proof is under way or the Node is deleted, only such a
// hold starts it, because the usual cause is then a machine that really is off (S18).
func withTwice(w fencing.WorkloadOutage, kase fencing.Case, unresponsive, removed bool, now time.Time) fencing.WorkloadOutage {
	proved := !kase.ProvedOffAt.IsZero() || !kase.Taint.AppliedAt.IsZero()
	proving := kase.Verdict.Reason == fencing.ReasonOffNotProved || kase.Verdict.Reason == fencing.ReasonNoReading
	critical := kase.State == fencing.Distrusted || kase.Held() && fencing.Hold{Reason: kase.Hold.Reason}.Alert(now).Severity == fencing.Critical
	// A Deployment's replacement can take over a volume while the old pod still exists.
	replaced := !w.ReleasedAt.IsZero() || w.Claims > 0 && !w.RunsSince.IsZero() && !slices.Contains(w.RunsOn.First, kase.Node)
	switch twice := critical && replaced || unresponsive && !proved && (removed && !proving || w.MayRunTwice()); {
	case twice && !w.MayRunTwice():
		w.TwiceSince, w.TwiceUntil = now, time.Time{}
	case !twice && w.MayRunTwice():
		w.TwiceUntil = now
	}
	return w
}
