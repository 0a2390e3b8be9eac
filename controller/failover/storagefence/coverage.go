package storagefence

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// optInAnnotation, set to "true" on a pod, says that it may fail over while its old process is still running.
	optInAnnotation = "nodefence.io/storage-fence"
	// clusterID is the parameter of a class, and the attribute of a volume, with which ceph-csi selects the Ceph cluster.
	clusterID = "clusterID"

	// The resource versions at which pods are listed. Only the periodic check, which permits nothing, may use the cache.
	newest, cached = "", "0"

	inspectTimeout     = 20 * time.Second
	maxConcurrentReads = 8
)

// coverage is the result of an inspection.
type coverage struct {
	fencing.StorageCoverage
	// covered names the pods that have a fenced volume and meet all conditions.
	covered []string
}

// inspect reads a node's pods and volumes from the API server, and judges them. version is newest or cached.
func (in *Inspector) inspect(ctx context.Context, d *directory, n *corev1.Node, classes []string, learned []v1alpha1.StorageClient, version string) (coverage, error) {
	pods, err := in.Kube.LivePods(ctx, n.Name, version)
	if err != nil {
		return coverage{}, err
	}
	volumes, err := in.readVolumes(ctx, pods)
	if err != nil {
		return coverage{}, err
	}
	return d.judge(n, classes, learned, pods, volumes), nil
}

type claim struct{ namespace, name string }

// claimOf returns the PersistentVolumeClaim behind a pod's volume, if there is one.
func claimOf(pod *corev1.Pod, v *corev1.Volume) (c claim, readOnly, is bool) {
	switch {
	case v.PersistentVolumeClaim != nil:
		return claim{pod.Namespace, v.PersistentVolumeClaim.ClaimName}, v.PersistentVolumeClaim.ReadOnly, true
	case v.Ephemeral != nil:
		return claim{pod.Namespace, pod.Name + "-" + v.Name}, false, true
	}
	return claim{}, false, false
}

// readVolumes returns the volume of each claim that the pods use. It is nil if the claim or its volume does not exist.
func (in *Inspector) readVolumes(ctx context.Context, pods []kube.PodFailover) (map[claim]*corev1.PersistentVolume, error) {
	var claims []claim
	for _, pod := range pods {
		for i := range pod.Spec.Volumes {
			if c, _, is := claimOf(pod.Pod, &pod.Spec.Volumes[i]); is && !slices.Contains(claims, c) {
				claims = append(claims, c)
			}
		}
	}
	found := make([]*corev1.PersistentVolume, len(claims))
	reading, ctx := errgroup.WithContext(ctx)
	reading.SetLimit(maxConcurrentReads)
	core := in.Kube.Client.CoreV1()
	for i, c := range claims {
		reading.Go(func() error {
			pvc, err := core.PersistentVolumeClaims(c.namespace).Get(ctx, c.name, metav1.GetOptions{})
			if err == nil && pvc.Spec.VolumeName != "" {
				found[i], err = core.PersistentVolumes().Get(ctx, pvc.Spec.VolumeName, metav1.GetOptions{})
			}
			if apierrors.IsNotFound(err) {
				found[i] = nil
			} else if err != nil {
				return fmt.Errorf("read the volume of claim %s/%s: %w", c.namespace, c.name, err)
			}
			return nil
		})
	}
	if err := reading.Wait(); err != nil {
		return nil, err
	}
	volumes := make(map[claim]*corev1.PersistentVolume, len(claims))
	for i, c := range claims {
		volumes[c] = found[i]
	}
	return volumes, nil
}

// judge returns the fences that the node needs, and the conditions that are not met: the node's own first.
func (d *directory) judge(n *corev1.Node, classes []string, learned []v1alpha1.StorageClient, pods []kube.PodFailover, volumes map[claim]*corev1.PersistentVolume) (c coverage) {
	var needed, ofPods []string
	for _, pod := range pods {
		uses, unmet := d.judgePod(n, classes, pod, volumes)
		needed, ofPods = append(needed, uses...), append(ofPods, unmet...)
		if len(uses) > 0 && len(unmet) == 0 {
			c.covered = append(c.covered, pod.Namespace+"/"+pod.Name)
		}
	}
	for _, class := range classes {
		_, exists := d.classes[class]
		switch t, why := d.target(n, class, learned); {
		case exists && !slices.Contains(needed, class), !exists && len(ofPods) == 0:
		case why != "":
			c.Unmet = append(c.Unmet, why)
		default:
			c.Targets = append(c.Targets, t)
		}
	}
	// The taint also detaches the volumes of pods that have finished or were force-deleted, which may still be mounted.
	used := inUseBy(pods, volumes)
	for _, v := range n.Status.VolumesAttached {
		if !used[v.Name] {
			c.Unmet = append(c.Unmet, "attached volume "+fencing.Truncate(string(v.Name), 200)+" is not a CSI volume of a running pod on the node")
		}
	}
	slices.Sort(c.covered)
	slices.Sort(ofPods)
	c.Unmet = append(c.Unmet, ofPods...)
	return c
}

