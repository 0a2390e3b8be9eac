package workloads

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/kube/ownerkind"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// redundancy says whether a workload can do without its waiting pod.
type redundancy uint8

const (
	// notRedundant means that half of the replicas or more are missing, or may be.
	notRedundant redundancy = iota
	// awaitsNode and startsOnNode mean that most replicas run, and that the pod is unschedulable or has found a node.
	awaitsNode
	startsOnNode
)

// unreplicated lists the kinds, of any API group, whose pods do not stand in for each other.
var unreplicated = []string{"Pod", "Job", virtualMachine, instance}

func (t *Tracker) redundancyOf(ctx context.Context, p *downWorkload) (redundancy, error) {
	if p.scan.Waiting == "" || slices.Contains(unreplicated, ownerkind.WithoutGroup(p.Kind)) {
		return notRedundant, nil
	}
	if !p.Redundant && !t.Kube.Unscheduled(p.Namespace, p.scan.Waiting) {
		return notRedundant, nil
	}
	peers, err := t.Kube.ReplicaCountsOf(ctx, p.Namespace, p.scan.Waiting, p.Node)
	if err != nil || 2*peers.Running <= peers.Total {
		return notRedundant, err
	}
	if !peers.Tied {
		wanted, known, err := t.wantedReplicas(ctx, p)
		if !known || 2*peers.Running <= wanted {
			return notRedundant, err
		}
	}
	if peers.Unschedulable {
		return awaitsNode, nil
	}
	return startsOnNode, nil
}

// wantedReplicas includes the replicas that have no pod. Without the controller, it relies on the count at the failure, which
// omits a StatefulSet's other pods.
func (t *Tracker) wantedReplicas(ctx context.Context, p *downWorkload) (n int, known bool, err error) {
	if _, readable := ownerResources[p.Kind]; readable {
		o, err := t.readOwner(ctx, p.Kind, p.Namespace, p.Name)
		if err == nil {
			return ptr.Deref(o.Spec.Replicas, 1), true, nil
		}
		if !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) {
			return 0, false, err
		}
	}
	return p.Elsewhere + p.Pods.Total, !ownerkind.IsStatefulSet(p.Kind), nil
}

// redundant returns the next value of fencing.WorkloadOutage.Redundant. A replica whose node has returned gets the usual time to start.
func (s *scan) redundant(w *fencing.WorkloadOutage, found redundancy, now time.Time) bool {
	if found != startsOnNode {
		s.scheduledAt = time.Time{}
		return found == awaitsNode
	}
	if s.scheduledAt.IsZero() {
		s.scheduledAt = now
	}
	return w.Redundant && now.Sub(s.scheduledAt) < message.StuckAfter
}
