package setup_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
)

// An interactive zsh parses a comment as a command, so an apostrophe in one would swallow the commands that follow.
func TestPrintedCommentsContainNoShellSyntax(t *testing.T) {
	plan := setup.NewPlan([]setup.Node{{NodeView: config.NodeView{Name: "node-1", ProviderID: "hcloud://1"}}}, nil, nil)
	names := setup.Names{Namespace: "nodefence", File: "nodefence.yaml"}
	for _, line := range append(names.SetupCommands(plan), names.DrillCommands(plan)...) {
		command, comment, found := strings.Cut(line, "#")
		trailsCommand := found && command != ""
		if trailsCommand || strings.ContainsAny(comment, "'\"`;&|<>()!$") {
			t.Errorf("got %q, want a comment on its own line and without shell syntax", line)
		}
	}
}

// Helm drops the first of two equal keys in a values file, so no printed command may install one that is unchecked.
func TestHelmRunsOnlyAfterTheCheck(t *testing.T) {
	plan := setup.NewPlan([]setup.Node{{NodeView: config.NodeView{Name: "node-1", ProviderID: "hcloud://1"}}}, nil, nil)
	for _, release := range []string{"", "fence"} {
		names := setup.Names{Namespace: "nodefence", File: "my values.yaml", Values: true, Release: release, Context: "staging"}
		const want = "nodefence check 'my values.yaml' --file-only --context staging \\\n  && helm upgrade --install "
		runs := 0
		for _, command := range append(names.SetupCommands(plan), names.DrillCommands(plan)...) {
			if !strings.Contains(command, "helm ") {
				continue
			}
			runs++
			if got := setup.WrapCommand(command); !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "--kube-context staging") {
				t.Errorf("release %q: got %q, want it to begin with %q, and to select the cluster", release, got, want)
			}
		}
		if runs != 2 {
			t.Errorf("release %q: got %d Helm runs, want one that installs and one that changes the mode", release, runs)
		}
	}
}
