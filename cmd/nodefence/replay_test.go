package main

import (
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// TestReplaySaves checks that --save writes a scenario that simulate reproduces, and that replay reports decisions that
// differ under another configuration.
func TestReplaySaves(t *testing.T) {
	fc := viewtest.Play(t, "node-1", viewtest.Stories["node-1"])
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
		t.Errorf("got error %v, want a transcript with a taint\n%s\n%s", err, errs, out)
	}
	if _, _, err := run(t, "replay", path, "--save", saved); clitest.ExitStatus(err) != cli.ExitFailure {
		t.Errorf("got error %v, want a refusal to overwrite the file", err)
	}
	cfg := clitest.File(t, "nodefence.yaml", strings.Replace(observing, "mode:", "proof: {hold: 30s}, mode:", 1))
	out, _, err := run(t, "replay", path, "--config", cfg, "-o", "json")
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(out, "held for ObserveOnly") {
		t.Errorf("got error %v, want findings with a hold for ObserveOnly\n%s", err, out)
	}
}

// TestReplayAll checks that replay without an argument compares the decisions of all cases.
func TestReplayAll(t *testing.T) {
	kubeconfig, _ := fixtureServer(t, true)
	if out, _, err := run(t, "replay", "--kubeconfig", kubeconfig); err != nil || !strings.Contains(out, "would now differ: 0 of ") {
		t.Errorf("got error %v, want no differences\n%s", err, out)
	}
	cfg := clitest.File(t, "nodefence.yaml", observing)
	out, _, err := run(t, "replay", "--config", cfg, "--kubeconfig", kubeconfig)
	if clitest.ExitStatus(err) != cli.ExitFindings || strings.Count(out, "\nnode-1-") != 1 || !strings.Contains(out, "→ Taint") || strings.Contains(out, "differ: 0 of") {
		t.Errorf("got error %v, want findings that list the taint of node-1 once\n%s", err, out)
	}
	others := clitest.File(t, "others.yaml", strings.ReplaceAll(observing, "name: workers", "name: others"))
	if out, _, err := run(t, "replay", "--config", others, "--kubeconfig", kubeconfig); err != nil || !strings.Contains(out, "Cases skipped") || !strings.Contains(out, "differ: 0 of 0") {
		t.Errorf("got error %v, want all cases skipped\n%s", err, out)
	}
	if _, _, err := run(t, "replay", "--save", "x", "--kubeconfig", kubeconfig); clitest.ExitStatus(err) != cli.ExitFailure {
		t.Errorf("--save without a case: got error %v, want a failure", err)
	}
}
