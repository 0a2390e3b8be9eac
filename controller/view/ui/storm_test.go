package ui

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

func TestStormCardStartsWithTheOutage(t *testing.T) {
	api := &apiServer{}
	for _, node := range []string{"node-1", "node-2"} {
		fc := viewtest.Play(t, node, "cluster nodes=10 not-ready=7\nkubelet stops\nrun 2m")
		fc.ResourceVersion = "1"
		fc.Status.Workloads = []v1alpha1.WorkloadOutage{{Kind: "Deployment", Namespace: "shop", Name: "web", Pods: v1alpha1.Names{Total: 1}, DownSince: fc.Status.OpenedAt}}
		api.cases = append(api.cases, fc)
	}
	s := newSite(t, api, healthyNode("node-1", ""), healthyNode("node-2", ""))
	_, body := s.get(t, "/fleet")
	inOrder(t, body, "Storm: 2 nodes need attention", "1 workload is down", "2 nodes are down", "shop deployment/web", "power its machine off", "powered on", "When many nodes fail together")
	if strings.Contains(body, "confirm-off") {
		t.Error("got confirm-off for machines that are on, want no command that would be refused")
	}
	_, body = s.get(t, "/fleet/nodes")
	inOrder(t, body, "node-1", "Suspected. 8 of 10 nodes are unresponsive")
}
