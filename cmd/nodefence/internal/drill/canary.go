package drill

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

const (
	// canaryStart bounds the wait for the canary's image and volume. After canarySlow, the drill says what it waits for.
	canaryStart = 5 * time.Minute
	canarySlow  = 15 * time.Second
	// canaryStop bounds the wait for a deleted canary on a node that is Ready.
	canaryStop = 30 * time.Second
	// canarySettles is how long Linux may keep the files of a new pod in memory (vm.dirty_expire_centisecs, and the next
	// writeback). If the fault truncates them, containerd cannot remove the pod after the reboot.
	canarySettles = 40 * time.Second
)

var (
	statefulSets = appsv1.SchemeGroupVersion.WithResource("statefulsets")
	deployments  = appsv1.SchemeGroupVersion.WithResource("deployments")
)

func ownLabels() map[string]string { return map[string]string{drillKey: "true"} }

// ownObjects selects the objects of all drills.
var ownObjects = metav1.ListOptions{LabelSelector: drillKey + "=true"}

// canary identifies the pod that runs on the node when the fault begins.
type canary struct {
	pod string
	uid types.UID
}

func (d *drill) statefulSets() dynamic.ResourceInterface {
	return d.dynamic.Resource(statefulSets).Namespace(d.namespace)
}

// startCanary runs a StatefulSet's pod on the node, and makes sure that its replacement can run on another.
func (d *drill) startCanary(ctx context.Context, s *situation) (canary, error) {
	// The name is unique, because the pod of an earlier drill stays until its node returns.
	set := d.statefulSet(objectName+"-"+strings.ToLower(rand.Text()[:5]), s)
	if err := d.create(ctx, set); err != nil {
		return canary{}, fmt.Errorf("create the canary: %w", err)
	}
	d.say("Starting the canary StatefulSet %s/%s on %s.", d.namespace, set.Name, d.node)
	var pod *corev1.Pod
	why := ""
	began := time.Now()
	err := poll(ctx, canaryStart, func(ctx context.Context) (done bool, err error) {
		pod, err = d.pod(ctx, set.Name+"-0")
		if err != nil || isRunning(pod) {
			return true, err
		}
		if now := d.whyNotRunning(ctx, pod); now != why && time.Since(began) >= canarySlow {
			why = now
			d.say("The canary has not started yet: %s", why)
		}
		return false, nil
	})
	if errors.Is(err, errTimeout) {
		return canary{}, fmt.Errorf("the canary did not start within %s: %s", canaryStart, why)
	}
	if err != nil {
		return canary{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	if err := d.checkDestination(ctx, set); err != nil {
		return canary{}, err
	}
	// With the strategy OnDelete, only the replacement gets the new template.
	const unpin = `[{"op": "remove", "path": "/spec/template/spec/affinity"}, {"op": "remove", "path": "/spec/template/spec/tolerations/0"}]`
	if _, err := d.statefulSets().Patch(ctx, set.Name, types.JSONPatchType, []byte(unpin), metav1.PatchOptions{}); err != nil {
		return canary{}, fmt.Errorf("allow the canary to move: %w", err)
	}
	return canary{pod: pod.Name, uid: pod.UID}, nil
}

// statefulSet returns a canary that can run only on the node. It meets the restricted Pod Security Standard.
func (d *drill) statefulSet(name string, s *situation) *appsv1.StatefulSet {
	labels := ownLabels()
	labels["app.kubernetes.io/instance"] = name
	onNode := corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{{Key: metav1.ObjectNameField, Operator: corev1.NodeSelectorOpIn, Values: []string{d.node}}}}
	size := func(cpu string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu), corev1.ResourceMemory: resource.MustParse("32Mi")}
	}
	// A ResourceQuota may require limits. They also throttle the container runtime while it starts the pod, which the drill times.
	resources := corev1.ResourceRequirements{Requests: size("10m"), Limits: size("1")}
	pod := corev1.PodSpec{
		Affinity:                      &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{onNode}}}},
		Tolerations:                   tolerations(s),
		AutomountServiceAccountToken:  ptr.To(false),
		TerminationGracePeriodSeconds: ptr.To[int64](1), // 0 would make every deletion a forced one
		SecurityContext:               &corev1.PodSecurityContext{RunAsNonRoot: ptr.To(true), SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}},
		Containers: []corev1.Container{{
			Name: "canary", Image: d.image, Resources: resources,
			SecurityContext: &corev1.SecurityContext{AllowPrivilegeEscalation: ptr.To(false), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}}},
		}},
	}
	if d.storageClass != "" {
		pod.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}}}
		pod.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}
	}
	return &appsv1.StatefulSet{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "StatefulSet"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels},
		Spec: appsv1.StatefulSetSpec{
			ServiceName: name, Selector: &metav1.LabelSelector{MatchLabels: labels},
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
			Template:       corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod},
		},
	}
}

