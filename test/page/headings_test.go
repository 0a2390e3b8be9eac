package page

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// calmHeading matches the headings of the overview and of a namespace with one pod if they report no trouble.
var calmHeading = regexp.MustCompile(`nodes are Ready, and |: 1 of 1 pod is Ready|: no pods`)

// signedIncident is an incident whose viewers sign in over HTTPS. Each has a browser, because that remembers the token.
type signedIncident struct {
	incident
	pages    *story.SignedPages
	browsers map[string]browser
}

func newSignedIncident(t *testing.T, namespaces ...string) signedIncident {
	t.Helper()
	return withSignedPages(t, newIncident(t, story.FleetOptions{Nodes: 3}), namespaces...)
}

// withSignedPages creates the namespaces, and gives each an owner.
func withSignedPages(t *testing.T, plain incident, namespaces ...string) signedIncident {
	t.Helper()
	i := signedIncident{incident: plain, browsers: map[string]browser{}}
	must(t, i.world.SetMode("Confirm"))
	var err error
	i.pages, err = i.world.ServeSignedPages(i.ctx, namespaces...)
	must(t, err)
	t.Cleanup(i.pages.Stop)
	i.browsers[""] = i.browser
	for _, namespace := range namespaces {
		i.browsers[namespace] = open(i.ctx, t, i.chromium, laptop)
	}
	for _, b := range i.browsers {
		_, err := chromedp.Call(b.ctx, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true}) // It is self-signed.
		must(t, err)
	}
	return i
}

// heading loads a namespace's page as its owner, or the overview for "", and returns its heading.
func (i signedIncident) heading(t *testing.T, namespace string) string {
	t.Helper()
	path := "/fleet"
	if namespace != "" {
		path = "/namespaces/" + namespace
	}
	b := i.browsers[namespace]
	must(t, chromedp.Do(b.ctx, chromedp.Navigate(withoutRefresh(i.pages.URL(namespace, path)))))
	return evaluate[string](t, b, `document.querySelector("h1").textContent`)
}

// awaitHeading reloads a page until its heading matches, and saves it as a picture.
func (i signedIncident) awaitHeading(t *testing.T, namespace, pattern, picture string) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(time.Second) {
		got := i.heading(t, namespace)
		if regexp.MustCompile(pattern).MatchString(got) {
			i.browsers[namespace].screenshot(t, picture)
			return
		}
		if time.Now().After(end) {
			t.Fatalf("got the heading %q, want %q", got, pattern)
		}
	}
}

// pin runs a Deployment that only one node can run.
func (i incident) pin(t *testing.T, namespace, name, node string) {
	t.Helper()
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}
	template := onePodPerNode(selector)
	template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: node}
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: appsv1.DeploymentSpec{Selector: selector, Template: template}}
	_, err := i.world.Cluster.Admin.AppsV1().Deployments(namespace).Create(i.ctx, deployment, metav1.CreateOptions{})
	must(t, err)
	_, _, err = i.world.Kubectl(i.ctx, "-n", namespace, "rollout", "status", "deployment/"+name)
	must(t, err)
}

func TestNoAllClearAfterAnAPIOutage(t *testing.T) {
	i := newSignedIncident(t, "shop")
	i.pin(t, "shop", "web", "node-1")
	i.awaitHeading(t, "shop", "^shop: 1 of 1 pod is Ready", "outage-before")
	i.awaitHeading(t, "", "cannot be fenced|no case is open$", "outage-overview-before")
	i.world.Cluster.StopAPIServer()
	must(t, i.world.Nodes["node-1"].Machine.Hang("the pages are to notice it"))
	time.Sleep(40 * time.Second)                   // Longer than a page stays current, and than a Lease takes to be late.
	must(t, i.world.Cluster.StartAPIServer(i.ctx)) // The replicas retry their watches only later.
	for end, seen := time.Now().Add(4*time.Minute), map[string]bool{}; !seen["shop: 1 workload down"]; time.Sleep(200 * time.Millisecond) {
		for _, viewer := range []string{"", "shop"} {
			got := i.heading(t, viewer)
			if text := evaluate[string](t, i.browsers[viewer], `document.body.innerText`); calmHeading.MatchString(got) || containsText(text, "0 of 0 nodes") || containsText(text, "1 of 1 pod is Ready") {
				t.Fatalf("got an all-clear while node-1 is down:\n%s", text)
			}
			if !seen[got] {
				t.Log("heading:", got)
				i.browsers[viewer].screenshot(t, "outage-"+strings.NewReplacer(" ", "-", ":", "").Replace(got))
			}
			seen[got] = true
		}
		if time.Now().After(end) {
			t.Fatalf("got the headings %v, want the workload to be reported", seen)
		}
	}
}

