package simulation

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/lab"
)

// addRunningPod creates a running pod on node-1. Like the API server, it adds the default tolerations of 5 minutes.
func (p *product) addRunningPod(name, ownerKind string, tolerations ...corev1.Toleration) {
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		if !slices.ContainsFunc(tolerations, func(t corev1.Toleration) bool { return t.Key == "" && t.Effect != corev1.TaintEffectNoSchedule }) {
			tolerations = append(tolerations, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300))})
		}
	}
	running := corev1.ContainerStatus{Name: "main", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default", OwnerReferences: []metav1.OwnerReference{{Kind: ownerKind, Name: name, Controller: new(true)}}},
		Spec:       corev1.PodSpec{NodeName: "node-1", Tolerations: tolerations},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{running}},
	}
	if ownerKind == "Node" {
		pod.Annotations, pod.OwnerReferences[0].Name = map[string]string{corev1.MirrorPodAnnotationKey: "a hash"}, "node-1"
	}
	p.create(podsResource, pod)
}

// expectQuietDrainedReboot drains node-1, reboots it for 7 minutes, and requires that nodefence leaves it alone.
func (p *product) expectQuietDrainedReboot(detaches bool, permitted string) {
	p.t.Helper()
	p.drainVictim(detaches)
	p.resetMachine()
	began := time.Now()
	p.victim().bootsUntil = began.Add(time.Hour)
	if p.until(7*time.Minute, func() bool { return p.victim().Power() == lab.Off }) {
		p.t.Errorf("got a power-off %s into the drained machine's reboot, want none", time.Since(began).Round(time.Second))
	}
	for _, a := range p.alertmanager.all() {
		if a.pages() && a.String() != permitted {
			p.t.Errorf("got the page %s after %s, want none", a, a.firedAt.Sub(began).Round(time.Second))
		}
	}
}

// A drain leaves more than DaemonSet pods on a node. None of these pods is a workload that waits for a failover.
func TestPodsThatADrainLeavesDoNotSpoilIt(t *testing.T) {
	t.Parallel()
	for name, add := range map[string]func(*product){
		// The system-upgrade-controller's Job drains its own node, and then reboots it.
		"the upgrade's own Job": func(p *product) {
			p.addRunningPod("upgrade", "Job", corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule})
		},
		// A network plugin's operator is evicted, and is scheduled onto the cordoned node again.
		"a replica that tolerates everything": func(p *product) {
			p.addRunningPod("operator", "ReplicaSet", corev1.Toleration{Operator: corev1.TolerationOpExists})
		},
		// The kubelet adds its toleration only to static pods from files, and not to those from staticPodURL.
		"a static pod from a URL": func(p *product) { p.addRunningPod("kube-scheduler-node-1", "Node") },
	} {
		for mode, s := range map[string]site{"Confirm": {platform: onIPMI}, "Fence": initInFenceMode(onIPMI)} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				withProduct(t, s, func(p *product) {
					add(p)
					p.expectQuietDrainedReboot(detached, "")
				})
			})
		}
	}
}

// A pod without a volume is deleted without a grace period. Its kubelet is healthy for 3 more minutes, and then stops the
// database for a drain.
func TestEarlierDeletionDoesNotSpoilADrain(t *testing.T) {
	t.Parallel()
	for mode, s := range map[string]site{"Confirm": {platform: onIPMI}, "Fence": initInFenceMode(onIPMI)} {
		t.Run(mode, func(t *testing.T) {
			withProduct(t, s, func(p *product) {
				p.addRunningPod("build", "Job")
				p.run(5 * time.Second)
				p.remove(podsResource, "default", "build")
				p.run(3 * time.Minute)
				p.expectQuietDrainedReboot(attached, "")
			})
		})
	}
}

// A pod with a volume is a workload, whatever it tolerates.
func TestTolerantDatabaseOnACordonedNodeStillPages(t *testing.T) {
	t.Parallel()
	for name, toleration := range map[string]corev1.Toleration{
		"the cordon": {Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule},
		"everything": {Operator: corev1.TolerationOpExists},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{platform: onIPMI}, func(p *product) {
				p.changePod("db-node-1", func(pod *corev1.Pod) {
					pod.Spec.Tolerations = []corev1.Toleration{toleration}
					pod.OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: "db", Controller: new(true)}}
				})
				p.cordon("node-1", true)
				p.run(time.Minute)
				p.hangKernel()
				p.await(4*time.Minute, "a page", p.pagerRings)
			})
		})
	}
}

// Like the tutorial's canary, the pod has no volume and tolerates the cordon. Its StatefulSet cannot replace it
// without the taint.
func TestStatefulSetOnACordonedNodeStillFailsOver(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI}, func(p *product) {
		p.drainVictim(detached)
		p.run(time.Minute)
		p.addRunningPod("canary-0", "StatefulSet", corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists})
		p.run(time.Minute)
		p.timeFailover("node-1", 90*time.Second)
	})
}

// The kubelet makes a static pod tolerate every NoExecute taint only if it reads the pod from a file (applyDefaults in
// pkg/kubelet/config/common.go). Talos serves its control plane's pods through staticPodURL, and gives them no tolerations. Their
// mirror pods get only the two that the API server adds to every pod.
var staticPodFromURL = []corev1.Toleration{
	{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300))},
	{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300))},
}

const schedulerMirror = "kube-scheduler-node-1"

func createSchedulerMirror(w *world, tolerations []corev1.Toleration) {
	w.create(podsResource, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: schedulerMirror, Namespace: metav1.NamespaceSystem, Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "a hash"},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: "node-1", Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: "node-1", Tolerations: tolerations},
		Status: corev1.PodStatus{Phase: corev1.PodRunning},
	})
}

// The taint evicts the mirror pod. Once the kubelet is back, it replaces a mirror pod as soon as someone deletes it
// (tryReconcileMirrorPods in pkg/kubelet/kubelet.go), so that the pod never leaves.
func TestMirrorPodDoesNotKeepTheTaint(t *testing.T) {
	t.Parallel()
	withShippedSettings(t, "Confirm", func(w *world) {
		w.discardCalls = true
		createSchedulerMirror(w, staticPodFromURL)
		w.startSettled()
		w.crash("node-1")
		w.await(3*time.Minute, "tainted", func() bool { return w.tainted("node-1") })
		w.remove(podsResource, metav1.NamespaceSystem, schedulerMirror)
		w.run(time.Minute)

		w.boot("node-1")
		back := time.Now()
		createSchedulerMirror(w, staticPodFromURL)
		w.await(10*time.Minute, "untainted", func() bool { return !w.tainted("node-1") })
		w.run(10 * time.Second)
		if took, warned := time.Since(back), w.operatorsWarned("node-1", fencing.Warning); took > 90*time.Second || warned {
			w.t.Errorf("the taint stayed for %s after the node's return (with a warning: %t), want at most 90 s and no warning\n%s", took, warned, w.describe())
		}
	})
}

// Without the cordon, the upgrade's Job looks like a workload again. The machine is still the drained one that is booting.
func TestDrainedMachineKeepsItsWaitIfItIsUncordonedEarly(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onIPMI, mode: guideMode}, func(p *product) {
		p.addRunningPod("upgrade", "Job", corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists})
		p.drainVictim(detached)
		p.disarmWatchdog("node-1")
		p.resetMachine()
		p.victim().bootsUntil = time.Now().Add(time.Hour)
		p.run(70 * time.Second)
		p.cordon("node-1", false)
		expectVictimStaysOn(p, 3*time.Minute)
	})
}
