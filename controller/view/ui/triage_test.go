package ui

import (
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/cases"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// fixtureSite serves the pages for the viewtest fixture. Each node ran a database, which is down until its node is
// evacuated. The database of node-6 cannot be scheduled elsewhere.
func fixtureSite(t *testing.T) *site {
	t.Helper()
	c := viewtest.Cluster(t)
	api := &apiServer{cases: c.Cases, machines: map[string]string{"node-8": "", "node-9": "no route. " + fencing.ReasonUnreachable.RemedyWhenHealthy("node-9")}}
	begin := metav1.NewMicroTime(viewtest.Now.Add(-30 * 60e9))
	var nodes []Node
	for _, fc := range c.Cases {
		w := v1alpha1.WorkloadOutage{Kind: "StatefulSet", Namespace: "shop", Name: "db-of-" + fc.Spec.NodeName, Pods: v1alpha1.Names{Total: 1}, DownSince: &begin}
		if taint := fc.Status.Taint; taint != nil {
			w.ReleasedAt = taint.EvacuatedAt
			w.RunsSince = taint.EvacuatedAt
		}
		if fc.Spec.NodeName == "node-6" {
			w.RunsSince = nil
			w.WaitsFor = "a place on a node"
		}
		fc.ResourceVersion = "1"
		fc.Status.Workloads = []v1alpha1.WorkloadOutage{w}
		nodes = append(nodes, healthyNode(fc.Spec.NodeName, ""))
	}
	return newSite(t, api, append(nodes, healthyNode("node-8", ""), healthyNode("node-9", ""))...)
}

// inOrder checks that a page contains the texts in the given order.
func inOrder(t *testing.T, body string, wanted ...string) {
	t.Helper()
	rest := stripSpans.Replace(body)
	for _, want := range wanted {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, body)
		}
		rest = after
	}
}

// TestOverviewIsOrderedByUrgency checks that the overview starts with the nodes that need an operator, each with its command and affected
// workloads, and then lists what can wait.
func TestOverviewIsOrderedByUrgency(t *testing.T) {
	_, body := fixtureSite(t).get(t, "/fleet")
	inOrder(t, body, "<h1>3 nodes need attention</h1>", "4 workloads are down", "Needs attention",
		"its machine is powered on", "node-5", "shop statefulset/db-of-node-5", `<code class="command">nodefence fence node-5 --reason WHY</code>`,
		"provider is unreachable", "node-3", "shop statefulset/db-of-node-3", `<code class="command">nodefence confirm-off node-3 --reason WHY</code>`,
		"Workloads that have not restarted", "shop statefulset/db-of-node-6", "node-6", "waiting for a place on a node", `<code class="command">kubectl -n shop describe statefulset/db-of-node-6</code>`,
		"If these nodes failed now", "node-9", "Can wait until working hours", "repair the machine", "node-2", "Node health", "Recently closed cases", "node-1")
	if strings.Contains(body, "db-of-node-2") {
		t.Error("a recovered workload is shown as down")
	}
}

// TestEvacuatedWorkloads checks that an evacuated workload is first shown as in progress, and needs attention if it does not
// restart.
func TestEvacuatedWorkloads(t *testing.T) {
	for name, tt := range map[string]struct {
		after  time.Duration
		closed bool
		want   []string
	}{
		"just evacuated":                 {time.Minute, false, []string{"In progress", "node-1", "its workloads are starting", "Down: <strong>shop statefulset/db"}},
		"not restarted after an hour":    {time.Hour, false, []string{"<h1>1 workload has not restarted", "shop statefulset/db", "Can wait", "node-1"}},
		"the node has already recovered": {time.Minute, true, []string{"In progress", "node-1", "Down: <strong>shop statefulset/db"}},
	} {
		fc := viewtest.Play(t, "node-1", "machine loses-power\nrun 2m")
		left := fc.Status.Taint.EvacuatedAt
		fc.Status.Workloads = []v1alpha1.WorkloadOutage{{Kind: "StatefulSet", Namespace: "shop", Name: "db", Pods: v1alpha1.Names{Total: 1}, DownSince: fc.Status.OpenedAt, ReleasedAt: left}}
		if tt.closed {
			fc.Status.State = "Closed"
			fc.Status.ClosedAt = left
		}
		l := &snapshot{at: left.Add(tt.after), full: map[string]*v1alpha1.FencingCase{fc.Name: fc}, nextSteps: map[string]inspect.NextStep{fc.Name: inspect.NextStepOf(fc)}}
		l.cases = []cases.Row{{Name: fc.Name, Columns: map[string]string{"State": fc.Status.State}}}
		p := pages{nodes: func() []Node { return nil }}
		var f frame
		if err := p.overview(nil, l, &f); err != nil {
			t.Fatal(err)
		}
		var body strings.Builder
		if err := templates["fleet"].ExecuteTemplate(&body, "frame", f); err != nil {
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) { inOrder(t, body.String(), tt.want...) })
	}
}

