package setup_test

import (
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
)

// With basicAuth, a power watch would log in to each BMC 17,280 times a day.
func TestInitWatchesNoPathThatLogsInForEachReading(t *testing.T) {
	for _, basicAuth := range []bool{false, true} {
		nodes := []setup.Node{{NodeView: config.NodeView{Name: "node-1", SystemUUID: "4c4c4544-0035-3410-8050-c6c04f314733"}}}
		bmc := &setup.Endpoint{Address: "192.0.2.1", Account: "bmc", BasicAuth: basicAuth, Rows: []inventory.Machine{{Node: "node-1"}}}
		plan, _ := setup.NewUnverifiedPlan(nodes, []*setup.Endpoint{bmc})
		cfg := parseDraft(t, plan.Draft(setup.Names{Namespace: "nodefence", File: "nodefence.yaml"}))
		if every := cfg.Groups[0].Policy().WatchEvery; (every == 0) != basicAuth {
			t.Errorf("basicAuth %t: got a power watch every %s", basicAuth, every)
		}
	}
}
