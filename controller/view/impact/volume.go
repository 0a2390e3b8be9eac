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
	// driver is the CSI driver that attaches it, if any.
	driver string
	// exclusive is set if no other node can use it until the old pod is gone.
	exclusive bool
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

// AddVolume adds a PersistentVolume. It ignores volumes that are not bound: a retained volume still
// names its former claim, and a StatefulSet's next claim has the same name.
func (s *Snapshot) AddVolume(v *corev1.PersistentVolume) {
	if v.Spec.ClaimRef == nil || cmp.Or(v.Status.Phase, corev1.VolumeBound) != corev1.VolumeBound {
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
	s.volumes[v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name] = &volume{v.Name, driverOf(&v.Spec), isExclusive(&v.Spec), s.volumeTopologies[key]}
}

// isExclusive reports whether a pod on a failed node keeps a volume from other nodes. The scheduler
// enforces that for ReadWriteOncePod, and the attach-detach controller for any other single-node
// volume that it attaches (k8s.io/kubernetes v1.37.2, pkg/volume/util, IsMultiAttachAllowed). Every
// CSI driver is assumed to attach.
func isExclusive(v *corev1.PersistentVolumeSpec) bool {
	has := func(m corev1.PersistentVolumeAccessMode) bool { return slices.Contains(v.AccessModes, m) }
	attached := v.NFS == nil && v.HostPath == nil && v.Local == nil
	return has(corev1.ReadWriteOncePod) || attached && has(corev1.ReadWriteOnce) && !has(corev1.ReadWriteMany) && !has(corev1.ReadOnlyMany)
}

// exclusive reports whether a claim's volume is exclusive. An unknown volume may be.
func (s *Snapshot) exclusive(claim string) bool {
	return s.volumes[claim] == nil || s.volumes[claim].exclusive
}

// claimsOf returns the values of pod.claims and pod.ephemeral.
func claimsOf(p *corev1.Pod) (claims, ephemeral []string) {
	for i := range p.Spec.Volumes {
		switch v := &p.Spec.Volumes[i]; {
		case v.PersistentVolumeClaim != nil:
			claims = append(claims, p.Namespace+"/"+v.PersistentVolumeClaim.ClaimName)
		case v.Ephemeral != nil:
			ephemeral = append(ephemeral, p.Namespace+"/"+p.Name+"-"+v.Name)
		case v.AWSElasticBlockStore != nil, v.GCEPersistentDisk != nil, v.AzureDisk != nil, v.Cinder != nil, v.VsphereVolume != nil, v.PortworxVolume != nil:
			claims = append(claims, "")
		}
	}
	return claims, ephemeral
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
func (s *Snapshot) volumeReason(v *volume) *Reason {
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
