package main

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// pathOf returns a command's path without the program name.
func pathOf(c *cobra.Command) string {
	return strings.TrimSpace(strings.TrimPrefix(c.CommandPath(), "nodefence"))
}

func TestEveryCommandIsInAGroup(t *testing.T) {
	root := newRootCommand()
	for _, c := range root.Commands() {
		if !root.ContainsGroup(c.GroupID) {
			t.Errorf("%s is in no group", c.Name())
		}
	}
	out, _, err := run(t, "--help")
	if err != nil || strings.Contains(out, "Additional Commands") {
		t.Errorf("got error %v, want help without ungrouped commands\n%s", err, out)
	}
	for _, g := range root.Groups() {
		if !strings.Contains(out, "\n"+g.Title+"\n  ") {
			t.Errorf("the help has no commands under %q", g.Title)
		}
	}
}

var (
	invocation = regexp.MustCompile(`(?m)(?:^  |\| )nodefence ([^|<>\n]*)`)
	shellWord  = regexp.MustCompile(`"[^"]*"|\S+`)
)

// TestEveryExampleParses checks that each command has an example of its own, and that the command, flags and arguments
// of every example are accepted. No example is run.
func TestEveryExampleParses(t *testing.T) {
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		own := false
		for _, m := range invocation.FindAllStringSubmatch(c.Example, -1) {
			words := shellWord.FindAllString(m[1], -1)
			for i := range words {
				words[i] = strings.Trim(words[i], `"`)
			}
			found, rest, err := newRootCommand().Find(words)
			for _, step := range []func() error{
				func() error { return found.ParseFlags(rest) },
				func() error { return found.ValidateArgs(found.Flags().Args()) },
				found.ValidateRequiredFlags,
				found.ValidateFlagGroups,
			} {
				if err == nil {
					err = step()
				}
			}
			if err != nil {
				t.Errorf("nodefence %s: %v", m[1], err)
				continue
			}
			if o := found.Flags().Lookup("output"); o != nil && !slices.Contains(formatsOf(o), o.Value.String()) {
				t.Errorf("nodefence %s: unknown format", m[1])
			}
			own = own || strings.HasPrefix(found.CommandPath()+" ", c.CommandPath()+" ")
		}
		if !own {
			t.Errorf("%s has no example", c.CommandPath())
		}
	})
}

// An interactive zsh has no comments. It passes a trailing one as arguments, and interprets any shell syntax in a caption.
func TestExampleCommentsAreHarmlessInZsh(t *testing.T) {
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		for line := range strings.Lines(c.Example) {
			command, comment, found := strings.Cut(strings.TrimSpace(line), "#")
			trailsCommand := found && command != ""
			if trailsCommand || strings.ContainsAny(comment, "'`;&|<>()!$") {
				t.Errorf("%s: got %q, want a comment on its own line and without shell syntax", c.CommandPath(), line)
			}
		}
	})
}

func formatsOf(output *pflag.Flag) []string {
	return strings.Split(strings.TrimPrefix(output.Usage, "output format: "), ", ")
}

// validArgs returns, for each command that uses a cluster, arguments that take it as far as connecting.
func validArgs(t *testing.T) map[string]string {
	t.Helper()
	config := " --config " + clitest.File(t, "nodefence.yaml", observing+`notifications:
- {name: chat, kind: Shoutrrr, credentials: {secret: {namespace: nodefence, name: chat}}}
`)
	const request = "n1 --reason why"
	return map[string]string{
		"status": "", "history": "", "replay": "", "init": "", "watchdog status": "",
		"explain": "n1", "report": "n1", "impact": "n1", "resume": "n1", "watchdog test": "n1", "drill": "n1",
		"confirm-off": request, "fence": request, "release": request, "trust": request, "retire": request, "pause": request + " --for 7d",
		"check": config, "pin": config, "controller": config, "notify test": config, "capture": "n1" + config, "rehearse": "n1" + config,
	}
}

