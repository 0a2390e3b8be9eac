package simulation

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// This file creates what was broken long before a failure. TestLeftoversDelayNoFailover in test/e2e checks the model of an orphaned
// attachment and of a stuck rollout against Kubernetes.

// unmovedLabel marks the pods and attachments that the simulated Kubernetes leaves alone, and that world.pods and
// world.attachments omit. No drain, reboot or taint removes them.
const unmovedLabel = "simulation/unmoved"

func unmovedMeta(namespace, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{unmovedLabel: "true"}}
}

func unmoved(o object) bool { return o.GetLabels()[unmovedLabel] != "" }

const longAgo = 30 * 24 * time.Hour

func timeAgo(d time.Duration) *metav1.Time { return new(metav1.NewTime(time.Now().Add(-d))) }

// stuckVolume is an attachment that never detaches.
type stuckVolume struct {
	// phase is that of its PersistentVolume, or empty if that has been deleted.
	phase corev1.PersistentVolumePhase
	// failed is set if the attacher reports an error.
	failed bool
	// deletedAgo is how long ago the attachment's deletion began, or zero.
	deletedAgo time.Duration
}

// leftoverVolumes are those that no workload waits for.
var leftoverVolumes = map[string]stuckVolume{
	"deleted":        {failed: true},
	"released":       {phase: corev1.VolumeReleased, failed: true, deletedAgo: time.Hour},
	"without-driver": {phase: corev1.VolumeBound, deletedAgo: longAgo},
}

// addStuckVolume attaches the volume, whose claim has the same name.
func (w *world) addStuckVolume(node, name string, v stuckVolume) {
	if v.phase != "" {
		w.setVolumePhase(name, v.phase)
	}
	va := &storagev1.VolumeAttachment{
		ObjectMeta: unmovedMeta("", name),
		Spec:       storagev1.VolumeAttachmentSpec{NodeName: node, Attacher: "old.example.com", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &name}},
	}
	failure := &va.Status.AttachError
	if v.deletedAgo != 0 {
		va.DeletionTimestamp, va.Finalizers = timeAgo(v.deletedAgo), []string{"external-attacher/old-example-com"}
		failure = &va.Status.DetachError
	}
	if v.failed {
		*failure = &storagev1.VolumeError{Message: "the array does not respond"}
	}
	w.create(attachmentsResource, va)
}

func (w *world) setVolumePhase(name string, phase corev1.PersistentVolumePhase) {
	pv := &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.PersistentVolumeStatus{Phase: phase},
		Spec: corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: name}},
	}
	if _, err := w.api.get(volumesResource, "", name); err == nil {
		w.update(volumesResource, pv)
		return
	}
	w.create(volumesResource, pv)
}

var containerRuns = []corev1.ContainerStatus{{Name: "main", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}

// addUnstoppedReplica creates a ReplicaSet's pod that no kubelet stops, and whose deletion is that much overdue.
func (w *world) addUnstoppedReplica(node string, overdue time.Duration, volumes ...corev1.Volume) {
	pod := &corev1.Pod{
		ObjectMeta: unmovedMeta("default", "unstopped-"+node),
		Spec:       corev1.PodSpec{NodeName: node, Volumes: volumes},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podReadiness(false), ContainerStatuses: containerRuns},
	}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: "unstopped", Controller: new(true)}}
	pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = timeAgo(overdue), new(int64(30))
	w.create(podsResource, pod)
}

// rolloutReplica is the only replica of one of a Deployment's templates.
type rolloutReplica struct {
	deployment, hash string
	works            bool
	// pod is the name of its newest pod, and created counts its pods.
	pod     string
	created int
}

// addStuckRollout puts a Deployment's working pod on the node, and one that cannot pull its image. It returns the working replica.
func (p *product) addStuckRollout(node string) *rolloutReplica {
	replicas := []*rolloutReplica{{deployment: "neglected-on-" + node, hash: "7d9c5b6f4", works: true}, {deployment: "neglected-on-" + node, hash: "5c8d7b9f6"}}
	for _, r := range replicas {
		p.startReplica(r, node)
		p.observers = append(p.observers, func() { p.stepReplica(r) })
	}
	return replicas[0]
}

