package impact

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	nodetopology "k8s.io/component-helpers/node/topology"
	"k8s.io/klog/v2"
)

// Recovery is the downtime of a workload that can run elsewhere after its node loses power.
type Recovery struct {
	// Seconds counts from the power loss. It is absent if an operator must confirm that the machine
	// is off.
	Seconds int `json:"seconds,omitempty"`
	// Basis is the source of the estimate.
	Basis Basis `json:"basis"`
	// Cases is the number of cases measured.
	Cases int `json:"cases,omitempty"`
}

// Basis is the source of a downtime estimate. Its values are stable.
type Basis string

// The sources of an estimate.
const (
	// Measured uses earlier cases, from the node's last heartbeat until its workloads ran
	// elsewhere.
	Measured Basis = "Measured"
	// Policy uses the durations of the group's policy.
	Policy Basis = "Policy"
	// Documented uses the default settings, with the machine's own proof window if that is known.
	Documented Basis = "Documented"
	// Kubernetes means that the pod's tolerations determine when Kubernetes evicts it.
	Kubernetes Basis = "Kubernetes"
	// NeedsOperator means that nodefence would not taint the node, and Kubernetes waits for an operator.
	NeedsOperator Basis = "Person"
)

var (
	outOfService = corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute}
	unreachable  = corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
)

// forever is the duration of a toleration without tolerationSeconds.
const forever = -1

// toleratedFor returns the seconds for which a taint is tolerated, or fallback if no toleration
// matches. Only the first match counts (k8s.io/kubernetes v1.37.2, pkg/controller/tainteviction).
func toleratedFor(tolerations []corev1.Toleration, taint *corev1.Taint, fallback int) int {
	i := slices.IndexFunc(tolerations, func(t corev1.Toleration) bool { return t.ToleratesTaint(klog.Background(), taint, false) })
	switch {
	case i < 0:
		return fallback
	case tolerations[i].TolerationSeconds == nil:
		return forever
	}
	return int(min(max(0, *tolerations[i].TolerationSeconds), math.MaxInt32/2))
}

// downtime estimates how long a pod on a lost node takes to run elsewhere.
func (sim *simulation) downtime(p *pod) Recovery {
	n := sim.s.nodes[p.node].object
	// A stored pod lacks this toleration only if its admission plugin is off. The default is then
	// an upper bound.
	tolerated := toleratedFor(p.template.spec.Tolerations, &unreachable, int(DefaultToleration.Seconds()))
	evicts := tolerated != forever && !sim.evictionPaused[nodetopology.GetZoneKey(n)]
	evicted := int(NotReadyAfter.Seconds()) + tolerated
	fenced, isFenced := sim.s.recoveries[n.Name]
	if !isFenced {
		// Without the taint, the old pod stays Terminating and never counts as finished, so it keeps
		// its name and its volumes (pkg/volume/util, IsPodTerminated).
		if !evicts || !generatesPodNames(p.workload.Owner) || slices.ContainsFunc(p.claims, sim.s.exclusive) {
			return Recovery{Basis: NeedsOperator}
		}
		return Recovery{Seconds: evicted, Basis: Kubernetes}
	}
	delay := toleratedFor(p.template.spec.Tolerations, &outOfService, 0)
	switch {
	case delay == 0:
		return fenced
	case evicts:
		// A second tolerated taint does not move an eviction that is already scheduled.
		return Recovery{Seconds: max(fenced.Seconds, evicted+int(PodDeletion(false).Seconds())), Basis: Kubernetes}
	}
	return Recovery{Seconds: fenced.Seconds + delay, Basis: Kubernetes}
}

// Kubernetes stops evicting pods in a small zone if most of its nodes, but not all, are NotReady.
// These are its defaults (pkg/controller/nodelifecycle, ComputeZoneState and ReducedQPSFunc).
const (
	minDisruptedNodes = 3
	minDisruptedShare = 0.55
	maxSmallZone      = 50
)

// pausedZones returns the zones in which the loss would stop evictions.
func (s *Snapshot) pausedZones(lost nodeSet) map[string]bool {
	if lost.size() < minDisruptedNodes {
		return nil
	}
	total, failed := map[string]int{}, map[string]int{}
	s.present.each(0, func(n int32) bool {
		zone := nodetopology.GetZoneKey(s.nodes[n].object)
		total[zone]++
		if lost.has(n) {
			failed[zone]++
		}
		return true
	})
	paused := map[string]bool{}
	for zone, n := range failed {
		paused[zone] = n >= minDisruptedNodes && n < total[zone] && total[zone] <= maxSmallZone && float64(n)/float64(total[zone]) >= minDisruptedShare
	}
	return paused
}
