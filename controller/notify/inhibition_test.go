package notify_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

func TestCriticalHoldInhibitsNoPageOfAnotherNode(t *testing.T) {
	expectNoDefaultInhibition(t, alertLabelsFor(t, escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction), heldCase("node-2", time.Now())))
}

// alertLabelsFor returns the labels of the alerts that Alertmanager gets for the decisions, by node and reason.
func alertLabelsFor(t *testing.T, decisions ...fencing.Decision) map[string]map[string]string {
	t.Helper()
	var mu sync.Mutex
	got, nodes := map[string]map[string]string{}, map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var alerts []struct{ Labels map[string]string }
		_ = json.NewDecoder(r.Body).Decode(&alerts)
		mu.Lock()
		defer mu.Unlock()
		for _, a := range alerts {
			got[a.Labels["node"]+" "+a.Labels["reason"]], nodes[a.Labels["node"]] = a.Labels, true
		}
	}))
	t.Cleanup(server.Close)
	n := start(t, fmt.Sprintf("- {name: am, kind: Alertmanager, url: '%s'}\n", server.URL))
	for _, d := range decisions {
		n.decided(d)
	}
	await(t, "an alert about each node", func() bool { mu.Lock(); defer mu.Unlock(); return len(nodes) == len(decisions) })
	mu.Lock()
	defer mu.Unlock()
	return maps.Clone(got)
}

// expectNoDefaultInhibition applies kube-prometheus' first rule.
func expectNoDefaultInhibition(t *testing.T, alerts map[string]map[string]string) {
	t.Helper()
	pairs := 0
	for _, source := range alerts {
		for _, target := range alerts {
			if source["severity"] != "critical" || target["severity"] != "warning" || source["node"] == target["node"] {
				continue
			}
			if pairs++; source["alertname"] == target["alertname"] && source["namespace"] == target["namespace"] {
				t.Errorf("%v inhibits %v", source, target)
			}
		}
	}
	if pairs == 0 {
		t.Fatalf("got %v, want a critical alert and a warning", alerts)
	}
}
