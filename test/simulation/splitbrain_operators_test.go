package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// operatorPod is a pod that an operator manages, with its fate on a NotReady node.
type operatorPod struct {
	name, ownerKind string
	// claims adds a PersistentVolumeClaim to the pod. attached adds a VolumeAttachment, which a local volume lacks.
	claims, attached bool
	// deletedAfter is when the pod begins to terminate, and forcedAfter, if set, is when the operator force-deletes it. Both count
	// from NotReady.
	deletedAfter, forcedAfter time.Duration
}

// longhornShareManager is the NFS server of a ReadWriteMany volume. Longhorn moves it whatever its settings (cleanupShareManagerPod).
var longhornShareManager = operatorPod{name: "share-manager", ownerKind: "ShareManager", deletedAfter: 10 * time.Second, forcedAfter: 10 * time.Second}

func (o operatorPod) systemPod() systemPod {
	return systemPod{name: o.name, ownerKind: o.ownerKind, tolerations: forFiveMinutes}
}

// startOperatorPod creates the pod with a writable host path, and returns it.
func (w *world) startOperatorPod(o operatorPod, node string) *corev1.Pod {
	pod := o.systemPod().on(node)
	pod.Spec.Containers = []corev1.Container{{Name: "main", VolumeMounts: []corev1.VolumeMount{{Name: "host"}}}}
	named := metav1.ObjectMeta{Name: o.name}
	if o.claims {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: o.name}
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}})
		w.create(volumesResource, &corev1.PersistentVolume{ObjectMeta: named, Spec: corev1.PersistentVolumeSpec{
			ClaimRef: &corev1.ObjectReference{Namespace: pod.Namespace, Name: o.name},
		}})
	}
	if o.attached {
		w.create(attachmentsResource, &storagev1.VolumeAttachment{ObjectMeta: named, Spec: storagev1.VolumeAttachmentSpec{
			NodeName: node, Attacher: "csi.example.com", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &o.name},
		}})
	}
	w.create(podsResource, pod)
	return pod
}

// operate starts the pod, unless it exists, and does the work of Kubernetes and the operator until the pod is gone.
func (p *product) operate(o operatorPod, node string) {
	if p.systemPodOn(o.systemPod(), node) != nil {
		return
	}
	p.startOperatorPod(o, node)
	p.repeat(time.Second, func() bool {
		pod, notReadyFor := p.systemPodOn(o.systemPod(), node), time.Since(p.servers[node].readyAt)
		switch {
		case pod == nil, p.apiState() != apiUp:
		case o.forcedAfter > 0 && notReadyFor >= o.forcedAfter:
			p.remove(podsResource, pod.Namespace, pod.Name)
		case pod.DeletionTimestamp == nil && (notReadyFor >= o.deletedAfter || p.outOfService(node)):
			beginGracePeriod(pod, 30*time.Second)
			p.update(podsResource, pod)
		case pod.DeletionTimestamp != nil && p.schedulable(node):
			p.stopSystemPod(pod)
		}
		return pod != nil
	})
}

