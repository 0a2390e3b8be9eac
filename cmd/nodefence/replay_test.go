package main

import (
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/controller/inspect/night"
)

// TestReplaySaves: a decision in the field becomes a scenario that the program plays; and a
// configuration that decides otherwise is told.
func TestReplaySaves(t *testing.T) {
	fc := night.Play(t, "node-1", night.Stories["node-1"])
	fc.TypeMeta = metav1.TypeMeta{APIVersion: "nodefence.io/v1alpha1", Kind: "FencingCase"}
	text, err := yaml.Marshal(fc)
	if err != nil {
		t.Fatal(err)
	}
	path := clitest.File(t, "case.yaml", string(text))
	saved := filepath.Join(t.TempDir(), "story.txt")
	if _, _, err := run(t, "replay", path, "--save", saved); err != nil {
		t.Fatal(err)
	}
	if out, errs, err := run(t, "simulate", "--verify", saved); err != nil || !strings.Contains(out, "→ Taint") {
		t.Errorf("%v %s\n%s", err, errs, out)
	}
	if _, _, err := run(t, "replay", path, "--save", saved); clitest.ExitStatus(err) != cli.ExitFailure {
		t.Errorf("a file was overwritten: %v", err)
	}
	cfg := clitest.File(t, "nodefence.yaml", observing)
	out, _, err := run(t, "replay", path, "--config", cfg, "-o", "json")
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(out, "held for ObserveOnly") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestReplayAll: what another policy would have done is seen for all cases at once.
func TestReplayAll(t *testing.T) {
	kubeconfig, _ := nightServer(t, true)
	if out, _, err := run(t, "replay", "--kubeconfig", kubeconfig); err != nil || !strings.Contains(out, "would now differ: 0 of ") {
		t.Errorf("%v\n%s", err, out)
	}
	cfg := clitest.File(t, "nodefence.yaml", observing)
	out, _, err := run(t, "replay", "--config", cfg, "--kubeconfig", kubeconfig)
	if clitest.ExitStatus(err) != cli.ExitFindings || strings.Count(out, "\nnode-1-") != 1 || !strings.Contains(out, "→ Taint") || strings.Contains(out, "differ: 0 of") {
		t.Errorf("%v\n%s", err, out)
	}
	others := clitest.File(t, "others.yaml", strings.ReplaceAll(observing, "name: workers", "name: others"))
	if out, _, err := run(t, "replay", "--config", others, "--kubeconfig", kubeconfig); err != nil || !strings.Contains(out, "Cases skipped") || !strings.Contains(out, "differ: 0 of 0") {
		t.Errorf("%v\n%s", err, out)
	}
	if _, _, err := run(t, "replay", "--save", "x", "--kubeconfig", kubeconfig); clitest.ExitStatus(err) != cli.ExitFailure {
		t.Errorf("all cases are saved in one file: %v", err)
	}
}