// offline are the commands that never use a cluster.
var offline = []string{"manifests", "providers", "simulate", "version", "watchdog manifests"}

func TestEveryClusterCommandHonoursContext(t *testing.T) {
	args := validArgs(t)
	kubeconfig, _ := fixtureServer(t, true)
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		path := pathOf(c)
		if c.HasSubCommands() || slices.Contains(offline, path) {
			return
		}
		more, known := args[path]
		if !known {
			t.Errorf("add %s to validArgs or to offline", path)
			return
		}
		_, errs, err := run(t, strings.Fields(path+" "+more+" --context elsewhere --kubeconfig "+kubeconfig)...)
		if err == nil || !strings.Contains(err.Error(), `context "elsewhere" does not exist`) {
			t.Errorf("%s: got error %v, want one about the unknown context\n%s", path, err, errs)
		}
	})
}

// A plugin that runs as part of a request would have only that request's time limit.
func TestEveryClusterCommandLogsInFirst(t *testing.T) {
	kubeconfig := clitest.Context{Server: "https://127.0.0.1:1", User: `exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, command: "false"}`}.Kubeconfig(t)
	args := validArgs(t)
	args["status -n shop"] = ""
	args["history -n shop"] = "--server https://127.0.0.1:1"
	args["controller"] += " --listen 127.0.0.1:0"
	for path, more := range args {
		_, _, err := run(t, strings.Fields(path+" "+more+" --kubeconfig "+kubeconfig)...)
		if err == nil || !strings.Contains(err.Error(), "log in with the kubeconfig's plugin false") {
			t.Errorf("%s: got error %v, want a failed login", path, err)
		}
	}
}

// TestEveryOutputAcceptsYAML checks that each -o gets past validation with yaml, and not with an unknown format.
func TestEveryOutputAcceptsYAML(t *testing.T) {
	args := validArgs(t)
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		o := c.Flags().Lookup("output")
		if o == nil {
			return
		}
		if o.Shorthand != "o" || !slices.Contains(formatsOf(o), "yaml") {
			t.Errorf("%s: got -%s with the usage %q, want -o with yaml", pathOf(c), o.Shorthand, o.Usage)
		}
		line := pathOf(c) + " " + args[pathOf(c)]
		if c.Flags().Lookup("kubeconfig") != nil {
			line += " --kubeconfig /nonexistent"
		}
		for format, valid := range map[string]bool{"yaml": true, "xml": false} {
			_, _, err := run(t, strings.Fields(line+" -o "+format)...)
			if rejected := err != nil && strings.Contains(err.Error(), "--output"); rejected == valid {
				t.Errorf("%s -o %s: got error %v, want the format accepted: %t", line, format, err, valid)
			}
		}
	})
}

// sameInYAML runs a command with -o json and -o yaml, and compares the data.
func sameInYAML(t *testing.T, args ...string) {
	t.Helper()
	var data [2][]byte
	for i, format := range []string{"json", "yaml"} {
		out, errs, err := run(t, append(slices.Clone(args), "-o", format)...)
		var v any
		if clitest.ExitStatus(err) == cli.ExitFailure || yaml.Unmarshal([]byte(out), &v) != nil || v == nil {
			t.Fatalf("%v -o %s: got error %v, want data in that format\n%s%s", args, format, err, out, errs)
		}
		if format == "yaml" && out != "[]\n" && json.Valid([]byte(out)) {
			t.Errorf("%v -o yaml prints JSON", args)
		}
		data[i], _ = json.Marshal(v)
	}
	if string(data[0]) != string(data[1]) {
		t.Errorf("%v: the formats differ:\njson: %s\nyaml: %s", args, data[0], data[1])
	}
}

func TestYAMLMatchesJSON(t *testing.T) {
	kubeconfig, _ := fixtureServer(t, true)
	config := clitest.File(t, "nodefence.yaml", observing)
	for _, line := range []string{
		"version", "providers", "check --file-only " + config, "check --capture ../../providers/redfish/testdata/captures/ordinary.json",
		// No node has an address, so no machine is contacted.
		"check " + config + " --kubeconfig " + kubeconfig, "pin --config " + config + " --kubeconfig " + kubeconfig, "init --kubeconfig " + kubeconfig,
	} {
		sameInYAML(t, strings.Fields(line)...)
	}
}

