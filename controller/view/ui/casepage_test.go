package ui

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

func casePage(t *testing.T, fc *v1alpha1.FencingCase) string {
	t.Helper()
	_, body := newSite(t, &apiServer{cases: []*v1alpha1.FencingCase{fc}}).get(t, "/fleet/cases/"+fc.Name)
	return body
}

func TestCasePageDuringAProof(t *testing.T) {
	for mode, want := range map[string][]string{
		"Confirm": {"verdict: proving off", "will taint the node"},
		"Observe": {"verdict: proving off", "mode: Observe", "will not fail over"},
	} {
		body := casePage(t, viewtest.Play(t, "node-1", "policy mode="+mode+"\nmachine loses-power\nrun 20s"))
		contains(t, body, want...)
		if strings.Contains(body, "Unverifiable") || mode == "Observe" && strings.Contains(body, "will taint") {
			t.Errorf("mode %s: the page is alarming, or promises a taint:\n%s", mode, body)
		}
	}
}

func TestCasePageLinksEachWorkloadAndGivesItsEffect(t *testing.T) {
	fc := openCase("node-1")
	addWorkload(fc, "shop", "kafka", 0)
	addWorkload(fc, "bank", "api", time.Minute)
	api := &fc.Status.Workloads[1]
	api.Kind, api.RanElsewhere = "Deployment", 2
	fc.Status.Disruption = &v1alpha1.Disruption{Controllers: []v1alpha1.PodController{{Kind: "Job", Name: "batch/rates", Pods: 1}, {Kind: "Node", Name: "node-1", Pods: 1}}}
	inOrder(t, casePage(t, fc), `href="/fleet/namespaces/shop"`, "lost pod kafka-0", `href="/fleet/namespaces/bank"`, "degraded (lost 1 of 3 pods)",
		`href="/fleet/namespaces/batch"`, "Node node-1 (")
}

// TestReadingsKeepTheirKeys slides a case's window of readings. A row whose key changes loses the reader's selection.
func TestReadingsKeepTheirKeys(t *testing.T) {
	var all []v1alpha1.Reading
	for i, power := range slices.Concat(slices.Repeat([]string{"On"}, 5), slices.Repeat([]string{"Off"}, 40)) {
		all = append(all, v1alpha1.Reading{AskedAt: metav1.NewMicroTime(viewtest.Now.Add(time.Duration(i) * 5 * time.Second)), Power: power})
	}
	keys := map[string]string{}
	for end := 1; end <= len(all); end++ {
		for _, run := range readings(v1alpha1.Witness{Readings: all[max(0, end-20):end]}) {
			if key, seen := keys[run.Power]; seen && key != run.Key {
				t.Fatalf("after %d readings, the key of the %s row changed from %s to %s", end, run.Power, key, run.Key)
			}
			keys[run.Power] = run.Key
		}
	}
	runs := readings(v1alpha1.Witness{Readings: []v1alpha1.Reading{all[0], all[10], all[1]}})
	if len(runs) != 3 || runs[0].Key == runs[2].Key {
		t.Errorf("got %+v, want three rows with different keys", runs)
	}
}
