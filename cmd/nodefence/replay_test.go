package main

import (
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

// caseFile saves a case as kubectl prints it.
func caseFile(t *testing.T, fc *v1alpha1.FencingCase) string {
	t.Helper()
	fc.TypeMeta = metav1.TypeMeta{APIVersion: "nodefence.io/v1alpha1", Kind: "FencingCase"}
	text, err := yaml.Marshal(fc)
	if err != nil {
		t.Fatal(err)
	}
	return clitest.File(t, "case.yaml", string(text))
}

// bmcGroupFile saves a configuration whose group has Redfish BMCs and the settings.
func bmcGroupFile(t *testing.T, settings string) string {
	t.Helper()
	return clitest.File(t, "nodefence.yaml", strings.Replace(observing, "mode: Observe", settings, 1))
}

// TestReplayFindsARebootThatAShorterWindowTaints replays a cold reboot that read Off for 39 s and was not tainted.
func TestReplayFindsARebootThatAShorterWindowTaints(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "driver ipmi\npolicy fast=true\nmachine cycle off=39s\nrun until=Suspected\nrun until=Closed")
	path := caseFile(t, fc)
	server := clitest.NewAPIServer(t, clitest.Routes{fencingAPI + "fencingcases": clitest.List("nodefence.io/v1alpha1", "FencingCase", fc)})
	for hold, want := range map[string]string{"15s": "Off (ProvedOff)", "25s": "Off (ProvedOff)", "35s": "too close", "40s": "too close", "41s": "", "45s": ""} {
		cfg := bmcGroupFile(t, "mode: Confirm, taint: {fast: true}, proof: {hold: "+hold+"}")
		for _, source := range []string{path, "--kubeconfig=" + server.Kubeconfig} {
			out, _, err := run(t, "replay", source, "--config", cfg, "-o", "json")
			if differs := clitest.ExitStatus(err) == cli.ExitFindings; differs != (want != "") || !strings.Contains(out, want) {
				t.Errorf("hold %s, %s: got the error %v, want the difference %q\n%s", hold, source, err, want, out)
			}
		}
	}
}

// TestReplayUsesTheWaitOfK3s replays a hang on a node that waited 4 minutes before its power-off.
func TestReplayUsesTheWaitOfK3s(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "driver ipmi\npolicy mode=Fence power-off-when-broken=true power-off-after=4m start-within=0s\nmachine hangs\nrun 8m")
	path := caseFile(t, fc)
	for name, c := range map[string]struct {
		// kubelet is the Node's version. Without one, the case is read from a file.
		kubelet, after string
		differs        bool
	}{
		"k3s":                    {kubelet: "v1.34.1+k3s1"},
		"kubeadm":                {kubelet: "v1.34.1", differs: true},
		"a file":                 {},
		"k3s, a shorter wait":    {kubelet: "v1.34.1+k3s1", after: ", after: 1m", differs: true},
		"a file, a shorter wait": {after: ", after: 1m", differs: true},
	} {
		cfg := bmcGroupFile(t, "mode: Fence, powerOff: {whenBroken: true, startWithin: 0s"+c.after+"}")
		sources := []string{path}
		if c.kubelet != "" {
			sources = []string{fc.Name, "-o=table"} // one case, and all
		}
		server := clitest.NewAPIServer(t, clitest.Routes{
			fencingAPI + "fencingcases":            clitest.List("nodefence.io/v1alpha1", "FencingCase", fc),
			fencingAPI + "fencingcases/" + fc.Name: clitest.JSON(fc),
			"/api/v1/nodes": clitest.Text(`{"apiVersion":"v1","kind":"NodeList","items":[
				{"metadata":{"name":"node-1"},"status":{"nodeInfo":{"kubeletVersion":"` + c.kubelet + `"}}}]}`),
		})
		for _, source := range sources {
			out, _, err := run(t, "replay", source, "--config", cfg, "--kubeconfig", server.Kubeconfig)
			if differs := clitest.ExitStatus(err) == cli.ExitFindings; differs != c.differs || !differs && err != nil {
				t.Errorf("%s, %s: got the error %v, want a difference: %t\n%s", name, source, err, c.differs, out)
			}
		}
	}
}

// TestReplaySaves checks that --save writes a scenario that simulate reproduces, and that replay reports decisions that
// differ under another configuration.
func TestReplaySaves(t *testing.T) {
	path := caseFile(t, viewtest.Play(t, "node-1", viewtest.Stories["node-1"]))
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
