package onboard

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
)

// TestEstimateSize compares the estimate with real drafts, in which short entries take one line and long ones several.
func TestEstimateSize(t *testing.T) {
	for _, length := range []int{1, 40, 200} {
		var nodes []setup.Node
		var endpoints []*setup.Endpoint
		var pairs []setup.Pair
		for i := range 1000 {
			n := setup.Node{NodeView: config.NodeView{Name: fmt.Sprint(strings.Repeat("n", length), i)}}
			e := &setup.Endpoint{
				Address: fmt.Sprintf("10.0.%d.%d:8443", i/250, i%250), System: "/redfish/v1/Systems/1", Account: "bmc", Fingerprint: strings.Repeat("1", 64),
				Rows: []inventory.Machine{{Node: n.Name}},
			}
			nodes, endpoints = append(nodes, n), append(endpoints, e)
			pairs = append(pairs, setup.Pair{Node: n, Machine: setup.Machine{Endpoint: e, ReadBy: "redfish"}})
		}
		actual := len(setup.NewPlan(nodes, pairs, nil).Draft(setup.Names{Namespace: "nodefence", File: "nodefence.yaml"}))
		if estimate := estimateSize(nodes, endpoints); estimate < actual || estimate > actual*11/10 {
			t.Errorf("names of %d bytes: estimated %d bytes for a draft of %d", length, estimate, actual)
		}
	}
}
