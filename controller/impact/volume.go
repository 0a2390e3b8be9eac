package impact

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
)

// volume is a PersistentVolume that is bound to a claim.
type volume struct {
	name string
	*volumeTopology
}

// volumeTopology describes where a volume is accessible. Volumes with equal constraints share one.
type volumeTopology struct {
	object *corev1.PersistentVolume // only the node affinity and the zone and region labels
	*nodeFilter
}

// zoneLabels maps each label that restricts a volume to its current name. A value may list zones
// separated by "__" (k8s.io/kubernetes v1.37.2, pkg/scheduler/framework/plugins/volumezone).
var zoneLabels = map[string]string{
	corev1.LabelTopologyZone: corev1.LabelTopologyZone, corev1.LabelTopologyRegion: corev1.LabelTopologyRegion,
	corev1.LabelFailureDomainBetaZone: corev1.LabelTopologyZone, corev1.LabelFailureDomainBetaRegion: corev1.LabelTopologyRegion,
}

// AddVolume adds a PersistentVolume. It ignores volumes without a claim.
func (s *Snapshot) AddVolume(v *corev1.PersistentVolume) {
	if v.Spec.ClaimRef == nil {
		return
	}
	slim := &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{NodeAffinity: v.Spec.NodeAffinity}}
	for key := range zoneLabels {
		if value, ok := v.Labels[key]; ok {
			if slim.Labels == nil {
				slim.Labels = map[string]string{}
			}
			slim.Labels[key] = value
		}
	}
	key := fingerprint(slim)
	if s.volumeTopologies[key] == nil {
		s.volumeTopologies[key] = &volumeTopology{slim, &nodeFilter{meets: canAccess(slim)}}
	}
	s.volumes[v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name] = volume{v.Name, s.volumeTopologies[key]}
}

// canAccess returns a predicate for the nodes that can use a volume.
func canAccess(v *corev1.PersistentVolume) func(*node) bool {
	affine := func(*corev1.Node) bool { return true }
	if a := v.Spec.NodeAffinity; a != nil && a.Required != nil {
		selector := nodeaffinity.NewLazyErrorNodeSelector(a.Required)
		affine = func(n *corev1.Node) bool {
			allowed, err := selector.Match(n)
			return allowed && err == nil
		}
	}
	return func(n *node) bool { return affine(n.object) && inZone(v, n.object) }
}

func inZone(v *corev1.PersistentVolume, n *corev1.Node) bool {
	if len(v.Labels) == 0 {
		return true
	}
	anyZone := false
	for key := range zoneLabels {
		_, has := n.Labels[key]
		anyZone = anyZone || has
	}
	if !anyZone {
		return true
	}
	for key, value := range v.Labels {
		at, has := n.Labels[key]
		if !has {
			at = n.Labels[zoneLabels[key]]
		}
		if !slices.Contains(strings.Split(value, "__"), at) {
			return false
		}
	}
	return true
}

// describe lists the zones or nodes to which the volumes are restricted.
func (vt *volumeTopology) describe() string {
	values := sets.New[string]()
	for _, value := range vt.object.Labels {
		values.Insert(strings.Split(value, "__")...)
	}
	if a := vt.object.Spec.NodeAffinity; a != nil && a.Required != nil {
		for _, term := range a.Required.NodeSelectorTerms {
			for _, e := range term.MatchExpressions {
				values.Insert(e.Values...)
			}
		}
	}
	return cmp.Or(strings.Join(sets.List(values), ", "), "certain nodes")
}

// volumeReason explains why a volume excludes every remaining node.
func (s *Snapshot) volumeReason(v volume) *Reason {
	if s.matching(v.nodeFilter).size() <= 1 && !v.zonal() {
		return &Reason{Cause: LocalDisk, detail: v.name}
	}
	return &Reason{Cause: VolumeZone, detail: v.name + " is in " + v.describe()}
}

// zonal reports whether the restriction is to a zone or region instead of a node.
func (vt *volumeTopology) zonal() bool {
	a := vt.object.Spec.NodeAffinity
	return len(vt.object.Labels) > 0 || a != nil && a.Required != nil && slices.ContainsFunc(a.Required.NodeSelectorTerms, func(term corev1.NodeSelectorTerm) bool {
		return slices.ContainsFunc(term.MatchExpressions, func(e corev1.NodeSelectorRequirement) bool {
			return strings.HasSuffix(e.Key, "/zone") || strings.HasSuffix(e.Key, "/region")
		})
	})
}
