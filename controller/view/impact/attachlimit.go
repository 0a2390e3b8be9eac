package impact

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// AddCSINode adds a node's limits on attached volumes. In a Snapshot without any CSINode, pods with
// CSI volumes count as Unjudged.
func (s *Snapshot) AddCSINode(n *storagev1.CSINode) {
	s.attachLimitsKnown = true
	limits := map[string]int{}
	for _, d := range n.Spec.Drivers {
		if d.Allocatable != nil && d.Allocatable.Count != nil {
			limits[d.Name] = int(*d.Allocatable.Count)
		}
	}
	at := s.node(n.Name)
	s.nodes[at].attachLimits = limits
}

// driverOf returns a volume's CSI driver, or the one that its in-tree type has migrated to
// (k8s.io/csi-translation-lib v0.37.2).
func driverOf(v *corev1.PersistentVolumeSpec) string {
	switch {
	case v.CSI != nil:
		return v.CSI.Driver
	case v.AWSElasticBlockStore != nil:
		return "ebs.csi.aws.com"
	case v.GCEPersistentDisk != nil:
		return "pd.csi.storage.gke.io"
	case v.AzureDisk != nil:
		return "disk.csi.azure.com"
	case v.Cinder != nil:
		return "cinder.csi.openstack.org"
	case v.VsphereVolume != nil:
		return "csi.vsphere.vmware.com"
	case v.PortworxVolume != nil:
		return "pxd.portworx.com"
	}
	return ""
}

// csiVolumes returns the distinct volumes of a pod that count towards attach limits.
func (s *Snapshot) csiVolumes(p *pod) (all []*volume) {
	for _, claim := range slices.Concat(p.claims, p.ephemeral) {
		if v := s.volumes[claim]; v != nil && v.driver != "" && !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

// union returns a followed by the volumes that only b has. It does not modify a.
func union(a, b []*volume) []*volume {
	all := slices.Clip(a)
	for _, v := range b {
		if !slices.Contains(a, v) {
			all = append(all, v)
		}
	}
	return all
}

func (sim *simulation) volumesOn(n int32) []*volume {
	if changed := sim.volumes[n]; changed != nil {
		return changed
	}
	return sim.s.nodes[n].volumes
}

// volumesFit reports whether a node can attach the volumes. One that it already uses needs no slot
// (k8s.io/kubernetes v1.37.2, pkg/scheduler/framework/plugins/nodevolumelimits).
func (sim *simulation) volumesFit(n int32, needed []*volume) bool {
	used := sim.volumesOn(n)
	for _, v := range needed {
		limit, limited := sim.s.nodes[n].attachLimits[v.driver]
		if !limited || len(used)+len(needed) <= limit || slices.Contains(used, v) {
			continue
		}
		count := 0
		for _, other := range union(used, needed) {
			if other.driver == v.driver {
				count++
			}
		}
		if count > limit {
			return false
		}
	}
	return true
}
