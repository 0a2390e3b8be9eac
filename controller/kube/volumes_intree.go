package kube

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/fencing"
)

func hasInlineDisk(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.FC != nil || v.ISCSI != nil })
}

// inTreeNames returns the node's mounted Fibre Channel and iSCSI volumes, which have no VolumeAttachment.
func inTreeNames(n *corev1.Node) (names []string) {
	for _, v := range n.Status.VolumesAttached {
		if !strings.HasPrefix(string(v.Name), csiPrefix) && slices.Contains(n.Status.VolumesInUse, v.Name) {
			names = append(names, string(v.Name))
		}
	}
	slices.Sort(names)
	return names
}

// inTreeVolumes returns those volumes with their possible users (S16). The Node names such a volume by its target, and
// nodefence may not list PersistentVolumes to find its claim. Any claim without a VolumeAttachment may therefore be the
// volume's, and the result has an entry for each possibility. removed is set if a pod was removed without a proof.
func inTreeVolumes(names []string, attached map[string]PVInfo, pods []*corev1.Pod, taint corev1.Taint, removed bool) (volumes []fencing.Volume) {
	if len(names) == 0 {
		return nil
	}
	users := map[string][]fencing.VolumeUser{}
	for _, pod := range pods {
		claims := pvcNames(pod)
		if hasInlineDisk(pod) {
			claims = append(claims, "pod "+pod.Namespace+"/"+pod.Name)
		}
		for _, claim := range claims {
			if _, known := attached[claim]; !known && !finished(pod) {
				users[claim] = append(users[claim], volumeUser(pod, taint))
			}
		}
	}
	if len(users) == 0 {
		for _, name := range names {
			volumes = append(volumes, fencing.Volume{Name: name})
		}
		return volumes
	}
	either := fencing.Truncate(strings.Join(names, " or "), fencing.MaxRawLength)
	if removed || len(users) < len(names) && !slices.ContainsFunc(pods, hasInlineDisk) { // A pod can have several inline disks.
		volumes = append(volumes, fencing.Volume{Name: either})
	}
	for _, claim := range slices.Sorted(maps.Keys(users)) {
		volumes = append(volumes, fencing.Volume{Name: either, Users: users[claim]})
	}
	return volumes
}