func TestNoAllClearWhileAKubeletReportsNotReady(t *testing.T) {
	i := newSignedIncident(t, "blog", "shop")
	i.pin(t, "blog", "web", "node-1")
	i.pin(t, "shop", "web", "node-2")
	must(t, i.world.Nodes["node-1"].ToggleRuntime())
	must(t, i.world.Cluster.WaitNode(i.ctx, "node-1", "NotReady", func(n *corev1.Node) bool { return controlplane.Ready(n) == corev1.ConditionFalse }))
	i.awaitHeading(t, "blog", "^blog: 0 of 1 pod is Ready", "notready-affected")
	i.awaitHeading(t, "shop", "^shop: 1 of 1 pod is Ready", "notready-unaffected")
	if got := i.status(t, "-n", "blog"); !strings.Contains(got, "not listed yet") {
		t.Errorf("status of the affected namespace: got %s", got)
	}
	if got := i.status(t, "-n", "shop"); !strings.Contains(got, "1 of 1 pod is Ready") {
		t.Errorf("status of another namespace: got %s", got)
	}

	// The pod is evicted, as Kubernetes would do after 5 minutes. The kubelet cannot stop it, and its replacement fits no node.
	_, _, err := i.world.Kubectl(i.ctx, "-n", "blog", "delete", "pods", "--all", "--wait=false")
	must(t, err)
	i.awaitHeading(t, "blog", "^blog: 0 of 2 pods are Ready", "notready-evicted")
	i.awaitHeading(t, "", "^1 pod is on a failed node", "notready-evicted-overview")
	if got := i.status(t, "-n", "blog"); !strings.Contains(got, "0 of 2 pods are Ready. 1 pod is on a failed node. 1 pod is waiting for a node.") {
		t.Errorf("status after the eviction: got %s", got)
	}
	must(t, i.world.Nodes["node-1"].ToggleRuntime())
	i.awaitHeading(t, "blog", "^blog: 1 of 1 pod is Ready", "notready-over")
}

func TestEachOwnerOfAFullNodeIsTold(t *testing.T) {
	i := newSignedIncident(t, "analytics", "blog", "zoo")
	node := i.world.Nodes["node-1"]
	i.pin(t, "zoo", "gpu", node.Name)
	i.pin(t, "blog", "web", "node-2")
	must(t, i.world.PlaceMany(i.ctx, "analytics", "report-", node))
	since := time.Now()
	must(t, node.Machine.Hang("the pages are to show it"))
	i.awaitHeading(t, "analytics", "^analytics: 70 workloads down", "full-analytics")
	i.awaitHeading(t, "zoo", "^zoo: 1 workload down", "full-zoo")
	i.awaitHeading(t, "blog", "^blog: 1 of 1 pod is Ready", "full-blog")
	i.awaitHeading(t, "", "^1 node needs attention", "full-overview")

	must(t, node.Machine.PowerLoss("an operator fences it"))
	_, err := i.world.WaitCase(i.ctx, node, since, "evacuated", func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
	})
	must(t, err)
	i.browsers["zoo"].await(t, i.pages.URL("zoo", "/namespaces/zoo"), "nodes are available")
	i.awaitHeading(t, "zoo", "^zoo: 1 workload down", "full-zoo-pending")
	i.awaitHeading(t, "blog", "^blog: 1 of 1 pod is Ready", "full-blog")
	i.awaitHeading(t, "", "not restarted|needs attention", "full-overview-evacuated")
	if got := i.status(t, "-n", "zoo"); !strings.Contains(got, "deployment/gpu down") || strings.Contains(got, "not listed yet") {
		t.Errorf("status: got %s", got)
	}
}

