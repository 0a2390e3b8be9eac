package simulation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/controller/kube"
)

// A node with few pods is emptied after a fixed time. For a node that fillNode has filled, this file instead follows
// pkg/controller/tainteviction, podgc and nodelifecycle of k8s.io/kubernetes v1.37.2, request by request.

const (
	// These are the defaults of kube-controller-manager. Each of its controllers has its own limit.
	controllerQPS, controllerBurst = 20, 30
	podGCPeriod, nodeMonitorPeriod = 20, 5 // in seconds
	evictionAttempts               = 5

	appsNamespace = "crowd"
	// spareNode runs the replacements. It has no Node, so no fault can reach them.
	spareNode = "spare"
)

// requestQueue is a rate-limited client. Each pod's next request waits behind those of all other pods.
type requestQueue struct {
	spent   int
	waiting []func()
}

func (q *requestQueue) add(request func()) { q.waiting = append(q.waiting, request) }

// step sends the requests of one second.
func (q *requestQueue) step() {
	for q.spent = max(0, q.spent-controllerQPS); q.spent < controllerBurst && len(q.waiting) > 0; q.spent++ {
		request := q.waiting[0]
		q.waiting = q.waiting[1:]
		request()
	}
}

type fullNodeState struct {
	// evictedUnder has each full node's NoExecute taints as the eviction controller last saw them.
	evictedUnder          map[string]string
	evictions, collection requestQueue
	// toReplace has the pods whose owners replace them.
	toReplace []*corev1.Pod
	// deletedReplacements names the pods that were deleted on spareNode.
	deletedReplacements []string
}

// fillNode adds 97 pods, of which the six called sql-N and the one called wiki are stateful.
func (w *world) fillNode(node string) {
	if w.evictedUnder == nil {
		w.evictedUnder = map[string]string{}
	}
	w.evictedUnder[node] = ""
	for i := range 68 {
		w.addApp(node, fmt.Sprintf("web%d", i/4), fmt.Sprintf("bcd%c2", "fghj"[i%4]), "ReplicaSet")
	}
	for i := range 20 {
		w.addApp(node, "backup", fmt.Sprint(i), "Job", func(p *corev1.Pod) { p.Status = corev1.PodStatus{Phase: corev1.PodSucceeded} })
	}
	for _, name := range []string{"logs", "metrics"} {
		w.addApp(node, name, "bcdfg", "DaemonSet", func(p *corev1.Pod) { p.Spec.Tolerations = ofADaemonSet })
	}
	for i := range 6 {
		w.addApp(node, "sql", fmt.Sprint(i), "StatefulSet", mountClaim)
	}
	w.addApp(node, "wiki", "bcdfg", "ReplicaSet", mountClaim)
	w.create(volumesResource, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: "wiki"},
		Spec:       corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: appsNamespace, Name: "data-wiki-bcdfg"}},
	})
	w.create(attachmentsResource, &storagev1.VolumeAttachment{
		ObjectMeta: metav1.ObjectMeta{Name: "wiki"},
		Spec:       storagev1.VolumeAttachmentSpec{NodeName: node, Attacher: "csi.example.com", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: new("wiki")}},
	})
}

// addApp adds the running pod OWNER-SUFFIX to a full node.
func (w *world) addApp(node, owner, suffix, kind string, changes ...func(*corev1.Pod)) {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: owner + "-" + suffix, Namespace: appsNamespace, OwnerReferences: []metav1.OwnerReference{{Kind: kind, Name: owner, Controller: new(true)}}},
		Spec:       corev1.PodSpec{NodeName: node, Tolerations: forFiveMinutes},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podReadiness(true)},
	}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: owner, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	for _, change := range changes {
		change(pod)
	}
	if kind != "DaemonSet" && pod.Status.Phase == corev1.PodRunning {
		w.toReplace = append(w.toReplace, pod.DeepCopy())
	}
	w.create(podsResource, pod)
}

func mountClaim(p *corev1.Pod) {
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + p.Name}
	p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
}

// podNamed returns a copy of the pod that has the name now, or nil.
func (w *world) podNamed(namespace, name string) *corev1.Pod {
	o, _ := w.api.get(podsResource, namespace, name) // The only error is "not found".
	pod, _ := o.(*corev1.Pod)
	return pod.DeepCopy()
}

// statefulPodsOn counts the node's pods that have a claim.
func (w *world) statefulPodsOn(node string) int {
	return len(slices.DeleteFunc(w.pods(node), func(p *corev1.Pod) bool { return !hasClaim(p) }))
}

func hasClaim(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
}

// stepFullNodes simulates one second of the controllers that delete and replace pods.
func (w *world) stepFullNodes() {
	if len(w.evictedUnder) == 0 || w.product != nil && w.product.apiState() != apiUp {
		return
	}
	w.replaceApps()
	collects := time.Now().Unix()%podGCPeriod == 0 && len(w.collection.waiting) == 0
	for _, node := range w.nodes {
		if _, full := w.evictedUnder[node]; !full || w.node(node) == nil {
			continue
		}
		w.taintIfUnreachable(node)
		n := w.node(node)
		w.queueEvictions(n)
		outOfService := hasTaint(n, kube.OutOfServiceTaint)
		for _, pod := range w.pods(node) {
			switch {
			case pod.DeletionTimestamp == nil:
			case w.kubelets[node].running && pod.Namespace == appsNamespace:
				w.stopSystemPod(pod.DeepCopy())
			case collects && outOfService && ready(n) != corev1.ConditionTrue:
				w.collect(pod)
			}
		}
		if outOfService && w.statefulPodsOn(node) == 0 {
			w.deleteAttachments(node)
		}
	}
	w.evictions.step()
	w.collection.step()
}