// stepReplica does the work of the ReplicaSet controller, the scheduler and the kubelet.
func (p *product) stepReplica(r *rolloutReplica) {
	inService := func(node string) bool {
		workload := p.workloadOf(node)
		return p.schedulable(node) && workload != nil && workload.DeletionTimestamp == nil
	}
	switch pod := p.podNamed("default", r.pod); {
	case p.apiState() != apiUp:
	case pod == nil, pod.DeletionTimestamp != nil:
		if i := slices.IndexFunc(p.nodes, inService); i >= 0 {
			p.startReplica(r, p.nodes[i])
		}
	case pod.Status.Phase == corev1.PodRunning && !slices.Contains(pod.Status.Conditions, podReadiness(true)[0]) && p.healthy(pod.Spec.NodeName):
		p.changePod(r.pod, func(pod *corev1.Pod) { pod.Status.Conditions = workingConditions() })
	}
}

func workingConditions() []corev1.PodCondition {
	return append(podReadiness(true), corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionTrue})
}

func (w *world) startReplica(r *rolloutReplica, node string) {
	const letters = "bcdfghjklmnpqrstvwxz"
	set := r.deployment + "-" + r.hash
	r.pod = set + "-bbb" + string(letters[r.created/len(letters)]) + string(letters[r.created%len(letters)])
	r.created++
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "default", Name: r.pod, Labels: map[string]string{"pod-template-hash": r.hash},
			OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", Name: set, Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: node},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: workingConditions(), ContainerStatuses: containerRuns},
	}
	if !r.works {
		waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: "no such tag"}}
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{Name: "main", State: waiting}}}
	}
	w.create(podsResource, pod)
}

// runCollector runs a DaemonSet's pod with an ephemeral claim on the node whenever wanted returns true. The taint evicts the pod.
func (p *product) runCollector(node string, wanted func() bool) {
	name := collectorOf(node)
	p.observers = append(p.observers, func() {
		n := p.node(node)
		evicted := n == nil || p.outOfService(node) && !taintDeferred(n) && !p.taintKeepsPods(node)
		switch runs := p.hasPod(name); {
		case p.apiState() != apiUp:
		case runs && (evicted || p.healthy(node) && !wanted()):
			p.remove(podsResource, "default", name)
			p.remove(attachmentsResource, "", name+"-logs")
		case !runs && !evicted && p.healthy(node) && wanted():
			pod := &corev1.Pod{
				ObjectMeta: unmovedMeta("default", name),
				Spec: corev1.PodSpec{
					NodeName: node, Tolerations: ofADaemonSet,
					Volumes: []corev1.Volume{{Name: "logs", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}},
				},
				Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: containerRuns},
			}
			pod.OwnerReferences = []metav1.OwnerReference{{Kind: "DaemonSet", Name: "collector", Controller: new(true)}}
			p.create(podsResource, pod)
			p.addStuckVolume(node, name+"-logs", stuckVolume{phase: corev1.VolumeBound})
		}
	})
}

func collectorOf(node string) string { return "collector-" + node }

// addLeftovers gives each node every kind of leftover. A DaemonSet's volume is one only after a drain, so it exists only on a
// cordoned node.
func (p *product) addLeftovers() {
	for _, node := range p.nodes {
		for _, kind := range slices.Sorted(maps.Keys(leftoverVolumes)) {
			p.addStuckVolume(node, kind+"-on-"+node, leftoverVolumes[kind])
		}
		p.addUnstoppedReplica(node, longAgo)
		p.addStuckRollout(node)
		p.runCollector(node, func() bool { return p.node(node).Spec.Unschedulable })
	}
	if p.has(forgottenNode) {
		p.addUnstoppedReplica(forgottenName, longAgo)
	}
}
