package story

import (
	"context"
	"errors"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
)

// A full node has 100 pods. Those of the StatefulSets and of one more Deployment have a disk each.
const (
	statefulSets              = 6
	statefulPods              = statefulSets + 1
	deployments, replicasEach = 17, 4
	completedPods             = 20
	daemonSets                = 5
	operatorPods              = 6
)

// Load describes the pods of a node. The zero value is a full node.
type Load struct {
	// OnlyStateful leaves out the pods without a disk.
	OnlyStateful bool
	// Operator adds pods without a claim, which an operator replaces under the same name.
	Operator bool
	// Tolerates, if set, replaces the 5 minutes for which the pods tolerate an unreachable node.
	Tolerates time.Duration
}

func (l Load) pods() int {
	count := statefulPods
	if !l.OnlyStateful {
		count += deployments*replicasEach + completedPods + daemonSets
	}
	if l.Operator {
		count += operatorPods
	}
	return count
}

func (l Load) tolerations() []corev1.Toleration {
	if l.Tolerates == 0 {
		return nil
	}
	return []corev1.Toleration{{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(l.Tolerates.Seconds()))}}
}

func (l Load) template(app string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}}, Spec: corev1.PodSpec{
		AutomountServiceAccountToken: new(false), Tolerations: l.tolerations(), Containers: []corev1.Container{{Name: "main", Image: "lab/app:1"}},
	}}
}

func claimVolume(name string) []corev1.Volume {
	return []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name}}}}
}

// Fill runs the load on each of the nodes. It cordons the other nodes meanwhile.
func (w *World) Fill(ctx context.Context, l Load, nodes ...*Node) error {
	for _, n := range nodes {
		if err := errors.Join(w.scheduleOnlyOn(ctx, n), w.createLoad(ctx, l, n)); err != nil {
			return fmt.Errorf("fill %s: %w", n.Name, err)
		}
		if _, err := w.awaitPods(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + n.Name}, l.pods()); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if _, err := w.awaitPods(ctx, metav1.ListOptions{FieldSelector: "status.phase!=Pending,spec.nodeName=" + n.Name}, l.pods()); err != nil {
			return err
		}
	}
	return w.scheduleOnlyOn(ctx, nil)
}

// scheduleOnlyOn cordons all other nodes, or none if only is nil. It waits for the taints that follow a cordon.
func (w *World) scheduleOnlyOn(ctx context.Context, only *Node) error {
	for name, n := range w.Nodes {
		cordoned := only != nil && n != only
		patch := fmt.Appendf(nil, `{"spec":{"unschedulable":%t}}`, cordoned)
		if _, err := w.Cluster.Admin.CoreV1().Nodes().Patch(ctx, name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return err
		}
		if err := w.Cluster.WaitNode(ctx, name, "tainted only if it is cordoned", func(n *corev1.Node) bool { return (len(n.Spec.Taints) > 0) == cordoned }); err != nil {
			return err
		}
	}
	return nil
}

func (w *World) createLoad(ctx context.Context, l Load, n *Node) (err error) {
	for i := range statefulSets {
		err = errors.Join(err, w.Cluster.CreateStatefulSet(ctx, metav1.NamespaceDefault, fmt.Sprintf("%s-db%d", n.Name, i), "", l.tolerations()...))
	}
	name := n.Name + "-wiki"
	wiki := l.template(name)
	wiki.Spec.Volumes = claimVolume(name)
	wiki.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}
	err = errors.Join(err, w.Cluster.CreateClaim(ctx, metav1.NamespaceDefault, name), w.createDeployment(ctx, &wiki, 1))
	if l.Operator {
		err = errors.Join(err, w.runOperator(ctx, l, n.Name+"-broker"))
	}
	if l.OnlyStateful {
		return err
	}
	for i := range deployments {
		err = errors.Join(err, w.createDeployment(ctx, new(l.template(fmt.Sprintf("%s-web%d", n.Name, i))), replicasEach))
	}
	return errors.Join(err, w.createJob(ctx, l, n), w.ensureDaemonSets(ctx))
}

