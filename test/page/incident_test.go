package page

import (
	"context"
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// incident is a real cluster, seen through a browser and through the status command.
type incident struct {
	ctx      context.Context
	world    *story.World
	fleet    *story.Fleet
	chromium string
	browser
}

func newIncident(t *testing.T, fleet story.FleetOptions) incident {
	t.Helper()
	return newIncidentWithGrace(t, fleet, shortGrace)
}

// newIncidentWithGrace returns an incident in which Kubernetes marks an unresponsive node NotReady after the given time.
func newIncidentWithGrace(t *testing.T, fleet story.FleetOptions, grace time.Duration) incident {
	t.Helper()
	if testing.Short() {
		t.Skip("needs the control plane; skipped with -short")
	}
	i := incident{chromium: peers.Require(t, "chromium")}
	i.ctx, i.world, i.fleet = worldWithGrace(t, fleet, grace)
	i.browser = open(i.ctx, t, i.chromium, laptop)
	return i
}

// pageCounts returns the numbers that a viewer sees on the current page: the tiles on the map, and the workloads below the title.
func (i incident) pageCounts(t *testing.T) inspect.Counts {
	t.Helper()
	tiles := func(class string) int {
		return evaluate[int](t, i.browser, `document.querySelectorAll("a.tile.`+class+`").length`)
	}
	impact := evaluate[string](t, i.browser, `document.querySelector(".sum")?.innerText ?? ""`)
	number := func(words string) (n int) {
		if found := regexp.MustCompile(`(\d+) ` + words).FindStringSubmatch(impact); found != nil {
			n, _ = strconv.Atoi(found[1]) // It matched as digits.
		}
		return n
	}
	return inspect.Counts{
		NeedAttention: tiles("attention"), InProgress: tiles("progress"), CanWait: tiles("resting"),
		WorkloadsDown: number(`workloads? \w+ down`), WorkloadsDegraded: number(`workloads? \w+ degraded`), WorkloadsPodsLost: number(`StatefulSets? \w+ lost pods`),
	}
}

// status runs the status command, and joins the lines that it has wrapped.
func (i incident) status(t *testing.T, args ...string) string {
	t.Helper()
	out, _, err := i.world.RunCLI(i.ctx, append([]string{"status"}, args...)...)
	must(t, err)
	return strings.Join(strings.Fields(out), " ")
}

// awaitCounts waits until the overview shows the counts of a state that lasts. It then checks that the status command has the same
// counts, title, advice and commands, and returns the text of both.
func (i incident) awaitCounts(t *testing.T, want inspect.Counts) (page, status string) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		page = i.visit(t, i.world.PageURL())
		got := i.pageCounts(t)
		if got == want {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("got %+v on the page, want %+v:\n%s", got, want, page)
		}
	}
	var parsed inspect.Status
	must(t, json.Unmarshal([]byte(i.status(t, "-o", "json")), &parsed))
	if parsed.Counts != want {
		t.Errorf("got %+v from status, want the page's %+v", parsed.Counts, want)
	}
	status = i.status(t)
	withoutCluster := regexp.MustCompile(` --kubeconfig \S+`).ReplaceAllString(status, "")
	const shared = `[...document.querySelectorAll("h1, .attention .command, .attention p:has(+ .run)")].map((e) => e.textContent)`
	for _, text := range evaluate[[]string](t, i.browser, shared) {
		if !strings.Contains(withoutCluster, text) {
			t.Errorf("status lacks the page's %q:\n%s", text, status)
		}
	}
	return page, status
}

// showOnEachScreen checks and photographs the overview on every screen.
func (i incident) showOnEachScreen(t *testing.T, name string) {
	t.Helper()
	for _, s := range screens {
		t.Run(s.name, func(t *testing.T) {
			b := open(t.Context(), t, i.chromium, s)
			b.visit(t, i.world.PageURL())
			b.checkWidth(t)
			b.checkOnFirstScreen(t, ".workloads")
			b.screenshot(t, name+"-"+s.name)
		})
	}
}

