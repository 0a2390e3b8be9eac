package simulation

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/test/lab"
)

// distribution names a set of system pods. Their owners, tolerations and kinds of volume follow the projects' manifests.
type distribution string

const (
	kubeadmCalico distribution = "kubeadm-calico"
	talosCilium   distribution = "talos-cilium"
	k3sLonghorn   distribution = "k3s-longhorn"
)

var distributions = []distribution{kubeadmCalico, talosCilium, k3sLonghorn}

// placement selects the nodes on which a system pod runs.
type placement int

const (
	onEveryNode placement = iota
	onControlPlane
	// besideWorkload is a pod that a drain evicts, and that returns with the uncordon.
	besideWorkload
	// duringCordon is a pod that starts on a cordoned node. It either does the work, or is scheduled there again after its eviction.
	duringCordon
)

type systemPod struct {
	name, ownerKind string
	placement       placement
	tolerations     []corev1.Toleration
}

var (
	everyTaint     = corev1.Toleration{Operator: corev1.TolerationOpExists}
	everyNoExecute = corev1.Toleration{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute}
	everyCordon    = corev1.Toleration{Key: corev1.TaintNodeUnschedulable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}
	// The API server adds the first two to other pods, and the DaemonSet controller the second two to its own.
	forFiveMinutes = nodeFailures(new(int64(300)))
	ofADaemonSet   = append(nodeFailures(nil), everyCordon)
)

func nodeFailures(seconds *int64) (all []corev1.Toleration) {
	for _, key := range []string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable} {
		all = append(all, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: seconds})
	}
	return all
}

