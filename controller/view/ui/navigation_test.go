package ui

import (
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

var localLinks = regexp.MustCompile(`(?:href|src)="(/[^"]*)"`)

// crawl follows every link from a page, and returns the addresses that it found. Each must work.
func (s *site) crawl(t *testing.T, start string) map[string]bool {
	t.Helper()
	found := map[string]bool{start: true}
	for queue := []string{start}; len(queue) > 0; queue = queue[1:] {
		status, body := s.get(t, queue[0])
		if status != http.StatusOK {
			t.Errorf("%s: got status %d, want 200", queue[0], status)
		}
		for _, link := range localLinks.FindAllStringSubmatch(body, -1) {
			if to := html.UnescapeString(link[1]); !found[to] && !strings.Contains(to, "still") {
				found[to], queue = true, append(queue, to)
			}
		}
	}
	return found
}

// closedCaseOf returns one of a node's closed cases, which affected a workload for 80 seconds.
func closedCaseOf(node string, number int, namespace string) *v1alpha1.FencingCase {
	fc := openCase(node)
	fc.Name = fmt.Sprintf("%s-%010d", node, number)
	fc.Status.State, fc.Status.Hold, fc.Status.ClosedAt = "Closed", nil, fc.Status.OpenedAt
	addWorkload(fc, namespace, "db", 80*time.Second)
	return fc
}

func TestEveryCaseAndNamespaceIsReachedByLinks(t *testing.T) {
	api := &apiServer{cases: []*v1alpha1.FencingCase{openCase("node-1")}}
	for i := range casesPerPage + 5 {
		api.cases = append(api.cases, closedCaseOf(fmt.Sprint("node-", i%2), i, fmt.Sprint("team-", i/50)))
	}
	s := newSite(t, api, healthyNode("node-1", ""), healthyNode("node-2", "")) // node-0 has been deleted.
	found := s.crawl(t, Root)
	for _, fc := range api.cases {
		if !found[Root+"/cases/"+fc.Name] {
			t.Errorf("no link leads to the case %s", fc.Name)
		}
		if name := fc.Status.Namespaces; name != "" && !found[Root+Namespaces+name] {
			t.Errorf("no link leads to the namespace %s", name)
		}
	}
	for address := range s.crawl(t, Namespaces+"team-1") {
		if NamespaceOf(address) != "team-1" {
			t.Errorf("the page for the owners of team-1 links to %s, which they may not see", address)
		}
	}
}

func TestNodeNameLeadsToItsCases(t *testing.T) {
	open, past, other := openCase("node-1"), closedCaseOf("node-1", 1, "shop"), closedCaseOf("node-10", 2, "shop")
	s := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{open, past, other}}, healthyNode("node-1", ""), healthyNode("node-2", ""))
	_, body := s.get(t, "/fleet/nodes")
	contains(t, body, `<a href="/fleet/nodes/node-1">node-1</a>`)
	for _, path := range []string{"/fleet/nodes/node-1", "/fleet/cases/node-1", "/fleet/cases/node-1/", "/fleet/cases?node=node-1&page=99", "/fleet/cases?node=node-1&page=-x"} {
		status, body := s.get(t, path)
		inOrder(t, body, "Cases of node-1", open.Name, past.Name)
		if status != http.StatusOK || strings.Contains(body, other.Name) {
			t.Errorf("%s: got status %d, want 200 and no case of another node:\n%s", path, status, body)
		}
	}
	_, body = s.get(t, "/fleet/nodes/node-2")
	contains(t, body, "Cases of node-2", "no such case on record")
}

