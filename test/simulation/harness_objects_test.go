package simulation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/fencing"
)

// The resources of the world.
var (
	nodesResource       = corev1.SchemeGroupVersion.WithResource("nodes")
	namespacesResource  = corev1.SchemeGroupVersion.WithResource("namespaces")
	podsResource        = corev1.SchemeGroupVersion.WithResource("pods")
	secretsResource     = corev1.SchemeGroupVersion.WithResource("secrets")
	leasesResource      = coordinationv1.SchemeGroupVersion.WithResource("leases")
	attachmentsResource = storagev1.SchemeGroupVersion.WithResource("volumeattachments")
)

// settle lets the controllers process the last change before the next is made, if the run must be reproducible.
func (w *world) settle() {
	if w.deterministic {
		time.Sleep(time.Microsecond)
		synctest.Wait()
		w.syncMemory()
	}
}

func (w *world) create(r schema.GroupVersionResource, o object) {
	w.t.Helper()
	w.settle()
	if _, err := w.api.create(r, o); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) update(r schema.GroupVersionResource, o object) {
	w.t.Helper()
	w.settle()
	if _, err := w.api.update(r, o); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) remove(r schema.GroupVersionResource, ns, name string) {
	w.t.Helper()
	w.settle()
	if err := w.api.remove(r, ns, name); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) createSecret() {
	w.create(secretsResource, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "bmc", Namespace: electionNamespace},
		Data:       map[string][]byte{"username": []byte("operator"), "password": []byte(password)},
	})
}

// addNode adds a Ready node of the group with a machine that is on, a pod, a pod
// that tolerates every taint, and a volume.
func (w *world) addNode(name string) {
	w.nodes = append(w.nodes, name)
	w.machines[addressOf(name)] = &machine{power: fencing.On, uuid: uuidOf(name), latency: 50 * time.Millisecond}
	w.kubelets[name] = &kubelet{running: true, boots: 1, renewed: time.Now()}
	w.register(name)
	w.addWorkload(name)
	w.create(podsResource, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "agent-" + name, Namespace: "kube-system"},
		Spec:       corev1.PodSpec{NodeName: name, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}},
	})
}

// register creates the Node and its Lease, as a new kubelet does.
func (w *world) register(name string) {
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{poolLabel: "workers"}, Annotations: map[string]string{bmcKey: addressOf(name)}},
		Spec:       corev1.NodeSpec{Taints: []corev1.Taint{{Key: foreignTaint, Value: "database", Effect: corev1.TaintEffectNoSchedule}}},
	}
	n.Status.NodeInfo.BootID, n.Status.NodeInfo.SystemUUID = bootID(name, w.kubelets[name].boots), uuidOf(name)
	setReady(n, corev1.ConditionTrue)
	w.create(nodesResource, n)
	w.create(leasesResource, &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: corev1.NamespaceNodeLease},
		Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: time.Now()}},
	})
}

// addWorkload puts a pod with a volume on the node.
func (w *world) addWorkload(name string) {
	w.create(podsResource, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "db-" + name, Namespace: "default"}, Spec: corev1.PodSpec{NodeName: name}})
	volume := "pv-" + name
	w.create(attachmentsResource, &storagev1.VolumeAttachment{
		ObjectMeta: metav1.ObjectMeta{Name: "attachment-" + name},
		Spec:       storagev1.VolumeAttachmentSpec{NodeName: name, Attacher: "csi.example.com", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: &volume}},
	})
}

func bootID(node string, boot int) string { return fmt.Sprintf("boot-%d-of-%s", boot, node) }

// node returns the stored Node, or nil. The caller must not modify it.
func (w *world) node(name string) *corev1.Node {
	o, err := w.api.get(nodesResource, "", name)
	if err != nil {
		return nil
	}
	n, ok := o.(*corev1.Node)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	return n
}

func (w *world) changeNode(name string, change func(*corev1.Node)) {
	n := w.node(name).DeepCopy()
	change(n)
	w.update(nodesResource, n)
}