func (w *World) createDeployment(ctx context.Context, t *corev1.PodTemplateSpec, replicas int32) error {
	_, err := w.Cluster.Admin.AppsV1().Deployments(metav1.NamespaceDefault).Create(ctx, &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Name: t.Labels["app"]},
		Spec:       appsv1.DeploymentSpec{Replicas: &replicas, Selector: &metav1.LabelSelector{MatchLabels: t.Labels}, Template: *t},
	}, metav1.CreateOptions{})
	return err
}

func (w *World) createJob(ctx context.Context, l Load, n *Node) error {
	name := n.Name + "-backup"
	t := l.template(name)
	t.Spec.SchedulerName = "nobody"
	t.Spec.RestartPolicy = corev1.RestartPolicyNever
	_, err := w.Cluster.Admin.BatchV1().Jobs(metav1.NamespaceDefault).Create(ctx, &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       batchv1.JobSpec{Parallelism: new(int32(completedPods)), Completions: new(int32(completedPods)), Template: t},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	return w.completeJob(ctx, name, n)
}

// tolerantDaemonSets is how many of the DaemonSets tolerate every taint, as network and storage plugins do.
const tolerantDaemonSets = 3

func (w *World) ensureDaemonSets(ctx context.Context) error {
	for i := range daemonSets {
		t := Load{}.template(fmt.Sprint("agent", i))
		if i < tolerantDaemonSets {
			t.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
		}
		_, err := w.Cluster.Admin.AppsV1().DaemonSets(metav1.NamespaceDefault).Create(ctx, &appsv1.DaemonSet{
			ObjectMeta: metav1.ObjectMeta{Name: t.Labels["app"]},
			Spec:       appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: t.Labels}, Template: t},
		}, metav1.CreateOptions{})
		if err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	return nil
}

// runOperator keeps pods with fixed names in existence until the world ends. A ConfigMap stands in for its custom resource.
func (w *World) runOperator(ctx context.Context, l Load, name string) error {
	core := w.Cluster.Admin.CoreV1()
	owner, err := core.ConfigMaps(metav1.NamespaceDefault).Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	t := l.template(name)
	t.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, corev1.SchemeGroupVersion.WithKind("ConfigMap"))}
	reconcile := func(ctx context.Context) {
		for i := range operatorPods {
			t.Name = fmt.Sprintf("%s-%d", name, i)
			// The pod usually exists, and the next round retries any other failure.
			_, _ = core.Pods(metav1.NamespaceDefault).Create(ctx, &corev1.Pod{ObjectMeta: t.ObjectMeta, Spec: t.Spec}, metav1.CreateOptions{})
		}
	}
	w.followers.Go(func() { wait.UntilWithContext(w.background, reconcile, 500*time.Millisecond) })
	return nil
}

// completeJob ends the Job's pods before it binds them to the node, because a simulated container never exits.
func (w *World) completeJob(ctx context.Context, name string, n *Node) error {
	client := w.Cluster.Admin.CoreV1().Pods(metav1.NamespaceDefault)
	pods, err := w.awaitPods(ctx, metav1.ListOptions{LabelSelector: "app=" + name}, completedPods)
	if err != nil {
		return err
	}
	for i := range pods {
		if _, err := client.Patch(ctx, pods[i].Name, types.MergePatchType, []byte(`{"status":{"phase":"Succeeded"}}`), metav1.PatchOptions{}, "status"); err != nil {
			return err
		}
		binding := &corev1.Binding{ObjectMeta: metav1.ObjectMeta{Name: pods[i].Name}, Target: corev1.ObjectReference{Name: n.Name}}
		if err := client.Bind(ctx, binding, metav1.CreateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// awaitPods waits until that many pods match the selectors, and returns them.
func (w *World) awaitPods(ctx context.Context, selectors metav1.ListOptions, want int) (pods []corev1.Pod, err error) {
	err = wait.PollUntilContextTimeout(ctx, time.Second, 10*time.Minute, true, func(ctx context.Context) (bool, error) {
		list, err := w.Cluster.Admin.CoreV1().Pods(metav1.NamespaceDefault).List(ctx, selectors)
		if err != nil {
			return false, err
		}
		pods = list.Items
		return len(pods) == want, nil
	})
	if err != nil {
		return nil, fmt.Errorf("got %d pods with %s%s, want %d: %w", len(pods), selectors.LabelSelector, selectors.FieldSelector, want, err)
	}
	return pods, nil
}