func TestThirtyFailedNodes(t *testing.T) {
	i := newIncident(t, story.FleetOptions{Nodes: 45, PodsEach: 1, Domains: 3})
	i.await(t, i.world.PageURL(), "48 of 48 nodes are Ready")
	i.fleet.Disconnect(30)
	page, _ := i.awaitCounts(t, inspect.Counts{NeedAttention: 30, WorkloadsDown: 30})
	if !containsText(page, "30 nodes need attention") || !containsText(page, "18 of 48 nodes are Ready") || strings.Count(page, "nodefence confirm-off") != 1 || strings.Contains(page, "confirm-off fleet-") {
		t.Errorf("want 30 nodes, and one command that names none of them, got:\n%s", page)
	}
	i.checkOnFirstScreen(t, ".command", ".legend")
	i.showOnEachScreen(t, "thirty")
}

func TestObserveMode(t *testing.T) {
	i := newIncident(t, story.FleetOptions{Nodes: 3})
	must(t, i.world.SetMode("Observe"))
	must(t, i.world.Place(i.ctx, "db", i.world.Nodes["node-1"]))
	i.await(t, i.world.PageURL(), inspect.ObserveNotice)
	must(t, i.world.Nodes["node-1"].Machine.PowerLoss("the pages are to show it"))
	for end, page := time.Now().Add(3*time.Minute), ""; !containsText(page, "would act on this node") && time.Now().Before(end); time.Sleep(time.Second) {
		page = i.visit(t, i.world.PageURL())
		for _, text := range []string{page, i.status(t)} {
			if containsText(text, "will taint") || containsText(text, "failing over") || !containsText(text, inspect.ObserveNotice) {
				t.Fatalf("want the mode, and no promise of a failover, got:\n%s", text)
			}
		}
	}
	i.awaitCounts(t, inspect.Counts{NeedAttention: 1, WorkloadsPodsLost: 1})
	i.showOnEachScreen(t, "observe")
}

// onePodPerNode returns a template whose pods run apart, on the three nodes that have kubelets. They wait for a failed node for an hour.
func onePodPerNode(selector *metav1.LabelSelector) corev1.PodTemplateSpec {
	apart := &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: selector, TopologyKey: corev1.LabelHostname}}}
	withKubelet := &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
		MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{"node-1", "node-2", "node-3"}}},
	}}}}
	return corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: selector.MatchLabels},
		Spec: corev1.PodSpec{
			Affinity:    &corev1.Affinity{PodAntiAffinity: apart, NodeAffinity: withKubelet},
			Tolerations: []corev1.Toleration{{Key: corev1.TaintNodeUnreachable, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: ptr.To[int64](3600)}},
			Containers:  []corev1.Container{{Name: "main", Image: "registry.invalid/app"}},
		},
	}
}

func TestStatefulSetWithThreeReplicas(t *testing.T) {
	i := newIncident(t, story.FleetOptions{Nodes: 3})
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "kafka"}}
	_, err := i.world.Cluster.Admin.AppsV1().StatefulSets("default").Create(i.ctx, &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Name: "kafka"},
		Spec:       appsv1.StatefulSetSpec{Replicas: ptr.To[int32](3), Selector: selector, Template: onePodPerNode(selector)},
	}, metav1.CreateOptions{})
	must(t, err)
	on, err := i.world.Cluster.WaitRunning(i.ctx, "default", "kafka-2", "") // It starts last.
	must(t, err)
	i.world.Nodes[on].BMC.Unreachable(true)
	must(t, i.world.Nodes[on].Machine.PowerLoss("the pages are to show it"))
	page, status := i.awaitCounts(t, inspect.Counts{NeedAttention: 1, WorkloadsPodsLost: 1})
	for _, text := range []string{page, status} {
		if !strings.Contains(text, "default statefulset/kafka (pod kafka-2)") || strings.Contains(text, "Down for") || strings.Contains(text, "workload is down") {
			t.Errorf("want the lost pod named, and no workload called down, got:\n%s", text)
		}
	}
	i.showOnEachScreen(t, "replicas")
	evaluate[bool](t, i.browser, `document.querySelector(".workloads a").click(); true`)
	i.until(t, shows("default: 1 StatefulSet with lost pods"))
}