// replaceNode replaces a Node with one that has the same name and resource version, but another UID.
func (w *world) replaceNode(name string) {
	n := w.node(name).DeepCopy()
	version := n.ResourceVersion
	w.remove(nodesResource, "", name)
	n.UID = "uid-of-another-" + n.UID
	w.create(nodesResource, n)
	if err := w.api.SetVersion(nodesResource, "", name, version); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) renewLease(name string, at time.Time) {
	o, err := w.api.get(leasesResource, corev1.NamespaceNodeLease, name)
	if err != nil {
		w.t.Fatal(err)
	}
	l, ok := ownCopy(o).(*coordinationv1.Lease)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	l.Spec.RenewTime = &metav1.MicroTime{Time: at.Truncate(time.Microsecond)}
	w.update(leasesResource, l)
}

// postNodeStatus posts the kubelet's Ready condition and boot ID if they have changed.
func (w *world) postNodeStatus(name string, k *kubelet) {
	status := corev1.ConditionTrue
	if k.notReady {
		status = corev1.ConditionFalse
	}
	n := w.node(name)
	if time.Now().Before(k.postsFrom) || ready(n) == status && n.Status.NodeInfo.BootID == bootID(name, k.boots) {
		return
	}
	w.changeNode(name, func(n *corev1.Node) {
		setReady(n, status)
		n.Status.NodeInfo.BootID = bootID(name, k.boots)
	})
}

func (w *world) pods(node string) []*corev1.Pod {
	items, _ := w.api.list(podsResource, "", node)
	pods := make([]*corev1.Pod, 0, len(items))
	for _, o := range items {
		if pod, ok := o.(*corev1.Pod); ok && !unmoved(pod) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// leftOn counts the pods and volumes that must leave the node when it is tainted.
func (w *world) leftOn(node string) int {
	left := 0
	for _, pod := range w.pods(node) {
		spent := pod.DeletionTimestamp != nil && (pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed)
		if w.mustLeave(pod) && !spent {
			left++
		}
	}
	if w.inUse(node) {
		return left
	}
	return left + len(w.attachments(node))
}

// inUse reports whether the node's volume is that of a pod that stays.
func (w *world) inUse(node string) bool {
	remote := func(v corev1.Volume) bool { return v.HostPath == nil && v.Projected == nil }
	return slices.ContainsFunc(w.pods(node), func(p *corev1.Pod) bool { return slices.ContainsFunc(p.Spec.Volumes, remote) && !w.mustLeave(p) })
}

// mustLeave reports whether a pod must leave its node when the node is tainted.
func (w *world) mustLeave(pod *corev1.Pod) bool {
	intolerant := len(pod.Spec.Tolerations) == 0 || pod.Namespace == appsNamespace
	return pod.DeletionTimestamp != nil || intolerant && !w.taintKeepsPods(pod.Spec.NodeName)
}

// taintKeepsPods reports whether the node's out-of-service taint deletes no pods.
func (w *world) taintKeepsPods(node string) bool {
	n := w.node(node)
	return n != nil && slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		return t.Key == kube.OutOfServiceTaint && t.Effect == corev1.TaintEffectNoSchedule && !taintDeferred(n)
	})
}

// terminate marks the node's pods for deletion, except those with tolerations. They remain in Terminating.
func (w *world) terminate(node string) {
	for _, pod := range w.pods(node) {
		if len(pod.Spec.Tolerations) == 0 {
			pod = pod.DeepCopy() // Stored objects are immutable.
			pod.DeletionTimestamp = &metav1.Time{Time: time.Now()}
			w.update(podsResource, pod)
		}
	}
}

func (w *world) deletePods(node string) {
	for _, pod := range w.pods(node) {
		if w.mustLeave(pod) {
			w.remove(podsResource, pod.Namespace, pod.Name)
		}
	}
}

func (w *world) attachments(node string) []string {
	items, _ := w.api.list(attachmentsResource, "", node)
	var names []string
	for _, o := range items {
		if !unmoved(o) {
			names = append(names, o.GetName())
		}
	}
	return names
}

func (w *world) deleteAttachments(node string) {
	for _, name := range w.attachments(node) {
		w.remove(attachmentsResource, "", name)
	}
}

// rawCases lists the cases as stored.
func (w *world) rawCases() []*unstructured.Unstructured {
	items, _ := w.api.list(v1alpha1.FencingCases, "", "")
	all := make([]*unstructured.Unstructured, 0, len(items))
	for _, o := range items {
		if u, ok := o.(*unstructured.Unstructured); ok {
			all = append(all, u)
		}
	}
	return all
}