// inUseBy returns the CSI volumes of the pods that have not finished, as a Node's status names them.
func inUseBy(pods []kube.PodFailover, volumes map[claim]*corev1.PersistentVolume) map[corev1.UniqueVolumeName]bool {
	used := map[corev1.UniqueVolumeName]bool{}
	for _, pod := range pods {
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		for i := range pod.Spec.Volumes {
			c, _, _ := claimOf(pod.Pod, &pod.Spec.Volumes[i])
			if pv := volumes[c]; pv != nil && pv.Spec.CSI != nil {
				used[corev1.UniqueVolumeName("kubernetes.io/csi/"+pv.Spec.CSI.Driver+"^"+pv.Spec.CSI.VolumeHandle)] = true
			}
		}
	}
	return used
}

// judgePod returns the classes that fence a pod's volumes, and the conditions that the pod does not meet.
func (d *directory) judgePod(n *corev1.Node, classes []string, pod kube.PodFailover, volumes map[claim]*corev1.PersistentVolume) (uses, unmet []string) {
	if !pod.Moves {
		return nil, nil
	}
	name := "pod " + pod.Namespace + "/" + pod.Name
	pod.Exclusive = pod.Exclusive && !pinnedByVolume(n, pod.Pod, volumes)
	if pod.Exclusive && pod.Annotations[optInAnnotation] != "true" {
		unmet = append(unmet, name+" has not opted in with the annotation "+optInAnnotation)
	}
	for i := range pod.Spec.Volumes {
		v := &pod.Spec.Volumes[i]
		c, readOnly, claimed := claimOf(pod.Pod, v)
		switch pv := volumes[c]; {
		case !claimed && harmless(pod, v):
		case !claimed:
			unmet = append(unmet, name+" can write to inline volume "+v.Name)
		case pv == nil:
			unmet = append(unmet, name+" uses claim "+c.name+" whose volume is unknown")
		case onlyOn(n, pv), readOnly && !singleWriter(pv):
		default:
			if k := slices.IndexFunc(classes, func(class string) bool { return d.classes[class].covers(pv) }); k >= 0 {
				uses = append(uses, classes[k])
			} else {
				unmet = append(unmet, name+" can write to volume "+pv.Name+" which no configured class covers")
			}
		}
	}
	return uses, unmet
}

// pinnedByVolume reports whether a local volume keeps the pod's replacement off every other node, as with a Rook OSD. An
// ephemeral volume does not, because the replacement gets a new one.
func pinnedByVolume(n *corev1.Node, pod *corev1.Pod, volumes map[claim]*corev1.PersistentVolume) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		c, _, _ := claimOf(pod, &v)
		return v.PersistentVolumeClaim != nil && volumes[c] != nil && onlyOn(n, volumes[c])
	})
}

// covers reports whether a fence of this class reaches the storage system that has the volume. One driver can serve several.
func (c fenceClass) covers(pv *corev1.PersistentVolume) bool {
	csi, cluster := pv.Spec.CSI, c.Spec.Parameters[clusterID]
	return csi != nil && csi.Driver == c.Spec.Provisioner && cluster != "" && csi.VolumeAttributes[clusterID] == cluster
}

// harmless reports whether a pod and its replacement cannot both write to a volume that is not a claim.
func harmless(pod kube.PodFailover, v *corev1.Volume) bool {
	switch {
	case v.EmptyDir != nil, v.ConfigMap != nil, v.Secret != nil, v.Projected != nil, v.DownwardAPI != nil, v.Image != nil:
		return true
	case v.HostPath != nil:
		// A host path may be on shared storage. But Kubernetes replaces a stateless replica without a proof in any case.
		return !pod.Exclusive || !mountedWritable(pod.Pod, v.Name)
	case v.NFS != nil:
		return v.NFS.ReadOnly || !mountedWritable(pod.Pod, v.Name)
	}
	// A read-only mount is not enough for a disk, because the node itself may have mounted it writable.
	return v.CSI != nil && ptr.Deref(v.CSI.ReadOnly, false)
}

// singleWriter reports whether a volume may be a disk that the node mounts writable, even for a pod that only reads it.
func singleWriter(pv *corev1.PersistentVolume) bool {
	return slices.Contains(pv.Spec.AccessModes, corev1.ReadWriteOnce) || slices.Contains(pv.Spec.AccessModes, corev1.ReadWriteOncePod)
}

func mountedWritable(pod *corev1.Pod, volume string) bool {
	var mounts []corev1.VolumeMount
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			mounts = append(mounts, containers[i].VolumeMounts...)
		}
	}
	for i := range pod.Spec.EphemeralContainers {
		mounts = append(mounts, pod.Spec.EphemeralContainers[i].VolumeMounts...)
	}
	return slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool { return m.Name == volume && !m.ReadOnly })
}

// onlyOn reports whether a volume is local to the node, so that no other node can write to it.
func onlyOn(n *corev1.Node, pv *corev1.PersistentVolume) bool {
	a := pv.Spec.NodeAffinity
	if pv.Spec.Local == nil || a == nil || a.Required == nil || len(a.Required.NodeSelectorTerms) != 1 {
		return false
	}
	return slices.ContainsFunc(a.Required.NodeSelectorTerms[0].MatchExpressions, func(r corev1.NodeSelectorRequirement) bool {
		return r.Key == corev1.LabelHostname && r.Operator == corev1.NodeSelectorOpIn && slices.Equal(r.Values, []string{n.Labels[corev1.LabelHostname]})
	})
}
