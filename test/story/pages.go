package story

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/test/controlplane"
)

// Pages fails two nodes together with their BMCs, and signs in to the web pages over HTTPS. A fleet viewer and a workload owner
// must each see the counts of their status command, and nothing that their permissions do not cover.
func Pages(ctx context.Context, w *World, first, second, healthy *Node) error {
	w.Timeline.Title("Two users follow an outage on the web pages", "One may view the fleet, and the other only the namespace shop.")
	o, err := w.newOwner(ctx, "shop")
	if err != nil {
		return err
	}
	stop, err := o.openPage(ctx)
	if err != nil {
		return err
	}
	defer stop()
	viewer, err := w.newFleetViewer(ctx)
	if err != nil {
		return err
	}
	if err := w.placeForPages(ctx, first, second, healthy); err != nil {
		return err
	}
	since := time.Now()
	for _, n := range []*Node{first, second} {
		n.BMC.Unreachable(true)
		w.fail(n, "%s loses power, and its BMC stops responding", n.Machine.PowerLoss)
	}
	for _, n := range []*Node{first, second} {
		if _, err := w.WaitCase(ctx, n, since, "held", heldFor("Unreachable", "Storm")); err != nil {
			return err
		}
	}
	if err := o.viewFleet(ctx, viewer); err != nil {
		return err
	}
	return o.viewNamespace(ctx, first.BMC.Address(), second.BMC.Address(), "ledger", "/fleet")
}

// account is a ServiceAccount's token, and a kubeconfig that has it.
type account struct{ token, kubeconfig string }

// newFleetViewer returns an account that may run status and view the fleet's pages, but not list pods.
func (w *World) newFleetViewer(ctx context.Context) (account, error) {
	const name = "fleet-viewer"
	api := w.Cluster.Admin
	if _, err := api.CoreV1().ServiceAccounts(metav1.NamespaceDefault).Create(ctx, &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: name}}, metav1.CreateOptions{}); err != nil {
		return account{}, err
	}
	for _, role := range []string{"nodefence-viewer", "nodefence-page-reader"} {
		_, err := api.RbacV1().ClusterRoleBindings().Create(ctx, &rbacv1.ClusterRoleBinding{
			ObjectMeta: metav1.ObjectMeta{GenerateName: role + "-"}, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: role},
			Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: metav1.NamespaceDefault, Name: name}},
		}, metav1.CreateOptions{})
		if err != nil {
			return account{}, err
		}
	}
	cfg, err := w.Cluster.ServiceAccountConfig(ctx, metav1.NamespaceDefault, name)
	if err != nil {
		return account{}, err
	}
	a := account{token: cfg.BearerToken, kubeconfig: filepath.Join(w.Cluster.Dir, name+".kubeconfig")}
	return a, controlplane.WriteKubeconfig(cfg, a.kubeconfig)
}

// placeForPages runs a workload of each extent in shop, and a StatefulSet in another namespace.
func (w *World) placeForPages(ctx context.Context, first, second, healthy *Node) error {
	for _, s := range []struct{ namespace, name, node string }{{"shop", "db", first.Name}, {metav1.NamespaceDefault, "ledger", second.Name}} {
		if err := w.Cluster.CreateStatefulSet(ctx, s.namespace, s.name, s.node); err != nil {
			return err
		}
		on, err := w.Cluster.WaitRunning(ctx, s.namespace, s.name+"-0", "")
		if err != nil {
			return err
		}
		if on != s.node {
			return failf("pod %s-0 runs on %s, want %s", s.name, on, s.node)
		}
	}
	if err := w.runOnEach(ctx, "shop", "web", first.Name, healthy.Name); err != nil {
		return err
	}
	return w.runOnEach(ctx, "shop", "api", first.Name, second.Name)
}

// runOnEach runs a Deployment with one pod on each of the nodes, and waits until they are ready.
func (w *World) runOnEach(ctx context.Context, namespace, name string, nodes ...string) error {
	labels := map[string]string{"app": name}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	onNodes := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: nodes}}}
	deployments := w.Cluster.Admin.AppsV1().Deployments(namespace)
	_, err := deployments.Create(ctx, &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: appsv1.DeploymentSpec{
		Replicas: new(int32(len(nodes))), Selector: selector,
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{
			AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: name, Image: "lab/" + name + ":1"}},
			Affinity: &corev1.Affinity{
				NodeAffinity:    &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{onNodes}}},
				PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{LabelSelector: selector, TopologyKey: corev1.LabelHostname}}},
			},
		}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	return w.retry(ctx, "deployment "+name, func() error {
		d, err := deployments.Get(ctx, name, metav1.GetOptions{})
		if err == nil && int(d.Status.ReadyReplicas) != len(nodes) {
			return failf("deployment %s has %d ready pods, want %d", name, d.Status.ReadyReplicas, len(nodes))
		}
		return err
	})
}

