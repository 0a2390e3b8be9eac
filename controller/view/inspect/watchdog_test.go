package inspect_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

func TestStatusAdvisesAWatchdogOncePerGroupOfServers(t *testing.T) {
	var c inspect.Cluster
	for group, g := range map[string]struct {
		size           int
		path, watchdog string
	}{
		"servers": {3, "ipmi 192.0.2.1", ""}, "pair": {2, "redfish 192.0.2.2", ""}, "guests": {3, "vsphere 192.0.2.3", ""}, "cloud": {3, "aws i-1", ""},
		"covered": {3, "redfish 192.0.2.4", "not covered: the watchdog is not tested"},
	} {
		for i := range g.size {
			m := &v1alpha1.FencingMachine{Status: v1alpha1.FencingMachineStatus{Group: group, Watchdog: g.watchdog, Providers: []v1alpha1.MachineProvider{{Path: g.path}}}}
			m.Name = fmt.Sprint(group, i)
			c.Machines, c.Nodes = append(c.Machines, m), append(c.Nodes, inspect.Node{Name: m.Name, Ready: "True"})
		}
	}
	got := c.Status().Document(c.Now).Text(document.Style{Width: 300})
	if strings.Count(got, "docs/providers/watchdog.md") != 1 || !strings.Contains(got, "Group servers: A failover with a dead BMC") {
		t.Errorf("got the status below, want the advice only for the group servers\n%s", got)
	}
}

func TestStatusCountsTheCoveredMachines(t *testing.T) {
	const covered, missing = "covered, with a bound of 46s", "not covered: no agent has run on the node"
	for want, watchdogs := range map[string][]string{
		"covers 0 of 3 machines. Without coverage": {missing, missing, missing},
		"covers 1 of 2 machines. Without coverage": {covered, missing, ""},
		"covers 3 of 3 machines.\n":                {covered, covered, covered},
	} {
		var c inspect.Cluster
		for i, watchdog := range watchdogs {
			m := &v1alpha1.FencingMachine{Status: v1alpha1.FencingMachineStatus{Group: fmt.Sprint("group-", i%2), Watchdog: watchdog}}
			m.Name = fmt.Sprint("node-", i)
			c.Machines, c.Nodes = append(c.Machines, m), append(c.Nodes, inspect.Node{Name: m.Name, Ready: "True"})
		}
		if got := c.Status().Document(c.Now).Text(document.Style{Width: 300}); !strings.Contains(got, want) {
			t.Errorf("want %q, got:\n%s", want, got)
		}
	}
}