// cases lists the cases.
func (w *world) cases() []*v1alpha1.FencingCase { return w.casesOf("") }

// casesOf returns the cases of a node, or all cases if node is "". The caller must not modify them.
func (w *world) casesOf(node string) []*v1alpha1.FencingCase {
	items, _ := w.api.list(v1alpha1.FencingCases, "", node)
	all := make([]*v1alpha1.FencingCase, 0, len(items))
	for _, o := range items {
		all = append(all, w.decoded(o))
	}
	return all
}

// decoded returns a stored case as a typed object, and caches it. For an unreadable case, only the name, the UID and the
// node are set.
func (w *world) decoded(o object) *v1alpha1.FencingCase {
	w.mu.Lock()
	defer w.mu.Unlock()
	if last := w.decodedCases[o.GetName()]; last.stored == o {
		return last.fc
	}
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	fc := &v1alpha1.FencingCase{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, fc); err != nil {
		fc = &v1alpha1.FencingCase{ObjectMeta: metav1.ObjectMeta{Name: u.GetName(), UID: u.GetUID()}, Spec: v1alpha1.FencingCaseSpec{NodeName: nodeOf(u)}}
	}
	w.decodedCases[o.GetName()] = decodedCase{o, fc}
	return fc
}

// decodedCase is a typed case with the object that it was decoded from.
type decodedCase struct {
	stored object
	fc     *v1alpha1.FencingCase
}

// editCase changes a stored case, as kubectl edit does.
func (w *world) editCase(name string, edit func(map[string]any)) {
	o, err := w.api.get(v1alpha1.FencingCases, "", name)
	if err != nil {
		w.t.Fatal(err)
	}
	u, ok := o.DeepCopyObject().(*unstructured.Unstructured)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	edit(u.Object)
	w.update(v1alpha1.FencingCases, u)
}

// newestCase returns the node's open case, or else its most recent one. It uses the API server's timestamps, because the
// controllers' clocks differ.
func (w *world) newestCase(node string) *v1alpha1.FencingCase {
	var newest *v1alpha1.FencingCase
	for _, fc := range w.casesOf(node) {
		if newest == nil || newer(fc, newest) {
			newest = fc
		}
	}
	return newest
}

// rank puts open cases first, and then those that have only been created.
func rank(fc *v1alpha1.FencingCase) int {
	switch fc.Status.State {
	case "Closed":
		return 0
	case "":
		return 1
	}
	return 2
}

func newer(a, b *v1alpha1.FencingCase) bool {
	if ra, rb := rank(a), rank(b); ra != rb {
		return ra > rb
	}
	if !a.CreationTimestamp.Equal(&b.CreationTimestamp) {
		return b.CreationTimestamp.Before(&a.CreationTimestamp)
	}
	return b.Status.OpenedAt.Before(a.Status.OpenedAt)
}

// callAPI executes one call to the API server, subject to the injected faults.
func (p *process) callAPI(ctx context.Context, c call, store func() (object, error)) (object, error) {
	if c.election() && c.verb == "update" && p.pausedUnaware() {
		return c.object, nil
	}
	if err := p.reachServer(ctx, c); err != nil {
		return nil, err
	}
	if err := p.waitUntilResumed(ctx); err != nil {
		return nil, err
	}
	if err := p.enter(c); err != nil {
		return nil, err
	}
	if p.tokenRejected.Load() {
		return nil, errTokenRejected
	}
	serve := func() (object, error) {
		o, err := store()
		if err == nil {
			p.w.checkWrite(p, c, o)
		}
		return o, err
	}
	if (c.election() && c.verb != "watch" && c.verb != "list" || c.resource == "nodes" && c.writes()) && !kube.Urgent(ctx) {
		p.w.violate("S8: %s is subject to client-side rate limiting, want it marked as urgent", c)
	}
	by := p.w.intendedBy(c)
	execute := func() (object, error) {
		p.w.checkCall(c, by)
		return serve()
	}
	late := func() (object, error) {
		o, err := serve()
		if err == nil {
			p.w.checkLate(c, by)
		}
		return o, err
	}
	if !c.election() && p.isFrozen() { // It was paused at this call.
		_ = p.waitUntilResumed(ctx)
		return late()
	}
	if err := p.delayCall(ctx, c, func() { _, _ = late() }); err != nil {
		return nil, err
	}
	o, err := execute()
	if p.w.callLatency != nil {
		time.Sleep(time.Microsecond) // The response follows the watch events.
	}
	if err != nil {
		return nil, err
	}
	if c.election() && c.verb == "get" {
		p.readElection()
	}
	if err := p.waitUntilResumed(context.WithoutCancel(ctx)); err != nil {
		return nil, err
	}
	return o, p.leave(c)
}

