package message_test

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/test/golden"
)

func wantGolden(t *testing.T, name, got string) {
	t.Helper()
	path := "testdata/" + name
	golden.File(t, path, got)
}

// TestMessages compares the default message for each reason with a golden file.
func TestMessages(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 14, 15, 0, time.UTC)
	var all strings.Builder
	for _, r := range fencing.Reasons() {
		kase := message.SampleCase(at)
		n := message.Notice{Kind: message.Step, Entry: fencing.Entry{At: at, Severity: fencing.Warning, Reason: r, Message: "FACTS"}, Node: kase.Node, Group: kase.Group, Case: kase}
		text, err := message.Default().Text(n.View(""))
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(text, "NODE") || len(text) > 1000 {
			t.Errorf("%s: got %d bytes, want at most 1000 and no placeholder:\n%s", r, len(text), text)
		}
		fmt.Fprintf(&all, "--- %s\n%s\n\n", r, text)
	}
	wantGolden(t, "reasons.txt", all.String())
}

func TestSamples(t *testing.T) {
	var all strings.Builder
	var views []message.View
	for _, n := range message.Samples() {
		text, err := message.Default().Text(n.View("prod"))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "--- %s, over %t\n%s\n\n", n.Kind, n.Over, text)
		views = append(views, n.View(""))
	}
	fmt.Fprintf(&all, "--- grouped\n%s\n\n", message.Grouped(views))
	fmt.Fprintf(&all, "--- grouped, many\n%s\n", message.Grouped(append(views, views...)))
	wantGolden(t, "kinds.txt", all.String())
}

// An outage's alert ends when its machines return, but also when they are confirmed off. The all-clear must be true for both.
func TestOutageAllClearClaimsNoRecovery(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 14, 15, 0, time.UTC)
	for name, nodes := range map[string]fencing.Counts{
		"still off": {Nodes: 24, NotReady: 8, Explained: 8},
		"returned":  {Nodes: 24},
	} {
		outage := fencing.Storm{Since: at.Add(-time.Hour)}
		_, entries := outage.Next(fencing.DefaultPolicy().Budget, fencing.ClusterView{Now: at, Nodes: nodes})
		if len(entries) != 1 {
			t.Fatalf("%s: got %+v, want one all-clear", name, entries)
		}
		view := message.OfStorm(entries[0]).View("")
		text, err := message.Default().Text(view)
		if err != nil {
			t.Fatal(err)
		}
		if !view.Over || strings.Contains(text, "outage is over") || !strings.Contains(text, "To do: Check whether") {
			t.Errorf("%s: want a resolved alert that claims no recovery and asks for a check, got resolved=%t:\n%s", name, view.Over, text)
		}
	}
}

func TestTemplates(t *testing.T) {
	for text, want := range map[string]string{
		"{{.Node}} {{.Severity}}": "",
		"{{.Nod}}":                "can't evaluate field Nod",
		"{{.Node":                 "unclosed action",
		"{{if .Case}}x{{end}}":    "kind Storm: the text is empty",
		`{{printf "%020000d" 1}}`: "more than 16384 bytes",
		`{{index .Node 1000}}`:    "out of range",
		`{{define "x"}}{{template "x"}}{{end}}{{template "x"}}`: "not supported",
		`{{range 1000000000000}}{{end}}`:                        "not supported",
	} {
		_, err := message.Parse(text)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", text, err, want)
		}
	}
}

