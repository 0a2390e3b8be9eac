package detectors

import (
	"strings"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/nodefence/nodefence/config"
)

// TestAnswersAreNotForgotten applies every sequence of four outcomes to a resource's conditions.
func TestAnswersAreNotForgotten(t *testing.T) {
	outcomes := []Outcome{
		{Succeeded: metav1.ConditionUnknown, Reason: "Suspected"},
		{Succeeded: metav1.ConditionTrue, Reason: "WorkloadsGone"},
		{Succeeded: metav1.ConditionFalse, Reason: "Distrusted", refuted: true},
		timedOutOutcome,
		Refused(true, "no group"),
	}
	var walk func(has []metav1.Condition, path []string, answered, success, refuted bool)
	walk = func(has []metav1.Condition, path []string, answered, success, refuted bool) {
		if hasAnswer(has) != answered || hasSucceeded(has) != success || apimeta.IsStatusConditionTrue(has, succeeded) != (success && !refuted) {
			t.Fatalf("after %v: got conditions %v, want answered %t, succeeded %t, refuted %t", path, has, answered, success, refuted)
		}
		if len(path) == 4 {
			return
		}
		for _, to := range outcomes {
			walk(to.conditions(has, metav1.NewTime(time.Unix(1, 0))), append(path, to.Reason),
				answered || to.Succeeded != metav1.ConditionUnknown, success || to.Succeeded == metav1.ConditionTrue, refuted || success && to.refuted)
		}
	}
	walk(nil, nil, false, false, false)
}

// TestClusterctlMovesTheTemplate checks the labels that clusterctl looks for (kubernetes-sigs/cluster-api ae7ff047db,
// cmd/clusterctl/client/cluster/objectgraph.go). A moved FencingRemediation would lose its status.
func TestClusterctlMovesTheTemplate(t *testing.T) {
	manifest, err := config.Manifests.ReadFile("rbac/detectors/detectors.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var moved []string
	for document := range strings.SplitSeq(string(manifest), "\n---\n") {
		var u unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(document), &u.Object); err != nil {
			t.Fatal(err)
		}
		_, listed := u.GetLabels()["clusterctl.cluster.x-k8s.io"]
		if _, forced := u.GetLabels()["clusterctl.cluster.x-k8s.io/move"]; listed && forced {
			moved = append(moved, u.GetName())
		}
	}
	if len(moved) != 1 || moved[0] != "fencingremediationtemplates.nodefence.io" {
		t.Errorf("clusterctl moves the objects of %v, want only the templates", moved)
	}
}