func TestEveryDurationAcceptsDays(t *testing.T) {
	const day = 24 * time.Hour
	seen := 0
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() != "duration" {
				return
			}
			seen++
			for text, want := range map[string]time.Duration{"7d": 7 * day, "1d12h": 36 * time.Hour, "0.5d": day / 2, "-1d1h": -25 * time.Hour, "90m": 90 * time.Minute, "0": 0} {
				if err := f.Value.Set(text); err != nil || f.Value.String() != want.String() {
					t.Errorf("%s --%s %s: got %s, %v; want %s", pathOf(c), f.Name, text, f.Value, err, want)
				}
			}
			for _, text := range []string{"", "d", "7", "7days", "1d-1h", "1d2", "9999999d"} {
				if err := f.Value.Set(text); err == nil || !strings.Contains(err.Error(), "7d") {
					t.Errorf("%s --%s %q: got error %v, want one with the example 7d", pathOf(c), f.Name, text, err)
				}
			}
		})
		if usage := c.Flags().FlagUsages(); strings.Contains(usage, "(default 0") {
			t.Errorf("%s shows a zero default:\n%s", pathOf(c), usage)
		}
	})
	if seen == 0 {
		t.Error("found no duration flag")
	}
}

// TestUsageErrorsNameTheArgument runs every command whose usage line has a required argument without it.
func TestUsageErrorsNameTheArgument(t *testing.T) {
	cases := map[string]string{
		"pause --for 1h --reason why": "missing argument NODE", "resume": "missing argument NODE", "impact": "missing argument NODE",
		"pause n1 --reason why": "missing flag --for", "fence n1": `"reason"`, "replay --decision 1": "missing argument CASE",
		"pause n1 --for 31d --reason why": "between 1m and 30d", "resume n1 --all": "only one of",
		"explain n1 n2": `unexpected argument "n2"`, "status n1": `unexpected argument "n1"`, "replay a b": `unexpected argument "b"`,
		"check a --config b": "either FILE or --config", "check a --capture b": "either FILE or --capture",
	}
	required := regexp.MustCompile(`^\S+ ((?:\[\w+/\])?[A-Z][A-Z|]*)`)
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		if m := required.FindStringSubmatch(c.Use); m != nil {
			line := pathOf(c)
			if c.Flags().Lookup("reason") != nil {
				line += " --reason why"
			}
			cases[line] = "missing argument " + m[1]
		}
	})
	for line, want := range cases {
		out, _, err := run(t, append(strings.Fields(line), "--kubeconfig", "/nonexistent")...)
		if clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), want) || out != "" {
			t.Errorf("nodefence %s: got %v, want %q", line, err, want)
		}
	}
}

func TestForceHelpListsWhatItOverrides(t *testing.T) {
	both := []string{"Observe mode", "other fencers", "cordon"}
	want := map[string][]string{
		"confirm-off": append([]string{"reports the machine as on"}, both...),
		"fence":       append([]string{"restart", "budget", "storms", "quorum"}, both...),
		"release":     {"Ready", "does not reapply"},
	}
	eachCommand(newRootCommand(), func(c *cobra.Command) {
		force := c.Flags().Lookup("force")
		if (force != nil) != (want[pathOf(c)] != nil) {
			t.Fatalf("%s: list what --force overrides in this test", pathOf(c))
		}
		for _, w := range want[pathOf(c)] {
			if !strings.Contains(force.Usage, w) || !strings.Contains(c.Long, w) {
				t.Errorf("%s: the help of --force omits %q", pathOf(c), w)
			}
		}
		if pathOf(c) == "release" && strings.Contains(force.Usage, "budget") {
			t.Error("release --force has the description of another command")
		}
	})
}
