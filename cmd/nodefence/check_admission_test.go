package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/installation"
)

// weakFindings returns the findings of check --cluster whose subject has the prefix. It checks that all of them are weak.
func weakFindings(t *testing.T, prefix string, api *clitest.APIServer) (found []string) {
	t.Helper()
	api.Set("POST /apis/authorization.k8s.io/v1/subjectaccessreviews", clitest.Text(`{"apiVersion":"authorization.k8s.io/v1","kind":"SubjectAccessReview"}`))
	api.Set("POST *", clitest.NotFound)
	out, errs, _ := run(t, "check", clitest.File(t, "nodefence.yaml", portableConfig), "--cluster", "--strict", "-o", "json", "--kubeconfig", api.Kubeconfig)
	var findings []installation.Finding
	if err := json.Unmarshal([]byte(out), &findings); err != nil || len(findings) == 0 {
		t.Fatalf("got error %v, want findings:\n%s%s", err, errs, out)
	}
	for _, f := range findings {
		if !strings.HasPrefix(f.What, prefix) {
			continue
		}
		if f.Status != installation.Weak {
			t.Errorf("got %+v, want a weak finding, which does not affect the exit status", f)
		}
		found = append(found, f.What+": "+f.Message+"; "+f.Remedy)
	}
	return found
}

const (
	validatingPath = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
	mutatingPath   = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
	slicesPath     = "/apis/discovery.k8s.io/v1/namespaces/policy/endpointslices"
	// nodeWebhook fails closed by default.
	nodeWebhook = `{"name":"validate.example.com","clientConfig":{"service":{"namespace":"policy","name":"engine"}},"objectSelector":{},
		"rules":[{"apiGroups":[""],"apiVersions":["v1"],"resources":["nodes"],"operations":["UPDATE"]}]}`
	readyOnNode2 = `{"nodeName":"node-2","conditions":{"ready":true}}`
)

func webhookList(webhooks ...string) clitest.Response {
	return clitest.Text(`{"items":[{"metadata":{"name":"policies"},"webhooks":[` + strings.Join(webhooks, ",") + `]}]}`)
}

// engineSlices returns an EndpointSlice of the Service engine for each endpoint, and one of another Service.
func engineSlices(endpoints ...string) clitest.Response {
	const slice = `{"metadata":{"labels":{"kubernetes.io/service-name":%q}},"endpoints":[%s]}`
	items := []string{fmt.Sprintf(slice, "other", `{"nodeName":"node-9"}`)}
	for _, e := range endpoints {
		items = append(items, fmt.Sprintf(slice, "engine", e))
	}
	return clitest.Text(`{"items":[` + strings.Join(items, ",") + `]}`)
}

// clusterWithWebhook serves nodeWebhook with one endpoint, unless the routes say otherwise.
func clusterWithWebhook(t *testing.T, routes clitest.Routes) *clitest.APIServer {
	t.Helper()
	all := clitest.Routes{validatingPath: webhookList(nodeWebhook), mutatingPath: webhookList(), slicesPath: engineSlices(readyOnNode2)}
	maps.Copy(all, routes)
	return clitest.NewAPIServer(t, all)
}

