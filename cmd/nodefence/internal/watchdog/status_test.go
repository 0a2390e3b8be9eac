package watchdog

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// TestWatchdogStatusShowsABoundOnlyIfAProofWouldSucceed has three agents that are each other's peers.
func TestWatchdogStatusShowsABoundOnlyIfAProofWouldSucceed(t *testing.T) {
	now := time.Now()
	lease := func(node string, age time.Duration, a, b string) coordinationv1.Lease {
		text, err := json.Marshal(protocol.Statement{
			Version: protocol.Version, BootID: "boot", Self: protocol.Peer{Node: node}, Armed: true, Limit: 10, Timeout: 10,
			Peers: []protocol.Peer{{Node: a}, {Node: b}}, Settings: "s", Test: protocol.Test{ID: "1", Settings: "s", ResetWithin: 11},
		})
		if err != nil {
			t.Fatal(err)
		}
		return coordinationv1.Lease{
			ObjectMeta: metav1.ObjectMeta{Name: node, Annotations: map[string]string{protocol.StatementKey: string(text)}},
			Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: now.Add(-age)}},
		}
	}
	for age, want := range map[time.Duration][]string{
		5 * time.Second:  {"", "", ""},
		25 * time.Minute: {"no renewal since", "not renewing their Leases", "not renewing their Leases"},
	} {
		all := statusOfAgents([]coordinationv1.Lease{lease("a", age, "b", "c"), lease("b", 0, "a", "c"), lease("c", 0, "a", "b")}, now)
		for i, got := range all {
			if !strings.Contains(got.Why, want[i]) || (got.BoundSeconds > 0) != (want[i] == "") {
				t.Errorf("a renewed %s ago: %s has the bound %v and %q, want %q", age, got.Node, got.BoundSeconds, got.Why, want[i])
			}
		}
	}
}
