package inspect_test

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/test/golden"
)

const width = 100

// wantGolden compares a text with the named file in testdata.
func wantGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	golden.File(t, path, got)
}

// views returns all documents of a cluster and their JSON data, keyed by the names of their golden files.
func views(c inspect.Cluster) (docs map[string]document.Document, data map[string]any) {
	docs, data = map[string]document.Document{}, map[string]any{}
	status, history := c.Status(), c.History(inspect.Filter{})
	docs["status"], data["status"] = status.Document(viewtest.Now), status
	docs["history"], data["history"] = inspect.HistoryDocument(history), history
	for _, n := range c.Nodes {
		e, _ := c.Explain(n.Name) // The node exists.
		docs["explain-"+n.Name], data["explain-"+n.Name] = e.Document(), e
	}
	for _, fc := range c.Cases {
		r := inspect.ReportOf(fc)
		docs["report-"+fc.Spec.NodeName], data["report-"+fc.Spec.NodeName] = r.Document().WithDiagram(inspect.CaseDiagram(fc, viewtest.Now)), r
	}
	return docs, data
}

// TestDocuments renders every view of the viewtest fixture at 100 columns, and compares the output with golden files.
func TestDocuments(t *testing.T) {
	c := viewtest.Cluster(t)
	docs, data := views(c)
	for name, doc := range docs {
		out := doc.Text(document.Style{Width: width})
		for _, line := range strings.Split(out, "\n") {
			if text.StringWidth(line) > width {
				t.Errorf("%s: wider than %d columns: %s", name, width, line)
			}
		}
		if strings.ContainsRune(out, '\x1b') {
			t.Errorf("%s: has colours, although they are disabled", name)
		}
		if !strings.HasPrefix(name, "report") {
			wantGolden(t, name+".txt", out)
		}
	}
	for _, node := range []string{"node-1", "node-6"} {
		wantGolden(t, "report-"+node+".md", docs["report-"+node].Markdown())
	}
	for _, name := range []string{"status", "history", "explain-node-3", "report-node-4"} {
		out, err := json.MarshalIndent(data[name], "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		wantGolden(t, name+".json", string(out)+"\n")
	}
}

// TestNarrowTerminal checks that the status fits into 80 columns.
func TestNarrowTerminal(t *testing.T) {
	out := viewtest.Cluster(t).Status().Document(viewtest.Now).Text(document.Style{Width: 80})
	for _, line := range strings.Split(out, "\n") {
		if text.StringWidth(line) > 80 {
			t.Errorf("wider than 80 columns: %s", line)
		}
	}
}

// TestColours checks that a row that needs attention is red, and that colours do not shift the columns.
func TestColours(t *testing.T) {
	doc := viewtest.Cluster(t).Status().Document(viewtest.Now)
	plain, coloured := doc.Text(document.Style{Width: width}), doc.Text(document.Style{Width: width, Colour: true})
	if !strings.Contains(coloured, "\x1b[31mnode-3") {
		t.Errorf("node-3 is not red:\n%s", coloured)
	}
	if diff := cmp.Diff(plain, text.StripEscape(coloured)); diff != "" {
		t.Errorf("the colours move the columns (-plain +coloured):\n%s", diff)
	}
}

// TestEmptyCluster checks that an empty cluster produces neither an error nor a blank document.
func TestEmptyCluster(t *testing.T) {
	c := inspect.Cluster{Now: viewtest.Now}
	wantGolden(t, "empty-status.txt", c.Status().Document(viewtest.Now).Text(document.Style{Width: width}))
	wantGolden(t, "empty-history.txt", inspect.HistoryDocument(c.History(inspect.Filter{})).Text(document.Style{Width: width}))
	e, err := c.Explain("node-1")
	if err == nil || !strings.Contains(err.Error(), `there is no node "node-1"`) {
		t.Errorf("got %+v and error %v, want an error for the missing node", e, err)
	}
	for _, list := range []any{c.Status().Groups, c.Status().OpenCases, c.History(inspect.Filter{}), e.Rules} {
		if out, err := json.Marshal(list); err != nil || string(out) != "[]" {
			t.Errorf("an empty list is encoded as %s with error %v, want []", out, err)
		}
	}
}

// TestChannelsUnknown checks that the status says so if the user may not read the delivery status of
// notifications.
func TestChannelsUnknown(t *testing.T) {
	s := inspect.Cluster{Now: viewtest.Now, OutagesError: "you may not list the Lease"}.Status()
	if out := s.Document(viewtest.Now).Text(document.Style{Width: width}); !strings.Contains(out, "Delivery status is unknown: you may not list the Lease") {
		t.Errorf("want the delivery status shown as unknown, got:\n%s", out)
	}
}

// TestNotReadyNodeWithoutCase checks that the status warns about a NotReady node that has no case.
func TestNotReadyNodeWithoutCase(t *testing.T) {
	c := inspect.Cluster{Now: viewtest.Now, Nodes: []inspect.Node{{Name: "node-1", Ready: "Unknown"}, {Name: "node-2", Ready: "True"}}}
	if out := c.Status().Document(viewtest.Now).Text(document.Style{Width: width}); !strings.Contains(out, "None, although 1 node is NotReady. Check that nodefence is running") {
		t.Errorf("want a warning about the NotReady node, got:\n%s", out)
	}
}

// TestFailureBeforeFirstPeriodicCheck checks that a node that failed before its first periodic check is counted in the group of its
// case.
func TestFailureBeforeFirstPeriodicCheck(t *testing.T) {
	fc := &v1alpha1.FencingCase{Spec: v1alpha1.FencingCaseSpec{NodeName: "node-1"}}
	fc.Status = v1alpha1.FencingCaseStatus{State: "Suspected", Group: "workers", Verdict: &v1alpha1.Verdict{Kind: "Off"}}
	s := inspect.Cluster{Nodes: []inspect.Node{{Name: "node-1"}}, Cases: []*v1alpha1.FencingCase{fc}}.Status()
	if s.Groups[0].Name != "workers" || !strings.Contains(s.OpenCases[0].Next, "will taint the node once it is NotReady") {
		t.Errorf("got %+v, want the group workers and the taint as the next step", s)
	}
}

// TestFilters checks the filters of the history.
func TestFilters(t *testing.T) {
	c := viewtest.Cluster(t)
	closedAt := viewtest.CaseOf(t, c, "node-1").Status.ClosedAt.Time
	for name, tt := range map[string]struct {
		filter inspect.Filter
		want   int
	}{
		"all": {inspect.Filter{}, 2}, "a node": {inspect.Filter{Node: "node-1"}, 1}, "another group": {inspect.Filter{Group: "others"}, 0},
		"its group": {inspect.Filter{Group: "workers"}, 2}, "since then": {inspect.Filter{Since: closedAt}, 1},
	} {
		if got := c.History(tt.filter); len(got) != tt.want {
			t.Errorf("%s: got %d cases, want %d", name, len(got), tt.want)
		}
	}
}

// TestForeignObjects checks that cases written by another version or edited by hand can be shown, and that their text
// cannot inject terminal escapes or markup.
func TestForeignObjects(t *testing.T) {
	const trap = "\x1b[2J<script>|`x`\n# title\u202e"
	damages := map[string]func(*v1alpha1.FencingCase){
		"empty object": func(fc *v1alpha1.FencingCase) { *fc = v1alpha1.FencingCase{} },
		"no status":    func(fc *v1alpha1.FencingCase) { fc.Status = v1alpha1.FencingCaseStatus{} },
		"no verdict":   func(fc *v1alpha1.FencingCase) { fc.Status.Verdict, fc.Status.OpenedAt = nil, nil },
		"a newer state": func(fc *v1alpha1.FencingCase) {
			fc.Status.State, fc.Status.Verdict.Kind, fc.Status.Timeline[0].Severity = "Napping", "Sleepy", "Cosmic"
		},
		"a newer journal": func(fc *v1alpha1.FencingCase) { fc.Status.ZippedJournal = []byte("not gzip") },
		"empty parts": func(fc *v1alpha1.FencingCase) {
			fc.Status.Taint, fc.Status.PowerOff, fc.Status.PowerOn = &v1alpha1.Taint{}, &v1alpha1.PowerOff{Attempts: 1}, &v1alpha1.PowerOff{}
			fc.Status.Disruption, fc.Status.Hold, fc.Status.Witnesses = &v1alpha1.Disruption{}, &v1alpha1.Hold{}, []v1alpha1.Witness{{}}
		},
		"escapes and markup": func(fc *v1alpha1.FencingCase) {
			fc.Status.Hold = &v1alpha1.Hold{Reason: trap, Message: trap, Remedy: trap}
			fc.Status.Timeline[0].Message, fc.Status.Witnesses[0].Readings[0].Raw = trap, trap
		},
	}
	for _, node := range []string{"node-1", "node-3"} {
		good := viewtest.Play(t, node, viewtest.Stories[node])
		for name, damage := range damages {
			fc := good.DeepCopy()
			damage(fc)
			docs, _ := views(inspect.Cluster{Now: viewtest.Now, Nodes: []inspect.Node{{Name: node}}, Cases: []*v1alpha1.FencingCase{fc}, Machines: []*v1alpha1.FencingMachine{{}}})
			for which, doc := range docs {
				out := doc.Text(document.Style{Width: width}) + doc.Markdown()
				if strings.ContainsAny(out, "\x1b\u202e") || strings.Contains(doc.Markdown(), "<script") || strings.Contains(out, "\n# title") {
					t.Errorf("%s, %s: the output contains unescaped input:\n%s", name, which, out)
				}
			}
		}
	}
}

// TestClosedCaseShowsOutcome checks that explain describes how a closed case ended, and not its last verdict.
func TestClosedCaseShowsOutcome(t *testing.T) {
	c := viewtest.Cluster(t)
	for node, want := range map[string]string{"node-1": "Outcome: power loss; tainted after 50s, evacuated after 57s; the node", "node-4": "Outcome: restart; not tainted: the node"} {
		e, err := c.Explain(node)
		if err != nil {
			t.Fatal(err)
		}
		out := e.Document().Text(document.Style{Width: 1000})
		if !strings.Contains(out, want) || strings.Contains(out, "..") || strings.Contains(out, " NO ") {
			t.Errorf("%s: want %q and no unmet rule:\n%s", node, want, out)
		}
	}
}

// TestExplainAfterTheTaint checks that a removed taint is not reported as a fence, and that the taint's rules are not
// evaluated for decisions that could not have applied it.
func TestExplainAfterTheTaint(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "workloads stuck\nkubelet stops\nbmc fails=TimedOut\nrun 2m\nask ConfirmOff\nrun 30s\nkubelet starts\nrun 1m")
	c := inspect.Cluster{Now: viewtest.Now, Cases: []*v1alpha1.FencingCase{fc}}
	if e, err := c.Explain("node-1"); err != nil || !strings.HasPrefix(e.Answer[0], "The node is not fenced") {
		t.Errorf("got %q and error %v, want the node described as not fenced", e.Answer, err)
	}
	decisions, err := journal.Read(fc.Status.ZippedJournal)
	if err != nil {
		t.Fatal(err)
	}
	fc.Status.ZippedJournal, err = journal.Append(nil, decisions[len(decisions)-1])
	if err != nil {
		t.Fatal(err)
	}
	if e, err := c.Explain("node-1"); err != nil || len(e.Rules) > 0 {
		t.Errorf("state %s: got rules %+v and error %v, want neither", fc.Status.State, e.Rules, err)
	}
}

// TestExplainAdoptedTaint checks that an adopted taint is not attributed to a manual confirmation.
func TestExplainAdoptedTaint(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "machine loses-power\nrun 2m")
	fc.Status.Taint = &v1alpha1.Taint{AppliedAt: fc.Status.Taint.AppliedAt}
	e, err := inspect.Cluster{Now: viewtest.Now, Cases: []*v1alpha1.FencingCase{fc}}.Explain("node-1")
	if err != nil || !strings.Contains(e.Answer[0], "adopted") {
		t.Errorf("got %q and error %v, want the taint described as adopted", e.Answer, err)
	}
}

// TestNoNegativeDurations checks the views when the reader's clock is behind the controller's.
func TestNoNegativeDurations(t *testing.T) {
	c := viewtest.Cluster(t)
	c.Now = c.Now.Add(-time.Hour)
	negative := regexp.MustCompile(`\s-\d[\d.]*(ms|s|m|h)|<invalid>`)
	docs, _ := views(c)
	docs["status"] = c.Status().Document(c.Now)
	for name, doc := range docs {
		if out := doc.Text(document.Style{Width: width}); negative.MatchString(out) {
			t.Errorf("%s has a negative duration:\n%s", name, out)
		}
	}
}