func TestUnknownAddressHasNavigation(t *testing.T) {
	s := newSite(t, &apiServer{}, healthyNode("node-1", ""))
	for path, want := range map[string]struct {
		status int
		link   string
	}{
		"/fleet/":                   {http.StatusOK, "/fleet/nodes"},
		"/fleet/nodes/":             {http.StatusOK, "/fleet"},
		"/namespaces/shop/":         {http.StatusOK, "/namespaces/shop"},
		"/":                         {http.StatusNotFound, "/fleet"},
		"/flet":                     {http.StatusNotFound, "/fleet"},
		"/fleet/node/node-1":        {http.StatusNotFound, "/fleet/nodes"},
		"/fleet/nodes/none":         {http.StatusNotFound, "/fleet/nodes"},
		"/fleet/cases/none":         {http.StatusNotFound, "/fleet/cases"},
		"/fleet/namespaces/No_Name": {http.StatusNotFound, "/fleet"},
		"/namespaces/":              {http.StatusNotFound, "/fleet"},
		"/namespaces/shop/outage":   {http.StatusNotFound, "/namespaces/shop"},
	} {
		status, body := s.get(t, path)
		if status != want.status || !strings.Contains(body, `<a href="`+want.link+`"`) {
			t.Errorf("%s: got status %d, want %d and a link to %s:\n%s", path, status, want.status, want.link, body)
		}
		if NamespaceOf(path) != "" && strings.Contains(body, Root) {
			t.Errorf("%s links to pages that its viewers may not see:\n%s", path, body)
		}
	}
}

// Kubernetes lets every user get some paths, so a page outside Root and Namespaces must not name the cluster.
func TestUnknownAddressRevealsNothing(t *testing.T) {
	s := newSite(t, &apiServer{name: "frankfurt"})
	for path, want := range map[string]bool{Root: true, "/version": false} {
		if _, body := s.get(t, path); strings.Contains(body, "frankfurt") != want {
			t.Errorf("%s: want the name of the cluster: %t, got:\n%s", path, want, body)
		}
	}
}

func TestOnlyBrowsersAreRefusedWithAPage(t *testing.T) {
	for accept, want := range map[string]bool{"text/html,*/*": true, "*/*": false} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/namespaces/shop", http.NoBody)
		r.Header.Set("Accept", accept)
		Refuse(w, r, http.StatusForbidden, "the user lacks a permission")
		if body := w.Body.String(); w.Code != http.StatusForbidden || !strings.Contains(body, "lacks a permission") || strings.Contains(body, `<a href="/fleet"`) != want {
			t.Errorf("%s: got status %d, want 403, its cause and a link: %t\n%s", accept, w.Code, want, body)
		}
	}
}

func TestClosedCaseGivesDowntimeAndDoesNotRefresh(t *testing.T) {
	past, open := closedCaseOf("node-1", 1, "shop"), openCase("node-2")
	past.Status.Disruption = &v1alpha1.Disruption{Pods: &v1alpha1.Names{Total: 1, Names: []string{"db-0"}}}
	s := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{past, open}})
	_, body := s.get(t, "/fleet/cases/"+past.Name)
	inOrder(t, body, `href="/fleet/namespaces/shop"`, "statefulset/db", `"Duration">80s`, "Pods on the node")
	if strings.Contains(body, "data-live") || strings.Contains(body, "http-equiv") || strings.Contains(body, "to evict") {
		t.Errorf("want neither a refresh nor pods to evict, got:\n%s", body)
	}
	_, body = s.get(t, "/fleet/cases/"+open.Name)
	contains(t, body, "data-live", `<noscript><meta http-equiv="refresh"`)
}

func TestTimelineSaysNothingTwice(t *testing.T) {
	for node, script := range viewtest.Stories {
		entries := timeline(viewtest.Play(t, node, script))
		for i, e := range entries[1:] {
			if newer := entries[i].Message; strings.HasSuffix(e.Message, strings.TrimPrefix(newer, "held: ")) {
				t.Errorf("%s: %q repeats %q", node, newer, e.Message)
			}
		}
	}
	fc := viewtest.Play(t, "node-1", viewtest.Stories["node-1"])
	_, body := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{fc}}).get(t, "/fleet/cases/"+fc.Name)
	if n := strings.Count(body, "taint has been removed"); n != 1 {
		t.Errorf("got the removal of the taint %d times, want it once:\n%s", n, body)
	}
}