// deleteCase deletes a case as an operator does.
func (w *world) deleteCase(fc *v1alpha1.FencingCase) {
	w.remove(v1alpha1.FencingCases, "", fc.Name)
	if !intendsPatch(fc) {
		return
	}
	d := &w.deletedIntents
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cases = append(d.cases, deletedIntent{fc, time.Now().Add(max(0, time.Until(d.pausedUntil)) + kube.PatchDeadline)})
}

// addWeb puts a pod without a volume on the node.
func (w *world) addWeb(node string) {
	w.create(podsResource, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "web-" + node, Namespace: "default"}, Spec: corev1.PodSpec{NodeName: node}})
}

func (w *world) cordon(node string, yes bool) {
	w.changeNode(node, func(n *corev1.Node) { n.Spec.Unschedulable = yes })
}

// drain cordons a node, and removes its volumes and the pods without tolerations.
func (w *world) drain(node string) {
	w.cordon(node, true)
	w.deletePods(node)
	w.deleteAttachments(node)
}

// label puts a label on a node.
func (w *world) label(node, key, value string) {
	w.changeNode(node, func(n *corev1.Node) { n.Labels[key] = value })
}

// fencingMachine returns the node's FencingMachine, or nil.
func (w *world) fencingMachine(node string) *v1alpha1.FencingMachine {
	o, err := w.api.get(v1alpha1.FencingMachines, "", node)
	if err != nil {
		return nil
	}
	if last, found := w.decodedMachines.Load(node); found && last.(decodedMachine).stored == o { // The judge reads every machine every few seconds.
		return last.(decodedMachine).fm.DeepCopy()
	}
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	fm := &v1alpha1.FencingMachine{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, fm); err != nil {
		w.t.Fatal(err)
	}
	w.decodedMachines.Store(node, decodedMachine{o, fm})
	return fm.DeepCopy()
}

// decodedMachine is a typed FencingMachine with the object that it was decoded from.
type decodedMachine struct {
	stored object
	fm     *v1alpha1.FencingMachine
}

func (w *world) taintNode(node, key string) {
	w.changeNode(node, func(n *corev1.Node) {
		n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
	})
}

// claimLease takes a node's Medik8s Lease, as the node maintenance operator does.
func (w *world) claimLease(node string, length time.Duration) {
	holder, seconds := "node-maintenance", int32(length/time.Second)
	w.create(leasesResource, &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Name: "node-" + node, Namespace: "medik8s-leases"},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: &holder, LeaseDurationSeconds: &seconds, RenewTime: &metav1.MicroTime{Time: time.Now()}},
	})
}

// createMedik8s creates the namespace for the Leases of Medik8s.
func (w *world) createMedik8s() {
	w.create(namespacesResource, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: medik8sNamespace}})
}

// createRequest creates a FencingRequest and returns its name.
func (w *world) createRequest(spec v1alpha1.FencingRequestSpec) string {
	w.t.Helper()
	w.requests++
	name := fmt.Sprintf("%s-%d", strings.ToLower(spec.Action), w.requests)
	spec.RequestedBy, spec.Reason = "jane", cmp.Or(spec.Reason, "I was there")
	m, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&v1alpha1.FencingRequest{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: spec})
	if err != nil {
		w.t.Fatal(err)
	}
	u := &unstructured.Unstructured{Object: m}
	u.SetAPIVersion(v1alpha1.GroupVersion.String())
	u.SetKind("FencingRequest")
	w.create(v1alpha1.FencingRequests, u)
	return name
}

