package kube

import (
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

// NodeFacts extracts the input for decisions from a Node.
func NodeFacts(n *corev1.Node) fencing.NodeFacts {
	return fencing.NodeFacts{
		Name: n.Name, Exists: true, UID: string(n.UID),
		Ready: ReadyStatus(n), UnknownSince: unknownSince(n),
		BootID: n.Status.NodeInfo.BootID, SystemUUID: n.Status.NodeInfo.SystemUUID,
		ControlPlane: len(rolesOf(n)) > 0,
		Taint:        taintFacts(n),
		Claims:       nodeClaims(n),
		Cordoned:     cordonedByOthers(n),
		OwnCordon:    n.Spec.Unschedulable && !cordonedByOthers(n),
		InDrill:      slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == DrillTaint }),
		ShuttingDown: shuttingDown(n),
		Deletion:     deletionFacts(n),
	}
}

func deletionFacts(n *corev1.Node) (f fencing.DeletionFacts) {
	if n.DeletionTimestamp != nil {
		f.At = n.DeletionTimestamp.UTC()
	}
	f.Finalizer = slices.Contains(n.Finalizers, Finalizer)
	f.OtherFinalizers = slices.ContainsFunc(n.Finalizers, func(name string) bool { return name != Finalizer })
	return f
}

// IsReady reports whether the node's Ready condition is True.
func IsReady(n *corev1.Node) bool { return ReadyStatus(n) == fencing.ReadyTrue }

// ReadyStatus returns the status of a node's Ready condition.
func ReadyStatus(n *corev1.Node) fencing.ReadyStatus {
	for i := range n.Status.Conditions {
		if c := &n.Status.Conditions[i]; c.Type == corev1.NodeReady {
			switch c.Status {
			case corev1.ConditionTrue:
				return fencing.ReadyTrue
			case corev1.ConditionFalse:
				return fencing.ReadyFalse
			case corev1.ConditionUnknown:
				return fencing.ReadyUnknown
			}
		}
	}
	return fencing.ReadyMissing
}

// unknownSince returns when the Ready condition became Unknown, or zero if it has another status.
func unknownSince(n *corev1.Node) time.Time {
	for i := range n.Status.Conditions {
		if c := &n.Status.Conditions[i]; c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown {
			return c.LastTransitionTime.UTC()
		}
	}
	return time.Time{}
}

// taintFacts finds the out-of-service taint with any effect, because podgc and the attach-detach
// controller check only its key.
func taintFacts(n *corev1.Node) (f fencing.TaintFacts) {
	for i := range n.Spec.Taints {
		t := &n.Spec.Taints[i]
		if t.Key != OutOfServiceTaint {
			continue
		}
		f.Present = true
		if ours(n, t) {
			f.Case, f.BootID, f.Since = n.Annotations[CaseAnnotation], n.Annotations[BootIDAnnotation], intendedAt(n, t.TimeAdded.UTC())
			switch {
			case t.Effect != corev1.TaintEffectNoSchedule:
			case n.Annotations[deferredAnnotation] == f.Since.Format(time.RFC3339):
				// Someone else may have added the taint with NoExecute, and a Node cannot have that twice.
				evicting := ourTaint(fencing.NoExecute)
				f.Deferred = !slices.ContainsFunc(n.Spec.Taints, func(other corev1.Taint) bool { return other.MatchTaint(&evicting) })
			default:
				f.Effect = fencing.NoSchedule
			}
		}
	}
	if since, err := time.Parse(time.RFC3339, n.Annotations[SinceAnnotation]); err == nil && !f.Present {
		f.Removed, f.RemovedSince = n.Annotations[CaseAnnotation], intendedAt(n, since.UTC())
	}
	return f
}

// intendedAt undoes a renewal's change to the taint's time. It ignores an annotation that an earlier taint has left behind.
func intendedAt(n *corev1.Node, added time.Time) time.Time {
	if first := added.Add(renewalShift); n.Annotations[intendedAnnotation] == first.Format(time.RFC3339) {
		return first
	}
	return added
}

// ours reports whether the Node's annotations refer to this taint (S10). A taint applied manually
// has no timeAdded.
func ours(n *corev1.Node, t *corev1.Taint) bool {
	return t.TimeAdded != nil && t.TimeAdded.UTC().Format(time.RFC3339) == n.Annotations[SinceAnnotation]
}

// LeaseFacts extracts the input for decisions from a Lease. The caller sets SeenAt.
func LeaseFacts(l *coordinationv1.Lease) fencing.LeaseFacts {
	if l == nil || l.Spec.RenewTime == nil {
		return fencing.LeaseFacts{}
	}
	f := fencing.LeaseFacts{Exists: true, RenewedAt: l.Spec.RenewTime.UTC()}
	if d := l.Spec.LeaseDurationSeconds; d != nil {
		f.Duration = time.Duration(*d) * time.Second
	}
	return f
}
