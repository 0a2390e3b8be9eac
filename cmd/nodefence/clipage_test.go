package main

import (
	"cmp"
	"encoding"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/rehearsal"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/view"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/test/golden"
)

const (
	cliPage  = "../../docs/cli.md"
	cliBegin = "<!-- Generated from the commands. To regenerate, run: go test ./cmd/nodefence -run CommandsPage -update -->\n"
	cliEnd   = "<!-- end -->\n"
)

// sampleOutputs names the golden file with each command's sample output.
var sampleOutputs = map[string]string{
	"explain": "controller/view/inspect/testdata/explain-node-3.txt", "history": "controller/view/inspect/testdata/history.txt",
	"impact": "controller/view/inspect/testdata/impact.txt", "rehearse": "cmd/nodefence/internal/rehearsal/testdata/rehearsal.txt",
	"replay": "controller/view/inspect/testdata/replay-other.txt", "status": "controller/view/inspect/testdata/status.txt",
}

// sharedParagraphs are the beginnings of the help paragraphs that several commands have, and that the page prints once.
var sharedParagraphs = []string{"With --namespace, the output covers", "Exit status: 0 on success;", "Exit status: 0 if the request was granted;"}

// outputTypes are the types that -o json and -o yaml print.
var outputTypes = map[string]reflect.Type{
	"status": reflect.TypeFor[view.ClusterStatus](), "explain": reflect.TypeFor[inspect.Explanation](), "history": reflect.TypeFor[[]inspect.ClosedCase](),
	"report": reflect.TypeFor[inspect.Report](), "impact": reflect.TypeFor[impact.Loss](), "replay": reflect.TypeFor[[]inspect.Replayed](),
	"rehearse": reflect.TypeFor[rehearsal.Rehearsal](),
}

// TestCommandsPage checks that docs/cli.md matches the commands, their flags, help and output.
func TestCommandsPage(t *testing.T) {
	var want strings.Builder
	root := newRootCommand()
	index(&want, root)
	fmt.Fprintf(&want, "\n### Common flags\n\nEach command below lists which of these flags it accepts, and describes a flag itself if it has another meaning there.\n\n```\n%s```\n", commonFlags(root).FlagUsagesWrapped(120))
	commonBehaviour(&want, root)
	for _, g := range root.Groups() {
		fmt.Fprintf(&want, "\n## %s\n", strings.TrimSuffix(g.Title, ":"))
		eachInGroup(root, g, func(c *cobra.Command) { section(&want, c) })
	}
	eachCommand(root, func(c *cobra.Command) {
		if c != root && !strings.Contains(want.String(), "\n### "+c.CommandPath()+"\n") {
			t.Errorf("the reference omits %s", c.CommandPath())
		}
	})
	golden.Section(t, cliPage, cliBegin, cliEnd, want.String())
}

// commonFlags returns the flags that many commands have.
func commonFlags(root *cobra.Command) *pflag.FlagSet {
	common := pflag.NewFlagSet("", pflag.ContinueOnError)
	for command, names := range map[string][]string{
		"status":  {"as", "as-group", "context", "kubeconfig", "output", "server", "server-ca"},
		"trust":   {"reason", "timeout"},
		"capture": {"account", "config", "namespace"},
	} {
		c, _, _ := root.Find([]string{command})
		for _, name := range names {
			common.AddFlag(c.Flag(name))
		}
	}
	return common
}

// splitHelp divides a command's description into its own paragraphs and the shared ones.
func splitHelp(c *cobra.Command) (own, shared []string) {
	for p := range strings.SplitSeq(cmp.Or(c.Long, c.Short+"."), "\n\n") {
		if slices.ContainsFunc(sharedParagraphs, func(start string) bool { return strings.HasPrefix(p, start) }) {
			shared = append(shared, p)
		} else {
			own = append(own, p)
		}
	}
	return own, shared
}

// commonBehaviour writes each shared paragraph, with the commands that it applies to.
func commonBehaviour(page *strings.Builder, root *cobra.Command) {
	commands := map[string][]string{}
	eachCommand(root, func(c *cobra.Command) {
		_, shared := splitHelp(c)
		for _, p := range shared {
			commands[p] = append(commands[p], pathOf(c))
		}
	})
	page.WriteString("\n### Common behavior\n\n| Commands | Behavior |\n|---|---|\n")
	for _, p := range slices.Sorted(maps.Keys(commands)) {
		fmt.Fprintf(page, "| `%s` | %s |\n", strings.Join(commands[p], "`, `"), strings.ReplaceAll(p, "\n", " "))
	}
	page.WriteString("\nIn the lists of JSON and YAML fields, capitalized types are defined by the FencingCase, or by the FencingMachine if they begin with `Machine`.\n")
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
	page.WriteString("\n| Group | Commands |\n|---|---|\n")
	for _, g := range root.Groups() {
		var links []string
		eachInGroup(root, g, func(c *cobra.Command) {
			if !c.HasSubCommands() {
				links = append(links, fmt.Sprintf("[`%s`](#%s)", pathOf(c), strings.ReplaceAll(c.CommandPath(), " ", "-")))
			}
		})
		fmt.Fprintf(page, "| %s | %s |\n", strings.TrimSuffix(g.Title, ":"), strings.Join(links, ", "))
	}
}

func section(page *strings.Builder, c *cobra.Command) {
	own, _ := splitHelp(c)
	fmt.Fprintf(page, "\n### %s\n\n%s\n\n", c.CommandPath(), strings.Join(own, "\n\n"))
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
		page.WriteString("JSON and YAML fields:\n\n")
		block(strings.Join(fieldsOf(form, "."), "\n"))
	}
	if file := sampleOutputs[pathOf(c)]; file != "" {
		fmt.Fprintf(page, "See the [sample output](../%s).\n", file)
	}
}

// ownFlags describes a command's flags. It only names those that the page explains once, under "Common flags".
func ownFlags(c *cobra.Command) string {
	own, common := pflag.NewFlagSet("", pflag.ContinueOnError), commonFlags(c.Root())
	var names []string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if same := common.Lookup(f.Name); same != nil && same.Usage == f.Usage && same.DefValue == f.DefValue && same.Shorthand == f.Shorthand {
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
	case t == reflect.TypeFor[impact.Loss]() && path != ".":
		return []string{fmt.Sprintf("%-28s as in nodefence impact", strings.TrimSuffix(path, "."))}
	case t == reflect.TypeFor[message.View]() && path == ".controller.degraded[].":
		return []string{fmt.Sprintf("%-28s as in .controller.problems[]", strings.TrimSuffix(path, "."))}
	case t.Kind() == reflect.Slice:
		return fieldsOf(t.Elem(), strings.TrimSuffix(path, ".")+"[].")
	case t.Kind() == reflect.Struct && t != reflect.TypeFor[time.Time]() && t.PkgPath() != reflect.TypeFor[v1alpha1.FencingCase]().PkgPath():
		for i := range t.NumField() {
			if !t.Field(i).IsExported() || t.Field(i).Tag.Get("json") == "-" {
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
	switch {
	case t.Kind() == reflect.Map:
		kind = "object"
	case t.Kind() == reflect.String, t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) && t.Kind() != reflect.Struct:
		kind = "string"
	case t == reflect.TypeFor[time.Time]():
		kind = "time"
	}
	return []string{fmt.Sprintf("%-28s %s", "."+strings.Trim(path, "."), kind)}
}