// requestStatus returns the status of a FencingRequest.
func (w *world) requestStatus(name string) v1alpha1.FencingRequestStatus {
	w.t.Helper()
	o, err := w.api.get(v1alpha1.FencingRequests, "", name)
	if err != nil {
		w.t.Fatal(err)
	}
	var r v1alpha1.FencingRequest
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.(*unstructured.Unstructured).Object, &r); err != nil {
		w.t.Fatal(err)
	}
	return r.Status
}

// bindVolume binds the node's volume to a claim, mounts it in the node's pod, and marks that pod's container as running.
func (w *world) bindVolume(node string) {
	w.create(volumesResource, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: "pv-" + node},
		Spec:       corev1.PersistentVolumeSpec{ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: "data-" + node}},
	})
	w.changePod("db-"+node, func(pod *corev1.Pod) {
		claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + node}
		pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "db", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	})
}

func (w *world) changePod(name string, change func(*corev1.Pod)) {
	w.t.Helper()
	o, err := w.api.get(podsResource, "default", name)
	if err != nil {
		w.t.Fatal(err)
	}
	pod, ok := o.DeepCopyObject().(*corev1.Pod)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	change(pod)
	w.update(podsResource, pod)
}

func (w *world) confirmFirstNode() string {
	return w.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: "node-1"})
}

func (w *world) changeSecret(change func(*corev1.Secret)) {
	o, err := w.api.get(secretsResource, electionNamespace, "bmc")
	if err != nil {
		w.t.Fatal(err)
	}
	s, ok := ownCopy(o).(*corev1.Secret)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	change(s)
	w.update(secretsResource, s)
}

func (w *world) hasPod(name string) bool {
	_, err := w.api.get(podsResource, "default", name)
	return err == nil
}

var volumesResource = corev1.SchemeGroupVersion.WithResource("persistentvolumes")

var budgetsResource = policyv1.SchemeGroupVersion.WithResource("poddisruptionbudgets")

const medik8sNamespace = "medik8s-leases"

// controlPlaneMarkers contains a function for each sign that a node runs the control plane.
var controlPlaneMarkers = map[string]func(w *world, node string){
	"label":     func(w *world, n string) { w.label(n, "node-role.kubernetes.io/control-plane", "") },
	"old label": func(w *world, n string) { w.label(n, "node-role.kubernetes.io/master", "") },
	"labels of K3s": func(w *world, n string) {
		w.label(n, "node-role.kubernetes.io/control-plane", "true")
		w.label(n, "node-role.kubernetes.io/etcd", "true")
	},
	"static pods": func(w *world, n string) { w.staticPods(n, corev1.ConditionTrue) },
	"both": func(w *world, n string) {
		w.label(n, "node-role.kubernetes.io/control-plane", "")
		w.staticPods(n, corev1.ConditionTrue)
	},
}

// staticPods creates the mirror pods of etcd and an API server on a node, as a kubelet does.
func (w *world) staticPods(node string, etcdReady corev1.ConditionStatus) {
	for name, ready := range map[string]corev1.ConditionStatus{"etcd": etcdReady, "kube-apiserver": corev1.ConditionTrue} {
		w.create(podsResource, &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name + "-" + node, Namespace: metav1.NamespaceSystem, Annotations: map[string]string{corev1.MirrorPodAnnotationKey: "a hash"}},
			Spec:       corev1.PodSpec{NodeName: node, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		})
	}
}

// invalidCaseEdits write invalid values into a case.
var invalidCaseEdits = map[string]func(map[string]any){
	"state": func(o map[string]any) { _ = unstructured.SetNestedField(o, "Exploded", "status", "state") },
	"verdict": func(o map[string]any) {
		_ = unstructured.SetNestedField(o, "Probably off", "status", "verdict", "kind")
	},
}

func (w *world) changeAttachment(node string, change func(*storagev1.VolumeAttachment)) {
	w.t.Helper()
	o, err := w.api.get(attachmentsResource, "", "attachment-"+node)
	if err != nil {
		w.t.Fatal(err)
	}
	va, ok := o.DeepCopyObject().(*storagev1.VolumeAttachment)
	if !ok {
		w.t.Fatalf("got a stored %T, want the type of its resource", o)
	}
	change(va)
	w.update(attachmentsResource, va)
}
