package setup_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
)

func TestFinalizerIsEnabledWhereThePlatformDeletesNodes(t *testing.T) {
	for providerID, want := range map[string]bool{
		"aws:///eu-west-1a/i-0123456789abcdef0": true, "kubevirt://node-1": true, "gce://project/europe-west1-b/node-1": false,
	} {
		plan := setup.NewPlan([]setup.Node{{NodeView: config.NodeView{Name: "node-1", ProviderID: providerID}}}, nil, nil)
		names := setup.Names{Namespace: "nodefence", File: "nodefence.yaml", Release: "nodefence"}
		if got := strings.Contains(plan.Draft(names), "finalizer: true"); got != want {
			t.Errorf("%s: got the setting %t, want %t", providerID, got, want)
		}
	}
}
