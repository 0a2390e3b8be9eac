package main

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/view"
	"github.com/nodefence/nodefence/controller/impact"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/rehearsal"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/test/golden"
)

const (
	cliPage  = "../../docs/reference/cli.md"
	cliBegin = "<!-- Generated from the commands. To regenerate, run: go test ./cmd/nodefence -run CommandsPage -update -->\n"
	cliEnd   = "<!-- end -->\n"
)

// sampleOutputs names the golden file with each command's sample output.
var sampleOutputs = map[string]string{
	"status": "status.txt", "explain": "explain-node-3.txt", "history": "history.txt", "replay": "replay-other.txt",
}

// longOutputs names the golden files that the page links to instead.
var longOutputs = map[string]string{"impact": "inspect/testdata/impact.txt", "rehearse": "rehearsal/testdata/rehearsal.txt"}

// outputTypes are the types that -o json and -o yaml print.
var outputTypes = map[string]reflect.Type{
	"status": reflect.TypeFor[view.ClusterStatus](), "explain": reflect.TypeFor[inspect.Explanation](), "history": reflect.TypeFor[[]inspect.ClosedCase](),
	"report": reflect.TypeFor[inspect.Report](), "impact": reflect.TypeFor[impact.Loss](), "replay": reflect.TypeFor[[]inspect.Replayed](),
	"rehearse": reflect.TypeFor[rehearsal.Rehearsal](),
}

// TestCommandsPage checks that docs/reference/cli.md matches the commands, their flags, help and output.
func TestCommandsPage(t *testing.T) {
	var want strings.Builder
	root := newRootCommand()
	index(&want, root)
	fmt.Fprintf(&want, "\n### Common flags\n\nEach command below lists which of these flags it accepts.\n\n```\n%s```\n", commonFlags(root).FlagUsagesWrapped(120))
	for _, g := range root.Groups() {
		fmt.Fprintf(&want, "\n## %s\n", strings.TrimSuffix(g.Title, ":"))
		eachInGroup(root, g, func(c *cobra.Command) { section(t, &want, c) })
	}
	eachCommand(root, func(c *cobra.Command) {
		if c != root && !strings.Contains(want.String(), "\n### "+c.CommandPath()+"\n") {
			t.Errorf("the reference omits %s", c.CommandPath())
		}
	})
	golden.Section(t, cliPage, cliBegin, cliEnd, want.String())
}

// commonFlags returns the flags that select a cluster and a user.
func commonFlags(root *cobra.Command) *pflag.FlagSet {
	common := pflag.NewFlagSet("", pflag.ContinueOnError)
	status, _, _ := root.Find([]string{"status"})
	for _, name := range []string{"as", "as-group", "context", "kubeconfig", "server", "server-ca"} {
		common.AddFlag(status.Flag(name))
	}
	return common
}

// eachInGroup calls visit for the commands of a group and their subcommands.
func eachInGroup(root *cobra.Command, g *cobra.Group, visit func(*cobra.Command)) {
	for _, c := range root.Commands() {
		if c.GroupID == g.ID && c.IsAvailableCommand() {
			eachCommand(c, visit)
		}
	}
}

// index writes a table that links to every command.
func index(page *strings.Builder, root *cobra.Command) {
	page.WriteString("\n| Group | Command | Purpose |\n|---|---|---|\n")
	for _, g := range root.Groups() {
		title := strings.TrimSuffix(g.Title, ":")
		eachInGroup(root, g, func(c *cobra.Command) {
			if !c.HasSubCommands() {
				fmt.Fprintf(page, "| %s | [`%s`](#%s) | %s |\n", title, pathOf(c), strings.ReplaceAll(c.CommandPath(), " ", "-"), c.Short)
				title = ""
			}
		})
	}
}

func section(t *testing.T, page *strings.Builder, c *cobra.Command) {
	t.Helper()
	fmt.Fprintf(page, "\n### %s\n\n%s\n\n", c.CommandPath(), cmp.Or(c.Long, c.Short+"."))
	block := func(text string) {
		if text = strings.Trim(text, "\n"); text != "" {
			fmt.Fprintf(page, "```\n%s\n```\n\n", text)
		}
	}
	if c.HasSubCommands() {
		return
	}
	block(c.UseLine() + "\n\n" + ownFlags(c))
	page.WriteString("Examples:\n\n")
	block(c.Example)
	if form := outputTypes[pathOf(c)]; form != nil {
		page.WriteString("JSON and YAML fields (capitalised types are defined by the FencingCase):\n\n")
		block(strings.Join(fieldsOf(form, "."), "\n"))
	}
	if file := longOutputs[pathOf(c)]; file != "" {
		fmt.Fprintf(page, "See the [sample output](../../controller/%s).\n", file)
	}
	if file := sampleOutputs[pathOf(c)]; file != "" {
		page.WriteString("Sample output:\n\n")
		block(goldenView(t, file))
	}
}

// ownFlags describes a command's flags. It only names those that the page explains once, under "Common flags".
func ownFlags(c *cobra.Command) string {
	own, common := pflag.NewFlagSet("", pflag.ContinueOnError), commonFlags(c.Root())
	var names []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if same := common.Lookup(f.Name); same != nil && same.Usage == f.Usage {
			names = append(names, "--"+f.Name)
		} else {
			own.AddFlag(f)
		}
	})
	if len(names) == 0 {
		return own.FlagUsagesWrapped(120)
	}
	return own.FlagUsagesWrapped(120) + "      " + strings.Join(names, ", ")
}

// fieldsOf lists a type's fields as jq paths, with their types.
func fieldsOf(t reflect.Type, path string) (lines []string) {
	switch {
	case t.Kind() == reflect.Pointer:
		return fieldsOf(t.Elem(), path)
	case t.Kind() == reflect.Slice:
		return fieldsOf(t.Elem(), strings.TrimSuffix(path, ".")+"[].")
	case t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[inspect.Status]().PkgPath(), t == reflect.TypeFor[message.Outage](), t == reflect.TypeFor[view.ClusterStatus](), t == reflect.TypeFor[cli.ControllerStatus](), t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[impact.Loss]().PkgPath(), t.Kind() == reflect.Struct && t.PkgPath() == reflect.TypeFor[rehearsal.Rehearsal]().PkgPath():
		for i := range t.NumField() {
			if !t.Field(i).IsExported() {
				continue
			}
			if t.Field(i).Anonymous && t.Field(i).Tag == "" {
				lines = append(lines, fieldsOf(t.Field(i).Type, path)...)
				continue
			}
			name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
			lines = append(lines, fieldsOf(t.Field(i).Type, path+name+".")...)
		}
		return lines
	}
	kind := t.Name()
	if t.Kind() == reflect.Map {
		kind = "object"
	}
	if t == reflect.TypeFor[time.Time]() {
		kind = "time"
	}
	return []string{fmt.Sprintf("%-28s %s", "."+strings.Trim(path, "."), kind)}
}
