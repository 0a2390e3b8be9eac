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
	const (
		check   = "nodefence check 'my values.yaml' --file-only "
		secrets = "nodefence manifests --secrets-only --apply --config 'my values.yaml' " // It checks the file too.
	)
	for _, release := range []string{"", "fence"} {
		names := setup.Names{Namespace: "nodefence", File: "my values.yaml", Values: true, Release: release, Context: "staging"}
		runs := 0
		for _, command := range append(names.SetupCommands(plan), names.InstallCommand(plan)) {
			before, helm, found := strings.Cut(command, "helm ")
			if !found {
				continue
			}
			runs++
			checked := strings.HasPrefix(before, check) || strings.HasPrefix(before, secrets)
			if !checked || !strings.HasSuffix(before, "--context staging && ") || !strings.HasSuffix(helm, "--kube-context staging") {
				t.Errorf("release %q: got %q, want it to check the file first, and to select the cluster", release, command)
			}
		}
		if runs != 2 {
			t.Errorf("release %q: got %d Helm runs, want one that installs and one that applies a change", release, runs)
		}
	}
}

func TestImageIsPushedUnlessItHasADigest(t *testing.T) {
	plan := setup.NewPlan([]setup.Node{{NodeView: config.NodeView{Name: "node-1", ProviderID: "hcloud://1"}}}, nil, nil)
	for image, want := range map[string]string{
		"example.com:5000/nodefence:mine":      "make push IMAGE=example.com:5000/nodefence VERSION=mine",
		"example.com:5000/nodefence":           "make push IMAGE=example.com:5000/nodefence VERSION=latest",
		"example.com/nodefence:mine@sha256:00": "",
		"":                                     "",
	} {
		got := ""
		for _, command := range (setup.Names{Namespace: "nodefence", File: "values.yaml", Image: image}).SetupCommands(plan) {
			if strings.HasPrefix(command, "make ") {
				got = command
			}
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", image, got, want)
		}
	}
}
