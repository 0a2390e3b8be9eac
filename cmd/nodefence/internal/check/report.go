package check

import (
	"fmt"
	"io"
	"slices"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/installation"
	"github.com/nodefence/nodefence/controller/view/document"
)

// The kinds of the findings that package installation does not make.
const (
	secretChecks installation.Kind = "Secrets"
	pagingChecks installation.Kind = "checks of the paging"
	comparisons  installation.Kind = "comparisons of the cluster with the file"
)

// ofKind sets the kind of the findings, and returns them.
func ofKind(kind installation.Kind, findings []installation.Finding) []installation.Finding {
	for i := range findings {
		findings[i].Kind = kind
	}
	return findings
}

// printFindings prints the passed checks first, so that the problems and their remedies stay on the screen. The protected nodes get the last line.
func printFindings(out io.Writer, format string, findings []installation.Finding) error {
	if cli.IsStructured(format) {
		return cli.WriteData(out, format, findings)
	}
	lastLine, allProtected := "", true
	if last := len(findings) - 1; last >= 0 && findings[last].What == protectedNodes {
		lastLine = "\nProtected nodes: " + cli.Printable(findings[last].Message) + ".\n"
		allProtected = findings[last].Status == installation.OK
		findings = findings[:last]
	}
	problems := document.Section{Title: "Problems and warnings", Head: []string{"status", "what", "message"}}
	var passed []installation.Finding
	var remedies []string
	for _, f := range findings {
		if f.Status == installation.OK {
			passed = append(passed, f)
		} else {
			problems.Rows = append(problems.Rows, document.Row{Cells: []string{string(f.Status), f.What, cli.OrDash(f.Message)}, Tone: document.Alarming})
		}
		if f.Remedy != "" && !slices.Contains(remedies, f.Remedy) {
			remedies = append(remedies, f.Remedy)
		}
	}
	count := document.Section{Text: []string{fmt.Sprintf("%d of %d checks passed. To list them all, add -o yaml.", len(passed), len(findings))}}
	doc := slices.DeleteFunc(document.Document{summarize(passed), count, problems}, func(s document.Section) bool { return len(s.Rows)+len(s.Text) == 0 })
	text := cli.DocumentText(out, doc)
	if len(problems.Rows) == 0 && allProtected {
		text += "\nNo problems or warnings.\n"
	}
	if len(remedies) > 0 {
		text += "\nHow to fix:\n" // not wrapped, so that the commands can be copied
	}
	for _, r := range remedies {
		text += "  " + cli.Printable(r) + "\n"
	}
	_, err := io.WriteString(out, text+lastLine)
	return err
}

// summarize returns one row for the passed checks of each kind, and one for each check without a kind.
func summarize(passed []installation.Finding) document.Section {
	counts := map[installation.Kind]int{}
	for _, f := range passed {
		counts[f.Kind]++
	}
	table := document.Section{Head: []string{"status", "what"}}
	shown := map[installation.Kind]bool{}
	for _, f := range passed {
		what := f.What
		if f.Kind != "" && counts[f.Kind] > 1 {
			if shown[f.Kind] {
				continue
			}
			what, shown[f.Kind] = fmt.Sprint(counts[f.Kind], " ", f.Kind), true
		}
		table.Rows = append(table.Rows, document.Row{Cells: []string{string(f.Status), what}})
	}
	return table
}
