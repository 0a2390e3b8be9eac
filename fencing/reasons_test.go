package fencing_test

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/test/golden"
)

const reasonsPage = "../docs/reasons.md"

// declared returns the reason constants and their groups' comments. It parses the source, so that it also finds
// constants that the table lacks.
func declared(t *testing.T) (groups []string, reasons map[string][]fencing.Reason) {
	t.Helper()
	files := parseSource(t).files
	reasons = map[string][]fencing.Reason{}
	for _, decl := range slices.Concat(files["model_verdict.go"].Decls, files["reasons_table.go"].Decls) {
		g, ok := decl.(*ast.GenDecl)
		if !ok || g.Tok != token.CONST || types.ExprString(g.Specs[0].(*ast.ValueSpec).Type) != "Reason" {
			continue
		}
		group := strings.TrimSpace(g.Doc.Text())
		groups = append(groups, group)
		for _, spec := range g.Specs {
			v := spec.(*ast.ValueSpec)
			for _, value := range v.Values {
				text, err := strconv.Unquote(value.(*ast.BasicLit).Value)
				if err != nil {
					t.Fatal(err)
				}
				reasons[group] = append(reasons[group], fencing.Reason(text))
			}
		}
	}
	return groups, reasons
}

func TestReasons(t *testing.T) {
	groups, declared := declared(t)
	var all []fencing.Reason
	for _, g := range groups {
		all = append(all, declared[g]...)
	}
	slices.Sort(all)
	wantEqual(t, fencing.Reasons(), all)
	sentences := map[string]fencing.Reason{}
	for _, r := range all {
		text, ok := r.Text()
		if !ok {
			t.Errorf("%s is not in the table", r)
			continue
		}
		for what, s := range map[string]string{"sentence": text.Sentence, "explanation": text.Explanation, "remedy": text.Remedy} {
			if len(s) < 10 || !strings.ContainsAny(s[:1], "ABCDEFGHIJKLMNOPQRSTUVWXYZ") && !strings.HasPrefix(s, "nodefence ") {
				t.Errorf("%s: the %s is %q, want a capitalised sentence", r, what, s)
			}
		}
		if !strings.HasSuffix(text.Sentence, ".") || text.Remedy != r.Remedy("") || strings.Contains(r.Remedy("node-3"), "NODE") {
			t.Errorf("%s: got %q and the remedy %q, want a final full stop and NODE replaced by the node's name", r, text.Sentence, r.Remedy("node-3"))
		}
		if len(text.Sentence) > 80 || strings.Contains(text.Sentence, ". ") {
			t.Errorf("%s: got the title %q, want one sentence of at most 80 bytes", r, text.Sentence)
		}
		if all := strings.ToLower(text.Sentence + text.Explanation + text.Remedy); strings.Contains(all, "!") || strings.Contains(all, "please") {
			t.Errorf("%s: CONTRIBUTING.md forbids exclamation marks and \"please\": %q", r, all)
		}
		if was, dup := sentences[text.Sentence]; dup {
			t.Errorf("%s has the same sentence as %s", r, was)
		}
		sentences[text.Sentence] = r
	}
	if _, ok := fencing.Reason("Nonsense").Text(); ok || fencing.Reason("Nonsense").Remedy("") != "" {
		t.Error("got a text for an unknown reason, want none")
	}
}

// TestReasonsPage compares docs/reasons.md with the table; -update writes it.
func TestReasonsPage(t *testing.T) {
	groups, reasons := declared(t)
	var b strings.Builder
	b.WriteString(`# Reasons

A reason names why nodefence reached a verdict, took an action or held (blocked) a case. The same name appears in logs,
Events, metrics, notifications and the conditions of a FencingCase. If you are responding to an alert, start with the
[runbook](runbook.md). The [glossary](glossary.md) defines the terms. A reason without "What to do" needs no action.
A hold is reported as a warning, unless its reason gives another severity.

<!-- Generated from fencing/reasons_table.go. Regenerate with: go test ./fencing -run ReasonsPage -update -->
`)
	links := runbookLinks(t)
	for _, g := range groups {
		fmt.Fprintf(&b, "\n## %s\n", strings.TrimSuffix(g, "."))
		rs := slices.Clone(reasons[g])
		slices.Sort(rs)
		for _, r := range rs {
			text, _ := r.Text()
			fmt.Fprintf(&b, "\n### %s\n%s %s\n", r, text.Sentence, text.Explanation)
			severity := fencing.Hold{Reason: r}.Alert(time.Time{}).Severity
			if r.HoldAlert() != "" && severity != fencing.Warning {
				fmt.Fprintf(&b, "\n*Severity of the hold:* %s\n", strings.ToLower(severity.String()))
			}
			if link, listed := links[r]; listed {
				fmt.Fprintf(&b, "\n[What to do](runbook.md%s)\n", link)
			} else if text.Remedy != "No action is needed." {
				fmt.Fprintf(&b, "\n*What to do:* %s\n", text.Remedy)
			}
		}
	}
	golden.File(t, reasonsPage, b.String())
}

