package page

import (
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
	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

var allClear = regexp.MustCompile(`^(No action needed now|[a-z]+: no )`)

// signedIncident is an incident whose viewers sign in over HTTPS. Each has a browser, because that remembers the token.
type signedIncident struct {
	incident
	pages    *story.SignedPages
	browsers map[string]browser
}

func newSignedIncident(t *testing.T, namespaces ...string) signedIncident {
	t.Helper()
	i := signedIncident{incident: newIncident(t, story.FleetOptions{Nodes: 3}), browsers: map[string]browser{}}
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
	i.awaitHeading(t, "shop", "^shop: no ", "outage-before")
	i.awaitHeading(t, "", "cannot be fenced|^No action", "outage-overview-before")
	i.world.Cluster.StopAPIServer()
	must(t, i.world.Nodes["node-1"].Machine.Hang("the pages are to notice it"))
	time.Sleep(40 * time.Second)                   // Longer than a page stays current, and than a Lease takes to be late.
	must(t, i.world.Cluster.StartAPIServer(i.ctx)) // The replicas retry their watches only later.
	for end, seen := time.Now().Add(4*time.Minute), map[string]bool{}; !seen["shop: 1 workload down"]; time.Sleep(200 * time.Millisecond) {
		for _, viewer := range []string{"", "shop"} {
			got := i.heading(t, viewer)
			if text := evaluate[string](t, i.browsers[viewer], `document.body.innerText`); allClear.MatchString(got) || containsText(text, "0 of 0 nodes") || containsText(text, "No case is open\n") {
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
	i.awaitHeading(t, "blog", "^blog: a node failure may affect workloads", "notready-affected")
	i.awaitHeading(t, "shop", "^shop: no ", "notready-unaffected")
	if got := i.status(t, "-n", "blog"); !strings.Contains(got, "not listed yet") {
		t.Errorf("status of the affected namespace: got %s", got)
	}
	if got := i.status(t, "-n", "shop"); !strings.Contains(got, "none of its pods is on a failed node") {
		t.Errorf("status of another namespace: got %s", got)
	}
	must(t, i.world.Nodes["node-1"].ToggleRuntime())
	i.awaitHeading(t, "blog", "^blog: no ", "notready-over")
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
	i.awaitHeading(t, "blog", "^blog: no ", "full-blog")
	i.awaitHeading(t, "", "^1 node needs attention", "full-overview")

	must(t, node.Machine.PowerLoss("an operator fences it"))
	_, err := i.world.WaitCase(i.ctx, node, since, "evacuated", func(fc *v1alpha1.FencingCase) bool {
		return fc.Status.Taint != nil && fc.Status.Taint.EvacuatedAt != nil
	})
	must(t, err)
	i.browsers["zoo"].await(t, i.pages.URL("zoo", "/namespaces/zoo"), "nodes are available")
	i.awaitHeading(t, "zoo", "^zoo: 1 workload down", "full-zoo-pending")
	i.awaitHeading(t, "blog", "^blog: no ", "full-blog")
	i.awaitHeading(t, "", "not restarted|needs attention", "full-overview-evacuated")
	if got := i.status(t, "-n", "zoo"); !strings.Contains(got, "deployment/gpu down") || strings.Contains(got, "not listed yet") {
		t.Errorf("status: got %s", got)
	}
}