var systemPods = map[distribution][]systemPod{
	kubeadmCalico: {
		// The kubelet adds this toleration to static pods from files (applyDefaults in pkg/kubelet/config/common.go).
		{"etcd", "Node", onControlPlane, []corev1.Toleration{everyNoExecute}},
		{"kube-apiserver", "Node", onControlPlane, []corev1.Toleration{everyNoExecute}},
		{"calico-node", "DaemonSet", onEveryNode, []corev1.Toleration{everyNoExecute, {Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}},
		// projectcalico/calico, charts/tigera-operator/values.yaml
		{"tigera-operator", "ReplicaSet", duringCordon, []corev1.Toleration{everyNoExecute, {Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}},
	},
	talosCilium: {
		// Talos serves these through staticPodURL, and runs etcd as a service.
		{"kube-apiserver", "Node", onControlPlane, forFiveMinutes},
		{"kube-scheduler", "Node", onControlPlane, forFiveMinutes},
		{"cilium", "DaemonSet", onEveryNode, []corev1.Toleration{everyTaint}},
		// cilium/cilium, the Helm value operator.tolerations
		{"cilium-operator", "ReplicaSet", duringCordon, []corev1.Toleration{everyTaint}},
	},
	k3sLonghorn: {
		{"longhorn-manager", "DaemonSet", onEveryNode, ofADaemonSet},
		// longhorn/longhorn-manager, createGenericManagerPodSpec
		{"instance-manager", "InstanceManager", besideWorkload, forFiveMinutes},
		// rancher/system-upgrade-controller, pkg/upgrade/job/job.go
		{"apply-upgrade", "Job", duringCordon, append([]corev1.Toleration{everyCordon}, forFiveMinutes...)},
	},
}

// podState is what decides the fate of a node's system pods.
type podState struct {
	// working is set while the kubelet can start and stop pods.
	working, ready, tainted, cordoned, hasWorkload bool
	// expired is set once the node has been NotReady for 5 minutes.
	expired bool
}

func (s systemPod) toleratesAll() bool {
	return slices.ContainsFunc(s.tolerations, func(t corev1.Toleration) bool { return t.Key == "" })
}

func (s systemPod) evictedIn(state podState) bool {
	return !s.toleratesAll() && (state.tainted || state.expired && s.ownerKind != "DaemonSet")
}

// belongsOn reports whether a working kubelet should be running the pod.
func (p *product) belongsOn(s systemPod, node string, state podState) bool {
	switch s.placement {
	case onControlPlane:
		return slices.Contains(p.controlPlane(), node) // The kubelet recreates an evicted mirror pod.
	case besideWorkload:
		return state.hasWorkload && !s.evictedIn(state)
	case duringCordon:
		return state.cordoned && !s.evictedIn(state) && (s.toleratesAll() || !hasTaint(p.node(node), "ToBeDeletedByClusterAutoscaler"))
	}
	return !s.evictedIn(state)
}

// stepSystemPods does the work of the kubelet, the pods' owners and the eviction controller.
func (p *product) stepSystemPods(node string) {
	n, s, k := p.node(node), p.servers[node], p.kubelets[node]
	if p.distribution == "" || n == nil || p.apiState() != apiUp {
		return
	}
	state := podState{
		ready: ready(n) == corev1.ConditionTrue, tainted: p.outOfService(node), cordoned: n.Spec.Unschedulable, hasWorkload: p.workloadOf(node) != nil,
		expired: time.Since(s.readyAt) > 5*time.Minute && !p.nodeControllerDown,
	}
	shuttingDown := k.running && k.notReady && !state.hasWorkload && s.Power() == lab.PoweringOff
	state.working = k.syncsPods() || shuttingDown
	if state == s.podsFollow {
		return
	}
	s.podsFollow = state
	for _, want := range systemPods[p.distribution] {
		pod, belongs := p.systemPodOn(want, node), p.belongsOn(want, node, state)
		if pod != nil && state.working && (!belongs || pod.DeletionTimestamp != nil) {
			p.stopSystemPod(pod)
			pod = nil
		}
		switch {
		case pod == nil && state.working && belongs:
			p.create(podsResource, want.on(node))
		case pod != nil:
			pod.Status.Conditions = podReadiness(state.ready)
			if pod.DeletionTimestamp == nil && !state.working && want.evictedIn(state) {
				pod.DeletionTimestamp = new(metav1.Now())
			}
			p.update(podsResource, pod)
		}
	}
}

// systemPodOn returns a copy of the stored pod, or nil.
func (p *product) systemPodOn(s systemPod, node string) *corev1.Pod {
	o, _ := p.api.get(podsResource, metav1.NamespaceSystem, s.nameOn(node)) // The only error is "not found".
	pod, _ := o.(*corev1.Pod)
	return pod.DeepCopy()
}

func (w *world) stopSystemPod(pod *corev1.Pod) {
	stopped := corev1.ContainerStatus{Name: "main", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}}
	pod.Status = corev1.PodStatus{Phase: corev1.PodSucceeded, ContainerStatuses: []corev1.ContainerStatus{stopped}}
	w.update(podsResource, pod)
	w.remove(podsResource, pod.Namespace, pod.Name)
}

func podReadiness(isReady bool) []corev1.PodCondition {
	if isReady {
		return []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	return []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}
}

// nameOn returns the pod's name. Longhorn names an instance manager after a checksum, so no other pod looks like its replica.
func (s systemPod) nameOn(node string) string {
	if s.ownerKind == "InstanceManager" {
		return fmt.Sprintf("%s-%.16x", s.name, sha256.Sum256([]byte(node)))
	}
	return s.name + "-" + node
}

// on returns a running pod that mounts a host path and, unless it is static, its token.
func (s systemPod) on(node string) *corev1.Pod {
	running := corev1.ContainerStatus{Name: "main", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
	hostPath := corev1.Volume{Name: "host", VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/var/lib/" + s.name}}}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: s.nameOn(node), Namespace: metav1.NamespaceSystem,
			OwnerReferences: []metav1.OwnerReference{{Kind: s.ownerKind, Name: s.name, Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: node, Tolerations: s.tolerations, Volumes: []corev1.Volume{hostPath}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podReadiness(true), ContainerStatuses: []corev1.ContainerStatus{running}},
	}
	if s.ownerKind == "Node" {
		pod.Annotations, pod.OwnerReferences[0].Name = map[string]string{corev1.MirrorPodAnnotationKey: "a hash"}, node
		return pod
	}
	token := corev1.VolumeProjection{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Path: "token"}}
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{
		Name: "kube-api-access", VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{token}}},
	})
	return pod
}

// runsPodOf reports whether the node has a system pod with an owner of the given kind.
func (p *product) runsPodOf(kind, node string) bool {
	return slices.ContainsFunc(systemPods[p.distribution], func(s systemPod) bool { return s.ownerKind == kind && p.systemPodOn(s, node) != nil })
}

func (p *product) outOfService(node string) bool {
	n := p.node(node)
	return n != nil && hasTaint(n, corev1.TaintNodeOutOfService)
}