// runbookLinks returns the anchor of each reason's section, from the runbook's index of reasons.
func runbookLinks(t *testing.T) map[fencing.Reason]string {
	t.Helper()
	page, err := os.ReadFile("../docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	_, index, _ := strings.Cut(string(page), "<!-- index of reasons -->")
	links := map[fencing.Reason]string{}
	for _, row := range regexp.MustCompile(`(?m)^\| (.+) \| \[.+\]\((#.+)\) \|$`).FindAllStringSubmatch(index, -1) {
		for name := range strings.SplitSeq(row[1], ", ") {
			links[fencing.Reason(strings.Trim(name, "`"))] = row[2]
		}
	}
	return links
}

// TestFailureReasons checks that every kind of failure leads to an Unverifiable verdict with its reason and message.
func TestFailureReasons(t *testing.T) {
	want := map[fencing.FailureKind]fencing.Reason{
		fencing.Unreachable: fencing.ReasonUnreachable, fencing.TimedOut: fencing.ReasonUnreachable, fencing.Untrusted: fencing.ReasonUntrusted,
		fencing.Unauthorized: fencing.ReasonRefused, fencing.Forbidden: fencing.ReasonForbidden, fencing.Busy: fencing.ReasonBusy,
		fencing.NotFound: fencing.ReasonNotFound, fencing.Ambiguous: fencing.ReasonAmbiguous, fencing.Malformed: fencing.ReasonMalformed,
		fencing.WrongMachine: fencing.ReasonWrongMachine, fencing.Misconfigured: fencing.ReasonMisconfigured, fencing.Failed: fencing.ReasonProviderFailed,
		99: fencing.ReasonProviderFailed,
	}
	for k, reason := range want {
		r := reading(15, fencing.Off)
		r.Failure = fencing.Failure{Kind: k, Message: "because"}
		v := feed(policy(), fencing.Case{}, r).Verdict
		if v.Kind != fencing.Unverifiable || v.Reason != reason || !strings.Contains(v.Message, "because") {
			t.Errorf("%s: got %s (%s): %s; want Unverifiable (%s) with the failure's message", k, v.Kind, v.Reason, v.Message, reason)
		}
	}
}

// TestRemedyWhenHealthy checks that the remedy for a healthy node never suggests a manual confirmation, or another step that only a failure justifies.
func TestRemedyWhenHealthy(t *testing.T) {
	ownRemedy := []fencing.Reason{fencing.ReasonClaimed, fencing.ReasonCordoned, fencing.ReasonWitnessesDisagree}
	for _, r := range fencing.Reasons() {
		remedy := r.RemedyWhenHealthy("node-3")
		for _, step := range []string{"confirm-off", "leaveAlone", "unplug"} {
			if strings.Contains(remedy, step) {
				t.Errorf("%s: got %q, want no advice with %s", r, remedy, step)
			}
		}
		if strings.HasPrefix(r.Remedy("node-3"), remedy) == slices.Contains(ownRemedy, r) {
			t.Errorf("%s: got %q, want a prefix of the remedy, unless the reason is one of %s", r, remedy, ownRemedy)
		}
	}
}

// TestFirstStep checks that each remedy starts with one complete sentence that says what to do.
func TestFirstStep(t *testing.T) {
	for _, r := range fencing.Reasons() {
		first := r.FirstStep("node-3")
		oneSentence := strings.HasSuffix(first, ".") && !strings.Contains(first, ". ") && !strings.Contains(first, "; ")
		if !oneSentence || len(strings.Fields(first)) < 3 || !strings.HasPrefix(r.Remedy("node-3"), first) {
			t.Errorf("%s: got %q, want the remedy's first sentence, of at least 3 words", r, first)
		}
	}
}

// TestConfirmOffIsGuarded checks that a remedy states the safety condition before it suggests a manual confirmation.
func TestConfirmOffIsGuarded(t *testing.T) {
	for _, r := range fencing.Reasons() {
		before, _, found := strings.Cut(r.Remedy(""), "nodefence confirm-off")
		if sentence := before[strings.LastIndex(before, ". ")+1:]; found && !strings.Contains(strings.ToLower(sentence), "only ") {
			t.Errorf("%s: got %q before confirm-off, want a condition with \"only\"", r, sentence)
		}
	}
}
