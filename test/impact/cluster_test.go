//go:build integration

package impact

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/retry"
	"k8s.io/utils/ptr"
)

// randomCluster is a small, randomly generated cluster. Its nodes have no kubelets, which the scheduler does not need.
type randomCluster struct {
	*rand.Rand
	api   kubernetes.Interface
	name  string
	nodes []string
	// replicas holds the replica count of each workload, by name.
	replicas map[string]int
}

const zones = 3

func newRandomCluster(ctx context.Context, t *testing.T, api kubernetes.Interface, number int, seed uint64) *randomCluster {
	t.Helper()
	c := &randomCluster{Rand: rand.New(rand.NewPCG(seed, uint64(number))), api: api, name: fmt.Sprintf("draw-%d", number), replicas: map[string]int{}}
	_, err := api.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: c.name}}, metav1.CreateOptions{})
	must(t, err)
	for i := range 3 + c.IntN(4) {
		must(t, c.addNode(ctx, fmt.Sprintf("%s-%d", c.name, i), i))
	}
	for i := range 5 + c.IntN(6) {
		must(t, c.addWorkload(ctx, fmt.Sprintf("app-%d", i)))
	}
	return c
}

func (c *randomCluster) oneIn(of int) bool { return c.IntN(of) == 0 }

func (c *randomCluster) addNode(ctx context.Context, name string, i int) error {
	n := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name, corev1.LabelTopologyZone: fmt.Sprint("z", i%zones), "disk": []string{"ssd", "hdd"}[c.IntN(2)]}},
		Status: corev1.NodeStatus{
			Allocatable: corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(int64(2+c.IntN(5)), resource.DecimalSI), corev1.ResourceMemory: resource.MustParse("16Gi"), corev1.ResourcePods: *resource.NewQuantity(int64(6+c.IntN(10)), resource.DecimalSI)},
			Conditions:  []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.Now()}},
		},
	}
	if c.oneIn(5) {
		n.Spec.Taints = []corev1.Taint{{Key: "for", Value: "some", Effect: corev1.TaintEffectNoSchedule}}
	}
	if i > 2 && c.oneIn(8) {
		n.Spec.Unschedulable = true
	}
	n.Status.Capacity = n.Status.Allocatable
	if _, err := c.api.CoreV1().Nodes().Create(ctx, n, metav1.CreateOptions{}); err != nil {
		return err
	}
	c.nodes = append(c.nodes, name)
	return c.updateNode(ctx, name, func(made *corev1.Node) error {
		made.Status = n.Status
		_, err := c.api.CoreV1().Nodes().UpdateStatus(ctx, made, metav1.UpdateOptions{})
		return err
	})
}

// updateNode calls update with the current Node, and retries on conflicts with the controllers.
func (c *randomCluster) updateNode(ctx context.Context, name string, update func(*corev1.Node) error) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		n, err := c.api.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		return update(n)
	})
}

// addWorkload creates a Deployment or a StatefulSet with random scheduling constraints.
func (c *randomCluster) addWorkload(ctx context.Context, name string) error {
	replicas := int32(1 + c.IntN(4))
	c.replicas[name] = int(replicas)
	labels := map[string]string{"app": name}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	template := corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: c.podSpec(name)}
	if c.oneIn(2) {
		d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: appsv1.DeploymentSpec{Replicas: &replicas, Selector: selector, Template: template}}
		_, err := c.api.AppsV1().Deployments(c.name).Create(ctx, d, metav1.CreateOptions{})
		return err
	}
	s := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: appsv1.StatefulSetSpec{
		Replicas: &replicas, Selector: selector, Template: template, ServiceName: name, PodManagementPolicy: appsv1.ParallelPodManagement,
	}}
	if c.oneIn(2) {
		s.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: claimSpec("")}}
		key := corev1.LabelHostname
		if c.oneIn(2) {
			key = corev1.LabelTopologyZone
		}
		for i := range replicas {
			value := c.nodes[c.IntN(len(c.nodes))]
			if key == corev1.LabelTopologyZone {
				value = fmt.Sprint("z", c.IntN(zones))
			}
			if err := c.addDisk(ctx, fmt.Sprintf("data-%s-%d", name, i), key, value); err != nil {
				return err
			}
		}
	}
	_, err := c.api.AppsV1().StatefulSets(c.name).Create(ctx, s, metav1.CreateOptions{})
	return err
}

func claimSpec(volume string) corev1.PersistentVolumeClaimSpec {
	return corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: ptr.To(""), VolumeName: volume,
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
	}
}

// addDisk creates a volume that is restricted to nodes with the given label, and its claim.
func (c *randomCluster) addDisk(ctx context.Context, claim, key, value string) error {
	name := c.name + "-" + claim
	_, err := c.api.CoreV1().PersistentVolumes().Create(ctx, &corev1.PersistentVolume{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec: corev1.PersistentVolumeSpec{
			Capacity: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimRetain,
			PersistentVolumeSource:        corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "none.lab.nodefence.io", VolumeHandle: name}},
			ClaimRef:                      &corev1.ObjectReference{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: c.name, Name: claim},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
				MatchExpressions: []corev1.NodeSelectorRequirement{{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}}},
			}}}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	_, err = c.api.CoreV1().PersistentVolumeClaims(c.name).Create(ctx, &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: claim}, Spec: claimSpec(name)}, metav1.CreateOptions{})
	return err
}