// replaceApps gives a ReplicaSet's terminating pod a replacement with a new name. Other owners wait until the name is free, and a
// pod with a claim waits for its volume.
func (w *world) replaceApps() {
	w.toReplace = slices.DeleteFunc(w.toReplace, func(template *corev1.Pod) bool {
		owner := template.OwnerReferences[0]
		renames := owner.Kind == "ReplicaSet" && (owner.APIVersion == "" || owner.APIVersion == "apps/v1")
		old, err := w.api.get(podsResource, appsNamespace, template.Name)
		if err == nil && (!renames || hasClaim(template) || old.GetDeletionTimestamp() == nil) {
			return false
		}
		pod := template.DeepCopy()
		pod.Spec.NodeName = spareNode
		pod.Finalizers = nil
		if renames {
			pod.Name = pod.Name[:len(pod.Name)-1] + "z"
		}
		w.create(podsResource, pod)
		return renames
	})
}

func (w *world) taintIfUnreachable(node string) {
	unreachable := ready(w.node(node)) == corev1.ConditionUnknown
	if time.Now().Unix()%nodeMonitorPeriod != 0 || unreachable == hasTaint(w.node(node), corev1.TaintNodeUnreachable) {
		return
	}
	w.changeNode(node, func(n *corev1.Node) {
		n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnreachable })
		if unreachable {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute, TimeAdded: new(metav1.Now().Rfc3339Copy())})
		}
	})
}

// queueEvictions evicts the pods when their 5 minutes end, and whenever the NoExecute taints of an out-of-service node change. That
// includes pods that are terminating or queued already.
func (w *world) queueEvictions(n *corev1.Node) {
	changed := w.evictedUnder[n.Name] != noExecuteTaints(n)
	w.evictedUnder[n.Name] = noExecuteTaints(n)
	evicts := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		if t.Key == corev1.TaintNodeUnreachable {
			return time.Now().Unix() == t.TimeAdded.Add(5*time.Minute).Unix()
		}
		return changed && t.Key == kube.OutOfServiceTaint && t.Effect == corev1.TaintEffectNoExecute
	})
	if !evicts {
		return
	}
	for _, pod := range w.pods(n.Name) {
		if w.mustLeave(pod) {
			w.evictByName(pod.Namespace, pod.Name, evictionAttempts)
		}
	}
}

var taintEvictedCondition = corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager"}

// evictByName gets, patches and deletes whichever pod has the name, and starts again after any error.
func (w *world) evictByName(namespace, name string, attempts int) {
	if attempts == 0 {
		return
	}
	request := func(do func(*corev1.Pod) (ok bool)) {
		w.evictions.add(func() {
			if pod := w.podNamed(namespace, name); pod == nil || !do(pod) {
				w.evictByName(namespace, name, attempts-1)
			}
		})
	}
	remove := func(pod *corev1.Pod) bool { return w.deleteApp(pod, 30*time.Second) }
	request(func(read *corev1.Pod) bool {
		if slices.Contains(read.Status.Conditions, taintEvictedCondition) {
			request(remove)
			return true
		}
		request(func(pod *corev1.Pod) bool {
			pod.UID = read.UID
			pod.Status.Conditions = append(pod.Status.Conditions, taintEvictedCondition)
			_, err := w.api.update(podsResource, pod)
			if err == nil {
				request(remove)
			}
			return err == nil
		})
		return true
	})
}

// collect marks the pod as Failed by its UID in one request, and force-deletes it by name in the next.
func (w *world) collect(listed *corev1.Pod) {
	w.collection.add(func() {
		marked := w.podNamed(listed.Namespace, listed.Name)
		if marked == nil {
			return
		}
		marked.UID, marked.ResourceVersion = listed.UID, ""
		if marked.Status.Phase != corev1.PodSucceeded {
			marked.Status.Phase = corev1.PodFailed
		}
		if _, err := w.api.update(podsResource, marked); err != nil {
			return
		}
		w.collection.add(func() {
			if pod := w.podNamed(listed.Namespace, listed.Name); pod != nil {
				w.deleteApp(pod, 0)
			}
		})
	})
}

// deleteApp reports whether the API server accepts the deletion. nodefence may be changing the pod concurrently.
func (w *world) deleteApp(pod *corev1.Pod, grace time.Duration) bool {
	if w.podWebhookDown.Load() {
		return false
	}
	replacement := pod.Spec.NodeName == spareNode
	if replacement {
		w.deletedReplacements = append(w.deletedReplacements, pod.Name)
	}
	var err error
	switch {
	case grace == 0, replacement, pod.Status.Phase == corev1.PodSucceeded:
		err = w.api.remove(podsResource, pod.Namespace, pod.Name)
	case pod.DeletionTimestamp == nil:
		beginGracePeriod(pod, grace)
		pod.ResourceVersion = ""
		_, err = w.api.update(podsResource, pod)
	}
	return err == nil
}