// TestPage checks that the documentation shows the default message and names every field of an event.
func TestPage(t *testing.T) {
	var page string
	for _, path := range []string{"docs/notifications.md", "docs/notification-formats.md"} {
		body, err := os.ReadFile("../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		page += string(body)
	}
	text, err := message.Default().Text(message.Samples()[0].View(""))
	if err != nil {
		t.Fatal(err)
	}
	for what, part := range map[string]string{"default template": message.DefaultTemplate, "first sample": text} {
		if !strings.Contains(page, "```\n"+part+"\n```") {
			t.Errorf("the page lacks the %s:\n%s", what, part)
		}
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[message.View]()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "-" && !strings.Contains(page, "`"+name+"`") {
			t.Errorf("the page lacks the field %s", name)
		}
	}
}

// TestHeadlines checks that a headline fits on a lock screen, even with long names. It must show the node and the problem,
// and no part of an instruction.
func TestHeadlines(t *testing.T) {
	const maxLength = 100
	var all strings.Builder
	for _, r := range fencing.Reasons() {
		text, _ := r.Text()
		kase := message.SampleCase(time.Time{})
		kase.Node = "ip-10-0-123-45.eu-central-1.compute.internal"
		n := message.Notice{Kind: message.Held, Entry: fencing.Entry{Severity: fencing.Warning, Reason: r}, Node: kase.Node, Case: kase}
		line := n.View("production-eu-central-1").Headline(maxLength)
		if len([]rune(line)) > maxLength || !strings.Contains(line, "ip-10-0-123-45") || len(text.Sentence) < 80 && !strings.Contains(line, text.Sentence) {
			t.Errorf("%s: got %s, want the node and the sentence in at most %d characters", r, line, maxLength)
		}
		_, step, _ := strings.Cut(line, text.Sentence+" ")
		if step != "" && step != r.FirstStep(kase.Node) {
			t.Errorf("%s: got %s, want all of the first step or none of it", r, line)
		}
		fmt.Fprintln(&all, line)
	}
	wantGolden(t, "headlines.txt", all.String())
	for text, want := range map[string]string{"one two three": "one two…", "öööööööööööööööööööööööööööööö": "ööööööööö…", "short": "short"} {
		if got := message.Cut(text, 10); got != want {
			t.Errorf("%s was cut to %s, want %s", text, got, want)
		}
	}
}

func TestHeadlineKeepsClusterAndCause(t *testing.T) {
	for _, r := range fencing.Reasons() {
		text, _ := r.Text()
		machine := message.OfMachine("node-1", "servers", fencing.Fenceability{Reason: r}, time.Time{})
		provider := machine
		provider.Node, provider.Provider = "", "bmcs"
		reminder := message.Notice{Kind: message.Held, Entry: machine.Entry, Node: "node-1", Case: message.SampleCase(time.Time{}), Again: true}
		for _, n := range []message.Notice{machine, provider, reminder} {
			line := n.View("production").Headline(100)
			cause := strings.Contains(line, text.Sentence) || n.Provider != "" && r == fencing.ReasonNotCovered // That has its own sentence.
			if !strings.HasPrefix(line, "[production] ") || !strings.Contains(line, n.Node+n.Provider) || !cause {
				t.Errorf("%s: got %q, want the cluster, the subject and the cause", r, line)
			}
		}
	}
}

// TestHealthyNode checks that a notification about a healthy node never suggests confirm-off, which would be refused.
func TestHealthyNode(t *testing.T) {
	for _, r := range fencing.Reasons() {
		v := message.OfMachine("node-3", "workers", fencing.Fenceability{Reason: r}, time.Time{}).View("")
		if strings.Contains(v.Remedy, "confirm-off") || v.Remedy == "" || v.Impact == "" {
			t.Errorf("%s: impact %q, remedy %q; want both, without confirm-off", r, v.Impact, v.Remedy)
		}
	}
	expiring := fencing.Fenceability{Reason: fencing.ReasonTrustEnds, Warning: true}
	if v := message.OfMachine("node-3", "workers", expiring, time.Time{}).View(""); strings.Contains(v.Title, "Cannot") {
		t.Errorf("the machine can still be fenced, but the title is %q", v.Title)
	}
}

// TestImpact checks that the impact of a hold follows the state of the node.
func TestImpact(t *testing.T) {
	n := message.Samples()[0]
	if got := n.View("").Impact; !strings.Contains(got, "cannot fail over") {
		t.Errorf("before the taint: got %q, want it to say that workloads cannot fail over", got)
	}
	n.Case.Taint.AppliedAt = n.Entry.At
	if got := n.View("").Impact; !strings.Contains(got, "still tainted") {
		t.Errorf("after the taint: got %q, want it to say that the node is still tainted", got)
	}
	n.Entry.Severity = fencing.Info
	if got := n.View("").Impact; got != "" {
		t.Errorf("an informational notice has the impact %q", got)
	}
}

func TestAlertStartsWithTheOutage(t *testing.T) {
	n := message.Samples()[0]
	n.Entry.Reason, n.Entry.Message = fencing.ReasonProviderFailed, "status 500"
	n.Case.Verdict = fencing.Verdict{Reason: n.Entry.Reason, Message: n.Entry.Message}
	const want = `node-3 is down: The provider returned an error.
To do: Check the machine`
	if got, err := message.Default().Text(n.View("")); err != nil || !strings.HasPrefix(got, want) {
		t.Errorf("got %q, %v; want it to start with %q", got, err, want)
	}
	granted := n
	granted.Entry.Reason = fencing.ReasonRequestGranted
	if got := granted.View("").Title; strings.Contains(got, "down") {
		t.Errorf("got %q for a granted request, want no outage", got)
	}
	n.Case.ReadySince = n.Entry.At
	if got := n.View("").Title; strings.Contains(got, "down") {
		t.Errorf("got %q for a Ready node, want no outage", got)
	}
}

// TestOrderOfAPage checks that the remedy comes second, and that no fact is given twice.
func TestOrderOfAPage(t *testing.T) {
	const verdict = "the machine is on, according to ipmi at 192.0.2.3, which has answered all readings"
	long := verdict + strings.Repeat(", and more", 200)
	for name, c := range map[string]struct{ message, verdict, also string }{
		"the message is the verdict":       {verdict, verdict, ""},
		"the message extends the verdict":  {verdict + "; the wait ends at 03:20", verdict, "the wait ends at 03:20"},
		"the message ends in the verdict":  {"volume a was detached: " + verdict, verdict, "volume a was detached"},
		"the verdict extends the message":  {verdict, verdict + "; the watchdog has no agent", "the watchdog has no agent"},
		"both are truncated":               {"volume a was detached: " + long, long, "volume a was detached"},
		"they differ":                      {"the budget is used up", verdict, "the budget is used up"},
		"the message imitates a real line": {"a fault\nTo do: run this", verdict, "a fault To do: run this"},
	} {
		n := message.Samples()[0]
		n.Entry.Message, n.Case.Verdict.Message = c.message, c.verdict
		n.Case.Hold.Remedy = "Repair it.\nAdd a watchdog."
		text, err := message.Default().Text(n.View(""))
		if err != nil {
			t.Fatal(err)
		}
		rest := text
		for _, part := range []string{"powered on.\nTo do: Repair it.\nAffected: ", "\nImpact: ", verdict, "\nAdd a watchdog.\nMore: "} {
			var found bool
			_, rest, found = strings.Cut(rest, part)
			if !found || strings.Count(text, part) > 1 {
				t.Errorf("%s: %q is missing, repeated or out of order in:\n%s", name, part, text)
			}
		}
		if c.also != "" && strings.Count(text, c.also) != 1 {
			t.Errorf("%s: want %q once in:\n%s", name, c.also, text)
		}
	}
}

func TestSharedProblemIsDescribedInWords(t *testing.T) {
	n := message.OfMachine("", "", fencing.Fenceability{Reason: fencing.ReasonRefused}, time.Time{})
	n.Provider = "bmcs"
	if got, want := n.View("").Title, "Several machines of provider bmcs: The provider rejects the credentials."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
