package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/nodefence/nodefence/test/story"
)

func options(t *testing.T) story.Options {
	return story.Options{Timing: story.Shortened(), Out: t.Output(), Progress: t.Output()}
}

// TestDemo runs the demo as it is, and again with the drivers swapped. With -short, it runs only
// the power loss.
func TestDemo(t *testing.T) {
	scenarios := fourScenarios
	if testing.Short() {
		scenarios = scenarios[:1]
	}
	other := map[story.Kind]story.Kind{story.IPMI: story.Redfish, story.Redfish: story.IPMI}
	swapped := map[string]story.Kind{}
	for node, kind := range fourNodes {
		swapped[node] = other[kind]
	}
	for name, nodes := range map[string]map[string]story.Kind{"as shown": fourNodes, "drivers swapped": swapped} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var page string
			demo := embeddedDemo{nodes: nodes, scenarios: scenarios, finish: func(_ context.Context, url string) {
				page = url
				checkPages(t, strings.TrimSuffix(url, "/fleet"), scenarios)
			}}
			var printed strings.Builder
			o := options(t)
			o.Out = io.MultiWriter(o.Out, &printed)
			if err := demo.run(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			if text := printed.String(); !strings.Contains(text, "proving off") || strings.Contains(text, "Unverifiable (OffNotProved)") {
				t.Error("the timeline does not call a normal proof proving off")
			}
			if page == "" {
				t.Error("the demo ended without offering the web page")
			}
		})
	}
}

// checkPages checks that the overview links to the case of each scenario, and that the other pages load.
func checkPages(t *testing.T, site string, scenarios []scenario) {
	overview := load(t, site+"/fleet")
	for _, s := range scenarios {
		link := regexp.MustCompile(`/fleet/cases/` + s.node + `-\w+`).FindString(overview)
		if link == "" {
			t.Errorf("the overview has no link to a case of %s:\n%s", s.node, overview)
		} else if body := load(t, site+link); !strings.Contains(body, "Case of "+s.node) {
			t.Errorf("%s does not show the case:\n%s", link, body)
		}
	}
	for path, want := range map[string]string{"/": "/fleet/cases/", "/fleet/nodes": "node-4", "/namespaces/default": "node-1", "/metrics": "nodefence_leading 1"} {
		if body := load(t, site+path); !strings.Contains(body, want) {
			t.Errorf("%s does not contain %q:\n%s", path, want, body)
		}
	}
	if body := loadStatus(t, site+"/nodes/node-1", http.StatusNotFound); !strings.Contains(body, `href="/fleet/nodes"`) {
		t.Errorf("a mistyped address gets no help:\n%s", body)
	}
}

func load(t *testing.T, url string) string {
	t.Helper()
	return loadStatus(t, url, http.StatusOK)
}

func loadStatus(t *testing.T, url string, want int) string {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Error(err)
		return ""
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != want {
		t.Errorf("GET %s: got status %s and error %v, want %d", url, response.Status, err, want)
	}
	return string(body)
}

// only returns a demo of one scenario, which must not reach its end.
func only(t *testing.T, run func(context.Context, *story.World, *story.Node, string) error) embeddedDemo {
	return embeddedDemo{
		nodes: fourNodes, scenarios: []scenario{{"test", "node-1", "db", run}},
		finish: func(context.Context, string) { t.Error("the demo reported that all scenarios passed") },
	}
}

// TestTaintOnARunningMachineFails checks that tainting the node of a running machine fails the demo, even if the
// scenario reports success.
func TestTaintOnARunningMachineFails(t *testing.T) {
	demo := only(t, func(ctx context.Context, w *story.World, n *story.Node, _ string) error {
		patch := `{"spec": {"taints": [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]}}`
		if _, err := w.Cluster.Admin.CoreV1().Nodes().Patch(ctx, n.Name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
			return err
		}
		return wait.PollUntilContextCancel(ctx, 10*time.Millisecond, true, func(context.Context) (bool, error) { return w.GroundTruth() != nil, nil })
	})
	err := demo.run(t.Context(), options(t))
	if !errors.Is(err, story.ErrStory) || !strings.Contains(err.Error(), "while its machine was not off") {
		t.Errorf("got %v, want a violation of the ground truth", err)
	}
}

// TestInterrupted checks that an interrupted demo returns an error and leaves no files.
func TestInterrupted(t *testing.T) {
	for name, atStart := range map[string]bool{"at the start": true, "during a scenario": false} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("TMPDIR", dir)
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			if atStart {
				interrupt()
			}
			demo := only(t, func(ctx context.Context, w *story.World, n *story.Node, app string) error {
				interrupt()
				return story.PowerLoss(ctx, w, n, app)
			})
			if err := demo.run(ctx, options(t)); !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want a cancellation", err)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("files left behind: %v (%v)", left, err)
			}
		})
	}
}