// tolerations returns the canary's tolerations, starting with that of the drill's taint. They cover the taints that reserve the
// node, but none that Kubernetes sets for a fault.
func tolerations(s *situation) []corev1.Toleration {
	all := []corev1.Toleration{{Key: drillKey, Operator: corev1.TolerationOpExists}}
	for _, t := range s.node.Spec.Taints {
		if !strings.HasPrefix(t.Key, "node.kubernetes.io/") && !isDrillTaint(t) {
			all = append(all, corev1.Toleration{Key: t.Key, Value: t.Value, Effect: t.Effect})
		}
	}
	if s.policy.TaintEffect == fencing.NoSchedule { // That taint moves only pods that Kubernetes has evicted.
		for _, key := range []string{corev1.TaintNodeUnreachable, corev1.TaintNodeNotReady} {
			all = append(all, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: ptr.To[int64](0)})
		}
	}
	return all
}

func (d *drill) create(ctx context.Context, set *appsv1.StatefulSet) error {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	namespace, err := d.api.CoreV1().Namespaces().Get(ctx, d.namespace, metav1.GetOptions{})
	if err != nil {
		return err
	}
	// Any image must run as a user other than root. OpenShift assigns that user, and rejects every other.
	if !metav1.HasAnnotation(namespace.ObjectMeta, "openshift.io/sa.scc.uid-range") {
		set.Spec.Template.Spec.SecurityContext.RunAsUser = ptr.To[int64](65535)
	}
	set.Spec.Template.Spec.ImagePullSecrets, err = d.pullSecrets(ctx)
	if err != nil {
		return err
	}
	if d.storageClass != "" {
		claim := &corev1.PersistentVolumeClaim{ObjectMeta: set.ObjectMeta, Spec: corev1.PersistentVolumeClaimSpec{
			StorageClassName: &d.storageClass, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
		}}
		if _, err := d.api.CoreV1().PersistentVolumeClaims(d.namespace).Create(ctx, claim, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(set)
	if err != nil {
		return err
	}
	_, err = d.statefulSets().Create(ctx, &unstructured.Unstructured{Object: object}, metav1.CreateOptions{})
	return err
}

// pullSecrets returns those of the controller, unless it runs outside the cluster.
func (d *drill) pullSecrets(ctx context.Context) ([]corev1.LocalObjectReference, error) {
	object, err := d.dynamic.Resource(deployments).Namespace(d.namespace).Get(ctx, "nodefence", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the controller's imagePullSecrets: %w", err)
	}
	var controller appsv1.Deployment
	err = runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &controller)
	return controller.Spec.Template.Spec.ImagePullSecrets, err
}

// checkDestination returns an error if no other node could take the canary, which would waste the user's fault.
func (d *drill) checkDestination(ctx context.Context, set *appsv1.StatefulSet) error {
	reaches, err := d.volumeReach(ctx, set.Name)
	if err != nil {
		return fmt.Errorf("read the canary's volume: %w", err)
	}
	others, err := d.destinations(ctx, set.Spec.Template.Spec.Tolerations)
	if err == nil && !slices.ContainsFunc(others, func(n corev1.Node) bool { return reaches(&n) }) {
		return fmt.Errorf("no other node can use the canary's volume of class %s, so the canary could not fail over; choose a class with network storage", d.storageClass)
	}
	return err
}

// destinations returns the other nodes that accept a pod with the tolerations, or an error if there is none.
func (d *drill) destinations(ctx context.Context, tolerations []corev1.Toleration) ([]corev1.Node, error) {
	nodes, err := d.api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	others := slices.DeleteFunc(nodes.Items, func(n corev1.Node) bool { return n.Name == d.node || !cli.AcceptsPods(&n, tolerations) })
	if len(others) == 0 {
		return nil, errors.New("no other node is Ready and accepts new pods, so the canary could not fail over")
	}
	return others, nil
}

// volumeReach returns a function that reports whether a node can use the claim's volume.
func (d *drill) volumeReach(ctx context.Context, name string) (func(*corev1.Node) bool, error) {
	anyNode := func(*corev1.Node) bool { return true }
	if d.storageClass == "" {
		return anyNode, nil
	}
	claim, err := d.api.CoreV1().PersistentVolumeClaims(d.namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	pv, err := d.api.CoreV1().PersistentVolumes().Get(ctx, claim.Spec.VolumeName, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	if pv.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain {
		d.say("warning: class %s retains its volumes, so delete the PersistentVolume %s and its data after the drill", d.storageClass, pv.Name)
	}
	if pv.Spec.NodeAffinity == nil || pv.Spec.NodeAffinity.Required == nil {
		return anyNode, nil
	}
	selector, err := nodeaffinity.NewNodeSelector(pv.Spec.NodeAffinity.Required)
	return selector.Match, err
}

// pod returns a pod in the drill's namespace, or nil if there is none.
func (d *drill) pod(ctx context.Context, name string) (*corev1.Pod, error) {
	pod, err := d.api.CoreV1().Pods(d.namespace).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	return pod, err
}

func isRunning(pod *corev1.Pod) bool {
	return pod != nil && pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
}

// whyNotRunning explains a canary's state from its container, or else from the newest warning about it or its volume. The
// user cannot describe objects that the drill has deleted.
func (d *drill) whyNotRunning(ctx context.Context, pod *corev1.Pod) string {
	why, of := "its pod does not exist", objectName
	if pod != nil {
		why, of = "its pod is "+string(pod.Status.Phase), strings.TrimSuffix(pod.Name, "-0")
		for _, c := range pod.Status.ContainerStatuses {
			if w := c.State.Waiting; w != nil && w.Message != "" {
				why = fmt.Sprintf("%s (%s: %s)", why, w.Reason, fencing.Truncate(w.Message, fencing.MaxRawLength))
				if strings.Contains(w.Reason, "Image") {
					why += "; to use an image from your own registry, start the drill again with --image"
				}
				return why
			}
		}
	}
	events, err := d.api.CoreV1().Events(d.namespace).List(ctx, metav1.ListOptions{FieldSelector: "type=" + corev1.EventTypeWarning, Limit: 500})
	if err != nil {
		return why
	}
	ours := slices.DeleteFunc(events.Items, func(e corev1.Event) bool { return !strings.HasPrefix(e.InvolvedObject.Name, of) })
	if len(ours) == 0 {
		return why
	}
	newest := slices.MaxFunc(ours, func(a, b corev1.Event) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return fmt.Sprintf("%s (%s: %s)", why, newest.Reason, fencing.Truncate(newest.Message, fencing.MaxRawLength))
}

// cleanUp removes the canaries, volumes and taints of this and any killed drill. It deletes no pod itself, because only a
// kubelet or a proof can show that a pod has stopped.
func (d *drill) cleanUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout+canaryStop)
	defer cancel()
	err := errors.Join(d.deleteStatefulSets(ctx), d.deleteClaims(ctx), d.untaintAll(ctx))
	if err != nil {
		return err
	}
	return d.awaitPods(ctx)
}

func (d *drill) deleteStatefulSets(ctx context.Context) error {
	sets, err := d.statefulSets().List(ctx, ownObjects)
	if err != nil {
		return fmt.Errorf("list the canaries: %w", err)
	}
	for _, set := range sets.Items {
		err := d.statefulSets().Delete(ctx, set.GetName(), metav1.DeleteOptions{PropagationPolicy: ptr.To(metav1.DeletePropagationBackground)})
		if err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete the StatefulSet %s: %w", set.GetName(), err)
		}
		d.say("Deleted the canary StatefulSet %s/%s.", d.namespace, set.GetName())
	}
	return nil
}

func (d *drill) deleteClaims(ctx context.Context) error {
	client := d.api.CoreV1().PersistentVolumeClaims(d.namespace)
	claims, err := client.List(ctx, ownObjects)
	if err != nil {
		return fmt.Errorf("list the canaries' claims: %w", err)
	}
	for i := range claims.Items {
		name := claims.Items[i].Name
		if err := client.Delete(ctx, name, metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
			return fmt.Errorf("delete the PersistentVolumeClaim %s: %w", name, err)
		}
	}
	return nil
}

// awaitPods waits briefly for the deleted canaries' pods to stop, so that the next drill finds the node empty.
func (d *drill) awaitPods(ctx context.Context) error {
	var left []corev1.Pod
	onReadyNode := func(p corev1.Pod) bool {
		n, err := d.api.CoreV1().Nodes().Get(ctx, p.Spec.NodeName, metav1.GetOptions{})
		return err == nil && kube.IsReady(n)
	}
	heard := heartbeats{}
	err := poll(ctx, canaryStop, func(ctx context.Context) (bool, error) {
		pods, err := d.api.CoreV1().Pods(d.namespace).List(ctx, ownObjects)
		if err != nil {
			return false, fmt.Errorf("list the canaries' pods: %w", err)
		}
		left = pods.Items
		for i := range left {
			heard.observe(ctx, d.api, left[i].Spec.NodeName)
		}
		return !slices.ContainsFunc(left, onReadyNode), nil
	})
	if err != nil && !errors.Is(err, errTimeout) {
		return err
	}
	for i := range left {
		switch pod := &left[i]; {
		case pod.Spec.NodeName == "":
		case heard.recently(pod.Spec.NodeName) && onReadyNode(*pod):
			d.say("warning: %s is Ready, but its kubelet has not removed the pod %s/%s, which blocks another drill of that node: %s. Fix that error on the node.",
				pod.Spec.NodeName, d.namespace, pod.Name, d.whyNotRunning(ctx, pod))
		default:
			d.say("The pod %s/%s stays until %s returns or is fenced. Do not force-delete it. If you have stopped that machine, start it again.",
				d.namespace, pod.Name, pod.Spec.NodeName)
		}
	}
	return nil
}