// The pods follow longhorn/longhorn-manager 5ddaa369, rook/rook d0c3b9ce, openebs/mayastor-extensions 5c0033a,
// cloudnative-pg/cloudnative-pg a95a534d and strimzi/strimzi-kafka-operator 8541da1e. Only the first two force-delete pods by default.
func TestOperatorsDuringAnUndrainedReboot(t *testing.T) {
	t.Parallel()
	const (
		// early is the toleration of Rook's and Mayastor's movable pods, and usual that of other pods.
		early, usual = 5 * time.Second, 5 * time.Minute
		// rookCheck is the interval at which Rook force-deletes its terminating pods (forceDeleteStuckRookPodsOnNotReadyNodes).
		rookCheck = time.Minute
		// Only a slow boot outlasts the usual toleration.
		quick, slow = 3 * time.Minute, 8 * time.Minute
	)
	localOSD := operatorPod{name: "rook-ceph-osd", ownerKind: "ReplicaSet", claims: true, deletedAfter: usual, forcedAfter: usual + rookCheck}
	for name, c := range map[string]struct {
		pod        operatorPod
		boot       time.Duration
		splitBrain bool
	}{
		"Longhorn's share manager":   {longhornShareManager, quick, false},
		"another owner's pod":        {operatorPod{name: "share-manager-app", ownerKind: "StatefulSet", deletedAfter: early, forcedAfter: early}, quick, true},
		"Rook's manager":             {operatorPod{name: "rook-ceph-mgr", ownerKind: "ReplicaSet", deletedAfter: early, forcedAfter: rookCheck}, quick, false},
		"Rook's OSD on a host disk":  {operatorPod{name: "rook-ceph-osd", ownerKind: "ReplicaSet", deletedAfter: usual, forcedAfter: usual + rookCheck}, slow, false},
		"Rook's monitor on a claim":  {operatorPod{name: "rook-ceph-mon", ownerKind: "ReplicaSet", claims: true, deletedAfter: early, forcedAfter: rookCheck}, quick, true},
		"Rook's portable OSD":        {operatorPod{name: "rook-ceph-osd", ownerKind: "ReplicaSet", claims: true, attached: true, deletedAfter: early, forcedAfter: rookCheck}, quick, true},
		"Rook's local OSD, briefly":  {localOSD, quick, false},
		"Rook's local OSD, for long": {localOSD, slow, true},
		"Mayastor's core agent":      {operatorPod{name: "agent-core", ownerKind: "ReplicaSet", deletedAfter: early}, quick, false},
		"CloudNativePG's instance":   {operatorPod{name: "postgres", ownerKind: "Cluster", claims: true, attached: true, deletedAfter: usual}, slow, false},
		// KafkaRoller deletes an unresponsive broker's pod with its grace period.
		"Strimzi's broker": {operatorPod{name: "kafka", ownerKind: "StrimziPodSet", claims: true, attached: true, deletedAfter: usual}, slow, false},
	} {
		// Only Redfish reports the restart.
		for _, on := range []platform{onRedfish, onIPMI} {
			t.Run(fmt.Sprint(name, "/", on), func(t *testing.T) {
				t.Parallel()
				withProduct(t, site{platform: on}, func(p *product) {
					p.operate(longhornShareManager, "node-1") // It must not hide the removal of another pod.
					p.operate(c.pod, "node-1")
					p.run(time.Second)
					p.servers["node-1"].bootsUntil = time.Now().Add(c.boot)
					p.resetMachine()
					p.run(c.boot + 2*time.Minute)
					var pages []string
					for _, a := range p.alertmanager.all() {
						if a.pages() {
							pages = append(pages, a.Labels["reason"])
						}
					}
					if slices.Contains(pages, "PossibleSplitBrain") != c.splitBrain {
						t.Errorf("got the pages %q, want PossibleSplitBrain: %t", pages, c.splitBrain)
					}
				})
			})
		}
	}
}

// Longhorn also moves a share manager off a NotReady node that sends heartbeats.
func TestShareManagerLeavesABrokenNodeWithoutASplitBrain(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		pod := w.startOperatorPod(longhornShareManager, "node-1")
		w.startSettled()
		w.kubelets["node-1"].notReady = true
		w.await(time.Minute, "NotReady", func() bool { return !kube.IsReady(w.node("node-1")) })
		w.run(longhornShareManager.forcedAfter)
		w.remove(podsResource, pod.Namespace, pod.Name)
		w.run(4 * time.Minute)
		w.expectNoCriticalAlert()
	})
}

// An earlier version recorded share managers in its cases, as it does any other pod.
func TestRecordedShareManagerIsNoSplitBrain(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		pod := w.startOperatorPod(operatorPod{name: longhornShareManager.name, ownerKind: "StatefulSet"}, "node-1")
		leader := w.startSettled()
		w.hang("node-1")
		w.run(time.Minute)
		leader.kill()
		w.remove(podsResource, pod.Namespace, pod.Name)
		w.startOperatorPod(longhornShareManager, "node-1")
		w.start()
		w.run(time.Minute)
		w.remove(podsResource, pod.Namespace, pod.Name)
		w.run(time.Minute)
		w.expectNoCriticalAlert()
	})
}

// The exemption from S18 does not extend to S19.
func TestShareManagerBlocksAStorageFence(t *testing.T) {
	t.Parallel()
	inWorld(t, func(w *world) {
		c := withCeph(w, 3)
		w.startOperatorPod(longhornShareManager, "node-1")
		c.startAndAwaitAddresses()
		c.cutOff("node-1")
		w.run(3 * time.Minute)
		for _, want := range []string{"has not opted in", "can write to inline volume host"} {
			if got := w.holdMessage("node-1"); c.blocked("node-1") || !strings.Contains(got, want) {
				t.Errorf("got blocklisted %t and the hold %q, want no fence because the pod %s", c.blocked("node-1"), got, want)
			}
		}
	})
}
