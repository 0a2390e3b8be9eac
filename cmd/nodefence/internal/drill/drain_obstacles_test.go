package drill

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
)

// clusterWithPod returns a busyCluster whose nodes have their host names as labels, and in which change has edited the pod web.
func clusterWithPod(t *testing.T, change func(*busyCluster, *corev1.Pod)) *busyCluster {
	t.Helper()
	c := newBusyCluster(t)
	c.change(func(n *corev1.Node) { n.Labels = map[string]string{corev1.LabelHostname: n.Name} }, "node-1", "node-2", "node-3")
	pods := corev1.SchemeGroupVersion.WithResource("pods")
	stored, err := c.objects.Get(pods, "default", "web")
	c.must(err)
	change(c, stored.(*corev1.Pod))
	c.must(c.objects.Update(pods, stored, "default"))
	return c
}

// volumeOn adds a volume to the pod that only the named nodes can use.
func volumeOn(source corev1.PersistentVolumeSource, nodes ...string) func(*busyCluster, *corev1.Pod) {
	return func(c *busyCluster, p *corev1.Pod) {
		term := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: nodes}}}
		c.must(c.objects.Add(&corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: corev1.PersistentVolumeSpec{
			PersistentVolumeSource: source, ClaimRef: &corev1.ObjectReference{Namespace: "default", Name: "data"},
			NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{term}}},
		}}))
		c.must(c.objects.Add(&corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "data"}, Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "data"}}))
		p.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}}
	}
}

// A bound pod would be down until the machine has been off and has booted again, and nobody would be told.
func TestDrainRefusesOnlyABoundPod(t *testing.T) {
	type change = func(*busyCluster, *corev1.Pod)
	local := corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: "/data"}}
	zonal := volumeOn(corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disk.example.com", VolumeHandle: "data"}}, "node-1", "node-3")
	selects := func(node string) change {
		return func(_ *busyCluster, p *corev1.Pod) {
			p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: node}
		}
	}
	named := func(nodes ...string) change {
		return func(_ *busyCluster, p *corev1.Pod) {
			required := &corev1.NodeSelector{}
			for _, node := range nodes {
				field := corev1.NodeSelectorRequirement{Key: metav1.ObjectNameField, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}
				required.NodeSelectorTerms = append(required.NodeSelectorTerms, corev1.NodeSelectorTerm{MatchFields: []corev1.NodeSelectorRequirement{field}})
			}
			p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
		}
	}
	third := func(edit func(*corev1.Node)) change {
		return func(c *busyCluster, _ *corev1.Pod) { c.change(edit, "node-3") }
	}
	dedicated := third(func(n *corev1.Node) {
		n.Spec.Taints = []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}}
	})
	tolerant := func(_ *busyCluster, p *corev1.Pod) {
		p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: "dedicated", Operator: corev1.TolerationOpExists})
	}
	antiAffinity := func(_ *busyCluster, p *corev1.Pod) {
		term := corev1.PodAffinityTerm{LabelSelector: &metav1.LabelSelector{}, TopologyKey: corev1.LabelHostname}
		p.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}}
	}
	hiddenVolumes := func(c *busyCluster, _ *corev1.Pod) {
		c.fake.PrependReactor("get", "persistentvolumes", func(a clienttesting.Action) (bool, runtime.Object, error) {
			return true, nil, apierrors.NewForbidden(a.GetResource().GroupResource(), "data", errors.New("no permission"))
		})
	}
	const bound = "would be down until node-1 returns: default/web"
	for name, k := range map[string]struct {
		changes []change
		// refusal is a part of the error, or empty if the pod is evicted.
		refusal string
	}{
		"a local volume":                    {[]change{volumeOn(local, "node-1")}, bound},
		"a node selector":                   {[]change{selects("node-1")}, bound},
		"an affinity for the name":          {[]change{named("node-1")}, bound},
		"affinity and volume exclude all":   {[]change{zonal, named("node-1", "node-2")}, bound},
		"the zone's other node is down":     {[]change{zonal, third(func(n *corev1.Node) { n.Status.Conditions[0].Status = corev1.ConditionUnknown })}, bound},
		"the zone's other node is cordoned": {[]change{zonal, third(func(n *corev1.Node) { n.Spec.Unschedulable = true })}, bound},
		"the zone's other node repels it":   {[]change{zonal, dedicated}, bound},
		"the volume may not be read":        {[]change{zonal, hiddenVolumes}, "not checked"},
		"a zonal volume":                    {[]change{zonal}, ""},
		"a tolerated taint":                 {[]change{zonal, dedicated, tolerant}, ""},
		"an affinity for two nodes":         {[]change{named("node-1", "node-2")}, ""},
		"anti-affinity":                     {[]change{antiAffinity}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clusterWithPod(t, func(c *busyCluster, p *corev1.Pod) {
					for _, change := range k.changes {
						change(c, p)
					}
				})
				d := c.drainingDrill("Confirm")
				d.otherFlags = " --fault hang"
				_, err := d.run(t.Context())
				if got := c.state(); got != inService {
					t.Errorf("got the state %q afterwards, want %q", got, inService)
				}
				if k.refusal == "" {
					if err != nil || c.evictions != 1 {
						t.Errorf("got %d evictions and the error %v, want one eviction and a drill", c.evictions, err)
					}
					return
				}
				const alternative = "\n  kubectl drain node-1 --ignore-daemonsets --delete-emptydir-data\n  nodefence drill node-1 --fault hang\n  kubectl uncordon node-1"
				if got := fmt.Sprint(err); c.evictions > 0 || !strings.Contains(got, k.refusal) || !strings.HasSuffix(got, alternative) {
					t.Errorf("got %d evictions and the error %v, want none, and an error with %q and the alternative", c.evictions, err, k.refusal)
				}
			})
		})
	}
}