// podSpec returns random resource requests and constraints. Affinities to other workloads refer to the first three.
func (c *randomCluster) podSpec(name string) corev1.PodSpec {
	p := corev1.PodSpec{
		AutomountServiceAccountToken: ptr.To(false),
		Containers: []corev1.Container{{Name: "c", Image: "lab/c", Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{
			corev1.ResourceCPU: *resource.NewMilliQuantity(int64(100*c.IntN(15)), resource.DecimalSI),
		}}}},
	}
	self := &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}
	other := &metav1.LabelSelector{MatchLabels: map[string]string{"app": fmt.Sprint("app-", c.IntN(3))}}
	by := []string{corev1.LabelHostname, corev1.LabelTopologyZone}[c.IntN(2)]
	switch c.IntN(8) {
	case 0:
		p.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: self, TopologyKey: by}}}}
	case 1:
		p.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: other, TopologyKey: by}}}}
	case 2:
		p.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: other, TopologyKey: by}}}}
	case 3, 4:
		rule := corev1.TopologySpreadConstraint{MaxSkew: int32(1 + c.IntN(2)), TopologyKey: by, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: self}
		if c.oneIn(2) {
			rule.NodeTaintsPolicy = ptr.To(corev1.NodeInclusionPolicyHonor)
		}
		if c.oneIn(3) {
			rule.NodeAffinityPolicy = ptr.To(corev1.NodeInclusionPolicyIgnore)
		}
		p.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{rule}
	}
	if c.oneIn(5) {
		p.NodeSelector = map[string]string{"disk": "ssd"}
	}
	if c.oneIn(4) {
		p.Tolerations = []corev1.Toleration{{Key: "for", Operator: corev1.TolerationOpExists}}
	}
	if c.oneIn(8) {
		p.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: 80, HostPort: int32(8000 + c.IntN(2))}}
	}
	if c.oneIn(6) {
		p.PriorityClassName = important
	}
	return p
}

// important is the PriorityClass of pods that preempt others.
const important = "important"

// settle waits until every pod is stably scheduled or unschedulable, and returns the pods by workload.
func (c *randomCluster) settle(ctx context.Context, t *testing.T) map[string][]corev1.Pod {
	t.Helper()
	const still = 2500 * time.Millisecond
	last := ""
	since := time.Now()
	for {
		all, err := c.api.CoreV1().Pods(c.name).List(ctx, metav1.ListOptions{})
		must(t, err)
		found := map[string][]corev1.Pod{}
		state := ""
		open := false
		for _, p := range all.Items {
			if p.DeletionTimestamp != nil {
				c.forceDelete(ctx, &p)
				open = true
				continue
			}
			found[p.Labels["app"]] = append(found[p.Labels["app"]], p)
			state += p.Name + "=" + p.Spec.NodeName + " "
			open = open || p.Spec.NodeName == "" && refusal(&p) == ""
		}
		for name, replicas := range c.replicas {
			open = open || len(found[name]) != replicas
		}
		if open || state != last {
			last = state
			since = time.Now()
		} else if time.Since(since) > still {
			return found
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s did not settle: got pods %s, want replicas %v", c.name, state, c.replicas)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// forceDelete removes a pod immediately, because there is no kubelet to complete its deletion.
func (c *randomCluster) forceDelete(ctx context.Context, p *corev1.Pod) {
	now := metav1.DeleteOptions{GracePeriodSeconds: ptr.To[int64](0), Preconditions: &metav1.Preconditions{UID: &p.UID}}
	_ = c.api.CoreV1().Pods(c.name).Delete(ctx, p.Name, now) // The pod may be gone already. Callers list the pods again.
}

// refusal returns the scheduler's message for an unschedulable pod, or "".
func refusal(p *corev1.Pod) string {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Message
		}
	}
	return ""
}

// drop deletes a workload and force-deletes its pods.
func (c *randomCluster) drop(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	now := metav1.DeleteOptions{GracePeriodSeconds: ptr.To[int64](0), PropagationPolicy: ptr.To(metav1.DeletePropagationBackground)}
	_ = c.api.AppsV1().Deployments(c.name).Delete(ctx, name, now) // Only one of the two exists.
	_ = c.api.AppsV1().StatefulSets(c.name).Delete(ctx, name, now)
	delete(c.replicas, name)
	for {
		left, err := c.api.CoreV1().Pods(c.name).List(ctx, metav1.ListOptions{LabelSelector: "app=" + name})
		must(t, err)
		if len(left.Items) == 0 {
			return
		}
		for i := range left.Items {
			c.forceDelete(ctx, &left.Items[i])
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// clear deletes everything that could affect the next cluster.
func (c *randomCluster) clear(ctx context.Context, t *testing.T) {
	t.Helper()
	for name := range c.replicas {
		c.drop(ctx, t, name)
	}
	for _, name := range c.nodes {
		must(t, c.api.CoreV1().Nodes().Delete(ctx, name, metav1.DeleteOptions{}))
	}
	volumes, err := c.api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	must(t, err)
	for _, v := range volumes.Items {
		if strings.HasPrefix(v.Name, c.name+"-") {
			must(t, c.api.CoreV1().PersistentVolumes().Delete(ctx, v.Name, metav1.DeleteOptions{}))
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
