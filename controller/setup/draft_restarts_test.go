package setup_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/setup"
)

func TestUnattendedSettingsAllowForSlowRestarts(t *testing.T) {
	for _, c := range []struct {
		providerID, kubelet string
		want                time.Duration
	}{
		{"k3s://node", "", 4 * time.Minute},
		{"rke2://node", "", 4 * time.Minute},
		{"", "v1.34.1+k3s1", 4 * time.Minute},
		{"harvester://node", "v1.34.1+rke2r1", 4 * time.Minute},
		{"", "v1.34.1+k0s", time.Minute},
		{"metal3://rke2/k3s/node", "v1.34.1", time.Minute},
	} {
		for _, driver := range []string{"redfish", "vsphere"} {
			nodes := []setup.Node{node(0, controlPlane), node(1), node(2)}
			var pairs []setup.Pair
			for i := range nodes {
				nodes[i].ProviderID, nodes[i].KubeletVersion = c.providerID, c.kubelet
				pairs = append(pairs, setup.Pair{Node: nodes[i], Machine: machine(i, driver)})
			}
			plan := setup.NewPlan(nodes, pairs, nil)
			if _, err := plan.Unattended(); err != nil {
				t.Fatal(err)
			}
			groups := parseDraft(t, draftOf(plan)).Groups
			for i := range groups {
				if got := groups[i].Policy().PowerOffAfter; got != c.want {
					t.Errorf("%+v: got powerOff.after %s in group %s, want %s", c, got, groups[i].Name, c.want)
				}
			}
		}
	}
}