func TestCheckWarnsOfAWebhookThatBlocksItsOwnFailover(t *testing.T) {
	const noTaint, noDeletion = "runs only on node-2; if that node fails, nothing can taint it", "its pods cannot be deleted"
	edited := func(oldNew ...string) clitest.Routes {
		return clitest.Routes{validatingPath: webhookList(strings.NewReplacer(oldNew...).Replace(nodeWebhook))}
	}
	with := func(field string) []string { return []string{`"objectSelector":{}`, field} }
	scoped := func(scope string) []string { return []string{`"resources"`, `"scope":"` + scope + `","resources"`} }
	endpoints := func(all ...string) clitest.Routes { return clitest.Routes{slicesPath: engineSlices(all...)} }
	nodes := func(n int) clitest.Routes {
		return clitest.Routes{"/api/v1/nodes": clitest.List("v1", "Node", slices.Repeat([]corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "node-2"}}}, n)...)}
	}
	forPods := []string{"nodes", "pods", "UPDATE", "DELETE"}
	someNamespaces := with(`"namespaceSelector":{"matchExpressions":[{"key":"kubernetes.io/metadata.name","operator":"NotIn","values":["policy"]}]}`)
	for name, c := range map[string]struct {
		routes clitest.Routes
		want   string
	}{
		"the remedies":           {nil, "Service engine in policy on a second node, or exempt nodefence in the webhook's matchConditions"},
		"it fails closed":        {edited(with(`"failurePolicy":"Fail"`)...), noTaint},
		"it fails open":          {edited(with(`"failurePolicy":"Ignore"`)...), ""},
		"it mutates":             {clitest.Routes{validatingPath: webhookList(), mutatingPath: webhookList(nodeWebhook)}, "validate.example.com: this webhook of MutatingWebhookConfiguration policies"},
		"it has a URL":           {edited(`"service":{"namespace":"policy","name":"engine"}`, `"url":"https://policy.example.com"`), ""},
		"it selects labels":      {edited(with(`"objectSelector":{"matchLabels":{"a":"b"}}`)...), ""},
		"it selects expressions": {edited(with(`"objectSelector":{"matchExpressions":[{"key":"a","operator":"Exists"}]}`)...), ""},
		"it has a condition":     {edited(with(`"matchConditions":[{"name":"a","expression":"true"}]`)...), ""},

		"wildcards":                 {edited(`[""]`, `["*"]`, "v1", "*", "nodes", "*", "UPDATE", "*"), noTaint},
		"all subresources":          {edited("nodes", "*/*"), noTaint},
		"all subresources of Nodes": {edited("nodes", "nodes/*"), noTaint},
		"only subresources":         {edited(`"nodes"`, `"nodes/proxy","*/scale"`), ""},
		"another resource":          {edited("nodes", "secrets"), ""},
		"another group":             {edited(`[""]`, `["storage.example.com"]`), ""},
		"another version":           {edited("v1", "v1beta1"), ""},
		"Node deletions":            {edited("UPDATE", "DELETE"), ""},
		"pod updates":               {edited("nodes", "pods"), ""},
		"pod deletions":             {edited(forPods...), noDeletion},
		"Nodes in cluster scope":    {edited(scoped("Cluster")...), noTaint},
		"pods in cluster scope":     {edited(append(scoped("Cluster"), forPods...)...), ""},
		"all that is namespaced":    {edited(append(scoped("Namespaced"), "nodes", "*", "UPDATE", "*")...), noDeletion},
		"Nodes and some namespaces": {edited(someNamespaces...), noTaint},
		"pods in some namespaces":   {edited(append(forPods, someNamespaces...)...), "its pods in the webhook's namespaces"},

		"endpoints on two nodes":      {endpoints(readyOnNode2, `{"nodeName":"node-3"}`, readyOnNode2), ""},
		"two endpoints on one node":   {endpoints(readyOnNode2, readyOnNode2), noTaint},
		"the second is not ready":     {endpoints(readyOnNode2, `{"nodeName":"node-3","conditions":{"ready":false}}`), noTaint},
		"no ready condition":          {endpoints(`{"nodeName":"node-2"}`), noTaint},
		"the second has no node":      {endpoints(readyOnNode2, `{}`), ""},
		"the only one has no node":    {endpoints(`{}`), ""},
		"no endpoints":                {endpoints(), ""},
		"the cluster has one node":    {nodes(1), ""},
		"the cluster has two nodes":   {nodes(2), noTaint},
		"the nodes are forbidden":     {clitest.Routes{"/api/v1/nodes": clitest.Forbidden}, noTaint},
		"the webhooks are forbidden":  {clitest.Routes{validatingPath: clitest.Forbidden, mutatingPath: clitest.Forbidden}, "admission webhooks: not checked: it is forbidden"},
		"the endpoints are forbidden": {clitest.Routes{slicesPath: clitest.Forbidden}, "validate.example.com: not checked: it is forbidden"},
	} {
		got := weakFindings(t, "admission webhook", clusterWithWebhook(t, c.routes))
		switch {
		case c.want == "" && len(got) > 0:
			t.Errorf("%s: got %q, want no finding", name, got)
		case c.want != "" && (len(got) != 1 || !strings.Contains(got[0], c.want)):
			t.Errorf("%s: got %q, want one finding with %q", name, got, c.want)
		}
	}
}

func TestCheckReportsEveryWebhookThatItCanRead(t *testing.T) {
	api := clusterWithWebhook(t, clitest.Routes{validatingPath: clitest.Forbidden, mutatingPath: clitest.Computed(func(r *http.Request) clitest.Response {
		if r.URL.Query().Get("continue") == "" {
			return clitest.Text(`{"metadata":{"continue":"2"},"items":[{"webhooks":[` + nodeWebhook + `]}]}`)
		}
		return webhookList(strings.Replace(nodeWebhook, "validate.", "second.", 1))
	})})
	got := weakFindings(t, "admission webhook", api)
	if len(got) != 3 || !strings.Contains(got[1], "second.example.com") || !strings.Contains(got[2], "not checked") {
		t.Errorf("got %q, want the webhooks of both pages, and a note about the forbidden ones", got)
	}
	if reads := slices.DeleteFunc(api.Requests(), func(r string) bool { return r != "GET "+slicesPath }); len(reads) != 1 {
		t.Errorf("got %d reads of the endpoints, want 1", len(reads))
	}
}

// The production checklist relies on this command, and the leader may already know that no node can fail over.
func TestCheckRepeatsTheProblemsOfTheLeader(t *testing.T) {
	const record = `{"leader":"a","impaired":{"since":"2026-03-01T12:00:00Z","message":"cannot write cases"},
		"admission":{"since":"2026-03-01T12:00:00Z","message":"taints are protected"}}`
	for name, c := range map[string]struct {
		holder string
		age    time.Duration
		want   []string
	}{
		"the leader":            {"a", 0, []string{"Impaired: cannot write cases; ", "TaintDenied: taints are protected; "}},
		"its predecessor":       {"b", 0, nil},
		"a leader that is gone": {"a", 2 * time.Hour, nil},
	} {
		got := weakFindings(t, "the leader's health", clitest.NewAPIServer(t, clitest.Routes{
			"/apis/coordination.k8s.io/v1/namespaces/nodefence/leases/nodefence": clitest.Text(fmt.Sprintf(`{"apiVersion":"coordination.k8s.io/v1","kind":"Lease",
				"metadata":{"annotations":{"nodefence.io/health":%q}},"spec":{"holderIdentity":%q,"leaseDurationSeconds":3600,"renewTime":%q}}`,
				record, c.holder, time.Now().Add(-c.age).UTC().Format(metav1.RFC3339Micro))),
		}))
		if !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("problems of %s: got %q, want %q", name, got, c.want)
		}
	}
}