// viewFleet compares the overview with status, and follows its link to the namespace.
func (o *owner) viewFleet(ctx context.Context, viewer account) error {
	want := inspect.Counts{NeedAttention: 2, WorkloadsDown: 1, WorkloadsDegraded: 1, WorkloadsPodsLost: 2}
	err := o.w.retry(ctx, "the overview to agree with status", func() error {
		var status inspect.Status
		if err := o.w.readJSON(ctx, &status, "status", "--kubeconfig", viewer.kubeconfig); err != nil {
			return err
		}
		page, err := o.browse(ctx, viewer.token, "/", http.StatusOK, `href="/fleet/namespaces/shop"`)
		if shown := countsOn(page); err == nil && (shown != status.Counts || shown != want) {
			return failf("the overview counts %+v and status %+v, want %+v:\n%s", shown, status.Counts, want, page)
		}
		return err
	})
	if err != nil {
		return err
	}
	page, err := o.browse(ctx, viewer.token, "/fleet/namespaces/shop", http.StatusOK, "Lost pod db-0", `href="/fleet/cases/`)
	if err != nil {
		return err
	}
	if err := o.compareNamespace(ctx, page, "--kubeconfig", viewer.kubeconfig); err != nil {
		return err
	}
	if _, err := o.browse(ctx, viewer.token, "/namespaces/shop", http.StatusForbidden, `href="/fleet"`); err != nil {
		return err
	}
	_, err = o.browse(ctx, "", "/fleet", http.StatusUnauthorized, "<style>", "to sign in")
	return err
}

// viewNamespace compares the owner's page with status --namespace, and checks that the page has none of the secrets.
func (o *owner) viewNamespace(ctx context.Context, secrets ...string) error {
	page, err := o.browse(ctx, o.token, "/namespaces/shop", http.StatusOK, "Lost pod db-0", "Degraded (lost 1 of 2 pods)")
	if err != nil {
		return err
	}
	if err := o.compareNamespace(ctx, page, append(o.pageFlags(), "--kubeconfig", o.kubeconfig)...); err != nil {
		return err
	}
	for _, secret := range secrets {
		if strings.Contains(page, secret) {
			return failf("the owner's page reveals %q:\n%s", secret, page)
		}
	}
	if _, err := o.browse(ctx, o.token, "/namespaces/shop/style.css", http.StatusOK); err != nil {
		return err
	}
	for path, advice := range map[string]string{"/": "Choose a namespace", "/fleet/namespaces/shop": "nodefence-page-reader", "/namespaces/shpo": "Check the spelling"} {
		if _, err := o.browse(ctx, o.token, path, http.StatusForbidden, "<style>", advice, "/namespaces/NAME"); err != nil {
			return err
		}
	}
	return nil
}

// compareNamespace compares the counts on the namespace's page with those of status --namespace.
func (o *owner) compareNamespace(ctx context.Context, page string, flags ...string) error {
	var status inspect.Outages
	if err := o.w.readJSON(ctx, &status, append([]string{"status", "-n", o.namespace}, flags...)...); err != nil {
		return err
	}
	a := inspect.CountAffected(status.Down)
	reported := inspect.Counts{WorkloadsDown: a.Down, WorkloadsDegraded: a.Degraded, WorkloadsPodsLost: a.PodsLost}
	want := inspect.Counts{WorkloadsDown: 1, WorkloadsDegraded: 1, WorkloadsPodsLost: 1}
	if shown := countsOn(page); shown != reported || shown != want || status.Unlisted {
		return failf("the namespace's page counts %+v and status %+v, want %+v and no unlisted workloads:\n%s", shown, reported, want, page)
	}
	return nil
}

// readJSON decodes the JSON output of a nodefence command.
func (w *World) readJSON(ctx context.Context, into any, args ...string) error {
	out, err := output(ctx, w.binary, append(args, "-o", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), into)
}

// browse loads a page as a browser does, with the token as its password, and checks the status and some contents.
func (o *owner) browse(ctx context.Context, token, path string, status int, contents ...string) (string, error) {
	client, err := rest.HTTPClientFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{CAFile: o.pageCA}})
	if err != nil {
		return "", err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, o.pageURL+path, http.NoBody)
	if err != nil {
		return "", err
	}
	request.Header.Set("Accept", "text/html")
	if token != "" {
		request.SetBasicAuth("anyone", token)
	}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return "", fmt.Errorf("GET %s: %w", path, err)
	}
	missing := slices.DeleteFunc(contents, func(want string) bool { return bytes.Contains(body, []byte(want)) })
	if response.StatusCode != status || len(missing) > 0 {
		return "", failf("GET %s: got %s without %q, want status %d:\n%s", path, response.Status, missing, status, body)
	}
	return html.UnescapeString(string(body)), nil
}

// countsOn returns the first number that a page gives for each count.
func countsOn(page string) inspect.Counts {
	count := func(pattern string) (n int) {
		if found := regexp.MustCompile(`(\d+) ` + pattern).FindStringSubmatch(page); found != nil {
			n, _ = strconv.Atoi(found[1]) // The pattern matched only digits.
		}
		return n
	}
	return inspect.Counts{
		NeedAttention: count(`nodes? needs? attention`), WorkloadsDown: count(`workloads? (is |are )?down`),
		WorkloadsDegraded: count(`workloads? (is |are )?degraded`), WorkloadsPodsLost: count(`StatefulSets? (has|have|with) lost pods`),
	}
}