// TestHeadline checks that the page title states the most important problem.
func TestHeadline(t *testing.T) {
	works := triage{Works: []caseSummary{{}, {}}}
	for want, f := range map[string]fleetPage{
		"No action needed now":                  {triage: triage{Rests: []deferredGroup{{}}}},
		"nodefence is handling 2 nodes":         {triage: works},
		"Notifications are failing":             {triage: works, Outages: []message.ChannelOutage{{}}},
		"1 node unresponsive with no open case": {Silent: 1},
		"3 nodes cannot be fenced":              {triage: works, Weak: []unfenceableGroup{{More: 3}}},
		"1 machine with a warning":              {Warned: []unfenceableGroup{{More: 1}}},
		"1 workload has not restarted":          {triage: triage{Works: works.Works, Stranded: []stranded{{}}}, Silent: 1},
		"1 node needs attention":                {triage: triage{Needs: []attentionGroup{{Nodes: []caseSummary{{}}}}, Stranded: []stranded{{}}}},
		"Storm: many nodes are unresponsive":    {Storm: true, MoreNeeds: links{Names: []string{"a"}}},
	} {
		if got := f.headline(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

var (
	tags  = regexp.MustCompile(`<[^>]*>`)
	stops = regexp.MustCompile(`[.:]\s|\n`)
)

// TestNoRepeatedSentences checks that the overview repeats no sentence.
func TestNoRepeatedSentences(t *testing.T) {
	s := fixtureSite(t)
	_, body := s.get(t, "/fleet")
	seen := map[string]bool{}
	for _, sentence := range stops.Split(html.UnescapeString(tags.ReplaceAllString(body, "")), -1) {
		sentence = strings.TrimSpace(sentence)
		if len(strings.Fields(sentence)) > 4 && seen[sentence] {
			t.Errorf("the page repeats: %s", sentence)
		}
		seen[sentence] = true
	}
}

// TestCaseDiagram checks that a case's page has its remedy before its diagram, which comes in one version for each screen width, and that
// text in the diagram is escaped.
func TestCaseDiagram(t *testing.T) {
	c := openCase("node-1")
	c.Status.Witnesses[0].Provider = `<script>"`
	s := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{c}})
	_, body := s.get(t, "/fleet/cases/"+c.Name)
	inOrder(t, body, "<h1>Case of node-1</h1>", "What to do", "<figure", `<svg `, `role="img"`, "no response", "</figure>", "Timeline (newest first)")
	if strings.Count(body, `class="picture"`) != len(widths) || strings.Contains(body, "<script>") || !strings.Contains(body, "&lt;script&gt;&#34; reports") {
		t.Errorf("want one picture per width, with the provider's name escaped; got:\n%s", body)
	}
}

// TestNextStep checks that the pages show the next step of a case in progress, and when it is due.
func TestNextStep(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "machine loses-power\nrun 20s")
	fc.ResourceVersion = "1"
	s := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{fc}})
	for _, path := range []string{"/fleet", "/fleet/cases/" + fc.Name} {
		_, body := s.get(t, path)
		inOrder(t, body, "the machine is reported as off; nodefence will taint the node once that is proved", "12:00:50")
	}
}

// TestTrust checks that the trust command for a distrusted case names the provider.
func TestTrust(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "kubelet stops\nbmc fails=TimedOut\nrun 2m\nask ConfirmOff\nrun 30s\nkubelet starts\nrun 1m")
	fc.ResourceVersion = "1"
	s := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{fc}})
	for _, path := range []string{"/fleet", "/fleet/cases/" + fc.Name} {
		_, body := s.get(t, path)
		inOrder(t, body, "Possible split brain", `<code class="command">nodefence trust bmc/node-1 --reason WHY</code>`)
	}
}

// TestOneCommand checks that each reason offers at most one command to copy, and that the command is complete.
func TestOneCommand(t *testing.T) {
	whole := regexp.MustCompile(`^(nodefence (confirm-off (node-3|-l LABEL=VALUE)( --force)? --reason WHY|fence node-3( --despite-heartbeats| --force)? --reason WHY|trust (PROVIDER/)?node-3 --reason WHY|pause node-3 --for 4h --reason WHY|resume node-3)` +
		`|kubectl (uncordon node-3|taint node node-3 node\.kubernetes\.io/out-of-service(-|=nodeshutdown:NoExecute)|annotate node node-3 nodefence\.io/paused-until-))$`)
	with := 0
	for _, why := range fencing.Reasons() {
		r := inspect.RemedyOf(why, "node-3", "")
		if r.Command == "" {
			continue
		}
		with++
		if !whole.MatchString(r.Command) || !strings.HasSuffix(r.Before, ":") {
			t.Errorf("%s: got %q followed by %q, want a colon followed by a complete command", why, r.Before, r.Command)
		}
	}
	if with < 20 {
		t.Errorf("only %d reasons have a command", with)
	}
	if r := inspect.RemedyOf("Napping", "node-3", "Wake it: nodefence wake node-3"); r.Command != "" || r.Before == "" {
		t.Errorf("unknown reason: got %+v, want the stored remedy as text and no command", r)
	}
}

// TestClosedCase checks that the page of a closed case shows its outcome instead of its last verdict.
func TestClosedCase(t *testing.T) {
	fc := viewtest.Play(t, "node-1", viewtest.Stories["node-1"])
	fc.ResourceVersion = "1"
	_, body := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{fc}}).get(t, "/fleet/cases/"+fc.Name)
	inOrder(t, body, "Outcome:", "power loss; tainted after 50s", "Timeline (newest first)")
	head, _, _ := strings.Cut(body, "Timeline (newest first)")
	if strings.Contains(head, "verdict:") || strings.Contains(head, html.EscapeString(fc.Status.Verdict.Message)) {
		t.Errorf("the page shows the last verdict:\n%s", head)
	}
}