// drillWithRefusals runs a drill whose evictions are all refused. The pod leaves by itself that long after the first refusal, or never
// for zero. It returns the error or the cause of the verdict, and everything that the user has read.
func drillWithRefusals(t *testing.T, refusal error, leavesAfter time.Duration) (outcome, shown string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCluster(t)
		var first sync.Once
		var leaving *time.Timer
		c.fake.PrependReactor("create", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
			first.Do(func() {
				if leavesAfter > 0 {
					leaving = time.AfterFunc(leavesAfter, func() {
						c.must(c.objects.Delete(corev1.SchemeGroupVersion.WithResource("pods"), "default", "web"))
					})
				}
			})
			return true, nil, refusal
		})
		d := c.drainingDrill("Confirm")
		var progress strings.Builder
		d.progress = &progress
		d.timeout = 5 * time.Minute
		r, err := d.run(t.Context())
		if leaving != nil {
			leaving.Stop()
		}
		if outcome = fmt.Sprint(err); err == nil {
			outcome = r.Cause
		}
		shown = progress.String() + outcome
		if got := c.state(); got != inService {
			t.Errorf("got the state %q after the drill, want %q", got, inService)
		}
	})
	return outcome, shown
}

// An operator's webhook can deny an eviction, and then move the pod itself. That needs the cordon to stay.
func TestDrainRetriesAndNamesEachRefusal(t *testing.T) {
	budget := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
	budget.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "The disruption budget shop-db needs 2 healthy pods"}}
	for cause, refusal := range map[string]error{
		"shop-db":     budget,
		"webhook":     apierrors.NewInternalError(errors.New("a webhook denied the request")),
		"terminating": apierrors.NewForbidden(corev1.Resource("pods"), "web", errors.New("the namespace is terminating")),
	} {
		if got, shown := drillWithRefusals(t, refusal, 2*time.Minute); got != "NoFault" || strings.Count(shown, cause) != 1 {
			t.Errorf("%s: got %q, want a drill that names the cause once, and then waits for the fault:\n%s", cause, got, shown)
		}
		got, shown := drillWithRefusals(t, refusal, 0)
		if !strings.Contains(got, "(default/web) within --timeout") || !strings.Contains(got, cause) || strings.Count(shown, cause) != 2 {
			t.Errorf("%s: want the cause once in the progress, and with the pod in the error:\n%s", cause, shown)
		}
	}
}

func TestDrainOutlastsAFailedList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newBusyCluster(t)
		var until time.Time
		c.afterEviction = func() { until = time.Now().Add(10 * time.Second) }
		c.fake.PrependReactor("list", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
			return time.Now().Before(until), nil, apierrors.NewServiceUnavailable("the API server is restarting")
		})
		if r, err := c.drainingDrill("Confirm").run(t.Context()); err != nil || r.Cause != "NoFault" {
			t.Errorf("got the error %v, want a drill that gets as far as waiting for the fault", err)
		}
	})
}
