package deploy

import (
	"os"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

// gitOpsExample returns the object of a kind from the examples in docs/deployment.md.
func gitOpsExample(t *testing.T, kind string) *unstructured.Unstructured {
	t.Helper()
	page, err := os.ReadFile("testdata/deployment.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range yamlBlock.FindAllStringSubmatch(string(page), -1) {
		for document := range strings.SplitSeq(block[1], "\n---\n") {
			var u unstructured.Unstructured
			if err := yaml.Unmarshal([]byte(document), &u.Object); err != nil {
				t.Fatal(err)
			}
			if u.GetKind() == kind {
				return &u
			}
		}
	}
	t.Fatalf("docs/deployment.md has no %s", kind)
	return nil
}

// By default, Flux waits for every agent, and so times out while a node is down. With remediation, it then restores the old configuration.
func TestFluxAppliesChangesWhileANodeIsDown(t *testing.T) {
	release := gitOpsExample(t, "HelmRelease")
	for _, action := range []string{"install", "upgrade"} {
		if disabled, _, _ := unstructured.NestedBool(release.Object, "spec", action, "disableWait"); !disabled {
			t.Errorf("the HelmRelease waits for the agent of a dead node: spec.%s.disableWait is not true", action)
		}
	}
}

func TestArgoRemovesWhatIsDisabled(t *testing.T) {
	application := gitOpsExample(t, "Application")
	if prunes, _, _ := unstructured.NestedBool(application.Object, "spec", "syncPolicy", "automated", "prune"); !prunes {
		t.Error("the Application does not prune, so the agents stay armed after watchdog.enabled: false")
	}
	if !slices.Contains(application.GetFinalizers(), "resources-finalizer.argocd.argoproj.io") {
		t.Error("the Application has no finalizer, so the controller keeps running after its deletion")
	}
}

// TestGitOpsToolsKeepWhatHelmKeeps checks for each tool's own annotation, because they ignore Helm's when they prune.
func TestGitOpsToolsKeepWhatHelmKeeps(t *testing.T) {
	sources := map[string]objects{"config/deploy": kustomized(t, kustomization), "config/watchdog": kustomized(t, config+"/watchdog")}
	for _, values := range []string{"{detectors: true, watchdog: {enabled: true}}", "crds: {keep: false}"} {
		all, _, err := renderChart(t, "nodefence", values)
		if err != nil {
			t.Fatal(err)
		}
		sources[values] = all
	}
	for source, all := range sources {
		for id, u := range all {
			a := u.GetAnnotations()
			helm := a["helm.sh/resource-policy"] == "keep"
			argo := a["argocd.argoproj.io/sync-options"] == "Prune=false"
			flux := a["kustomize.toolkit.fluxcd.io/prune"] == "disabled"
			if argo != helm || flux != helm {
				t.Errorf("%s: %s is kept by Helm: %t, by Argo CD: %t, by Flux: %t; want the same for all", source, id, helm, argo, flux)
			}
		}
	}
}
