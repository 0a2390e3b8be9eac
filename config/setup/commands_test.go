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