// A machine loses power, and its Node is deleted before it is NotReady. Its StatefulSet stays down, because the volume is still attached.
func TestNodeThatIsDeletedEarlyLeavesAnOutage(t *testing.T) {
	i := withSignedPages(t, newIncidentWithGrace(t, story.FleetOptions{Nodes: 3}, time.Hour), "shop")
	node := i.world.Nodes["node-1"]
	must(t, i.world.Cluster.CreateStatefulSet(i.ctx, "shop", "db", node.Name))
	_, err := i.world.Cluster.WaitRunning(i.ctx, "shop", "db-0", "")
	must(t, err)
	i.awaitHeading(t, "shop", "^shop: 1 of 1 pod is Ready", "deleted-before")
	since := time.Now()
	must(t, node.Machine.PowerLoss("its Node is to be deleted"))
	_, err = i.world.WaitCase(i.ctx, node, since, "proved off", func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.Verdict != nil && fc.Status.Verdict.Kind == fencing.VerdictOff.String()
	})
	must(t, err)
	i.awaitHeading(t, "shop", "^shop: 0 of 1 pod is Ready", "deleted-still-ready")
	must(t, i.world.Cluster.Admin.CoreV1().Nodes().Delete(i.ctx, node.Name, metav1.DeleteOptions{}))
	closed, err := i.world.WaitCase(i.ctx, node, since, "closed", func(fc *v1alpha1.FencingCase) bool { return fc.Status.State == fencing.Closed.String() })
	must(t, err)
	if closed.Status.NotReadySince != nil || len(closed.Status.Workloads) != 1 {
		t.Fatalf("got %+v, want one workload of a node that was never NotReady", closed.Status)
	}
	i.awaitHeading(t, "shop", "^shop: 1 StatefulSet with lost pods", "deleted-namespace")
	i.awaitHeading(t, "", "^1 (StatefulSet with lost pods|workload has not restarted|node needs attention)", "deleted-overview")

	// The page finds the case behind newer ones only by a column that the API server prints.
	table, _, err := i.world.Kubectl(i.ctx, "get", "fencingcase", closed.Name, "-o", "wide")
	must(t, err)
	if !regexp.MustCompile(`UNRESOLVED\n.* true\s*$`).MatchString(table) {
		t.Errorf("want true in the column UNRESOLVED, got:\n%s", table)
	}
	must(t, i.world.StoreAll(i.ctx, v1alpha1.FencingCases, 42, func(n int) metav1.Object {
		later, now := closed.DeepCopy(), metav1.NowMicro()
		later.TypeMeta = metav1.TypeMeta{APIVersion: v1alpha1.GroupVersion.String(), Kind: "FencingCase"}
		later.ObjectMeta, later.Spec.NodeName = metav1.ObjectMeta{Name: fmt.Sprint("later-", n)}, "node-2"
		s, w := &later.Status, &later.Status.Workloads[0]
		s.OpenedAt, s.ClosedAt, s.Unresolved, s.VolumesWaitFor, s.Timeline = &now, &now, false, "", nil
		w.Name, w.DownSince, w.RunsSince, w.WaitsFor = "cache", &now, &now, ""
		return later
	}))
	i.browsers["shop"].await(t, i.pages.URL("shop", "/namespaces/shop"), "outages from 2 more node failures")
	i.awaitHeading(t, "shop", "^shop: 1 StatefulSet with lost pods", "deleted-behind-many")
	if got := i.status(t, "-n", "shop"); !strings.Contains(got, "statefulset/db lost pod db-0") {
		t.Errorf("status: got %s", got)
	}
}
