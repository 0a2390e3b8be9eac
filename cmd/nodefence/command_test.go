package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// fencingAPI is the path prefix of nodefence's resources.
const fencingAPI = "/apis/nodefence.io/v1alpha1/"

// run executes nodefence in this process and returns its standard output, standard error and error.
func run(t *testing.T, args ...string) (out, errs string, err error) {
	t.Helper()
	return clitest.Run(t, newRootCommand(), args...)
}

// TestHelp checks that the help describes what each command does, what it changes, and its exit status.
func TestHelp(t *testing.T) {
	for args, want := range map[string][]string{
		"":           {"out of band", "node.kubernetes.io/out-of-service", "Only with proof", "inconclusive, it takes no action", "controller", "check", "version"},
		"controller": {"until it is stopped", "one is the leader", "reloads the configuration file when it changes", "previous configuration stays in effect", "Exit status", "--config", "--kubeconfig", "--listen", "--leader-lease"},
		"check":      {"Validate the configuration file", "each node's machine", "Nothing\nis changed", "Exit status", "--file-only", "--output", "nodefence check nodefence.yaml --file-only"},
		"init":       {"Neither the cluster nor any machine is changed", "Passwords are sent only to accepted machines", "Exit status", "--inventory", "--accept", "--config"},
		"version":    {"Print the version", "text, json, yaml"},
	} {
		for _, help := range []string{"--help", "-h"} {
			out, errs, err := run(t, append(strings.Fields(args), help)...)
			if err != nil || errs != "" {
				t.Errorf("%s %s: got error %v, want none\n%s", args, help, err, errs)
			}
			for _, w := range want {
				if !strings.Contains(out, w) {
					t.Errorf("nodefence %s %s does not mention %q:\n%s", args, help, w, out)
				}
			}
		}
	}
}

// TestEveryCommandIsDescribed checks that every command has a summary and validates its arguments.
func TestEveryCommandIsDescribed(t *testing.T) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if c.Short == "" || strings.HasSuffix(c.Short, ".") {
			t.Errorf("%s: Short is %q, but must be one sentence without a full stop", c.CommandPath(), c.Short)
		}
		if c.Runnable() && c.Args == nil {
			t.Errorf("%s takes any argument and ignores it", c.CommandPath())
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(newRootCommand())
}

func TestUsageErrors(t *testing.T) {
	for args, want := range map[string]string{
		"check --bogus":                             "unknown flag: --bogus",
		"controller --bogus":                        "unknown flag: --bogus",
		"chekc":                                     `unknown command "chekc"`,
		"check nodefence.yaml other.yaml":           `unexpected argument "other.yaml"`,
		"check /nonexistent/c.yaml":                 "/nonexistent/c.yaml",
		"check --output xml --config /x":            `--output: unknown format "xml"; use one of table, json, yaml`,
		"version --output xml":                      `--output: unknown format "xml"; use one of text, json, yaml`,
		"check --parallel many":                     "invalid argument",
		"controller --config /nonexistent/c.yaml":   "/nonexistent/c.yaml",
		"controller --log-level loud --config /x":   "--log-level",
		"controller --log-format fancy --config /x": "--log-format",
	} {
		out, _, err := run(t, strings.Fields(args)...)
		if err == nil || !strings.Contains(err.Error(), want) || clitest.ExitStatus(err) != cli.ExitFailure {
			t.Errorf("nodefence %s: got %v, want %q and status 1", args, err, want)
		}
		if out != "" {
			t.Errorf("nodefence %s writes to its output: %q", args, out)
		}
	}
}
