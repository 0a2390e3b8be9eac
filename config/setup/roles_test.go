package setup_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/all"
)

const (
	controlPlane = "node-role.kubernetes.io/control-plane"
	master       = "node-role.kubernetes.io/master"
	etcd         = "node-role.kubernetes.io/etcd"
)

// guestPlans has a plan for each form in which init addresses guests.
var guestPlans = map[string]func([]setup.Node) setup.Plan{
	"vsphere":             guestsAt("vsphere", 1),
	"a vCenter per guest": guestsAt("vsphere", 100),
	"nutanix":             guestsAt("nutanix", 1),
	"libvirt":             guestsAt("libvirt", 2),
	"proxmox":             guestsAt("proxmox", 1),
	"provider IDs": func(nodes []setup.Node) setup.Plan {
		nodes = slices.Clone(nodes)
		for i := range nodes {
			nodes[i].ProviderID = "vsphere://" + nodes[i].SystemUUID
		}
		return setup.NewPlan(nodes, nil, nil)
	},
	"unverified Proxmox hosts": func(nodes []setup.Node) setup.Plan {
		plan, _ := setup.NewUnverifiedPlan(nodes, []*setup.Endpoint{{Address: "pve-1", Driver: "proxmox", Account: "bmc"}, {Address: "pve-2", Driver: "proxmox", Account: "bmc"}})
		return plan
	},
}

// guestsAt spreads the nodes over a number of endpoints.
func guestsAt(driver string, endpoints int) func([]setup.Node) setup.Plan {
	return func(nodes []setup.Node) setup.Plan {
		var pairs []setup.Pair
		for i, n := range nodes {
			m := machine(i, driver)
			m.Driver, m.Raw = driver, fmt.Sprintf("VM %d running", 100+i)
			if driver == "libvirt" {
				m.Address, m.Fingerprint = "qemu+ssh://"+m.Address+"/system", "SHA256:"+strings.Repeat("A", 43)
			}
			if i >= endpoints {
				m.Endpoint = pairs[i%endpoints].Machine.Endpoint
			}
			pairs = append(pairs, setup.Pair{Node: n, Machine: m})
		}
		return setup.NewPlan(nodes, pairs, nil)
	}
}

func parseDraft(t *testing.T, text string) *config.Configuration {
	t.Helper()
	cfg, err := config.Parse([]byte(text), all.Registry())
	if err != nil {
		t.Fatalf("invalid configuration: %v\n%s", err, text)
	}
	t.Cleanup(func() { cfg.Close() })
	return cfg
}

func draftOf(p setup.Plan) string {
	return p.Draft(setup.Names{Namespace: "nodefence", File: "nodefence.yaml"})
}

func unattendedDraftOf(t *testing.T, p setup.Plan) string {
	t.Helper()
	if _, err := p.EnableUnattended(); err != nil {
		t.Fatal(err)
	}
	return draftOf(p)
}

// skipsWaits reports whether the node's group has whenSilent. The node must have one group, which then sets recover too.
func skipsWaits(t *testing.T, cfg *config.Configuration, n setup.Node) bool {
	t.Helper()
	g, err := cfg.Group(n.NodeView)
	if err != nil || g == nil {
		t.Fatalf("%s with the labels %v: got no group and the error %v, want one group", n.Name, n.Labels, err)
	}
	if off := g.PowerOff; off.WhenSilent && off.Recover != fencing.PowerOnAgain || g.Mode != fencing.Observe {
		t.Errorf("%s: got %+v in mode %s, want whenSilent only with PowerOn, in mode Observe", g.Name, off, g.Mode)
	}
	return g.PowerOff.WhenSilent
}

func TestOnlyWorkerGuestsSkipTheWaits(t *testing.T) {
	k3s := []string{controlPlane + "=true", master + "=true", etcd + "=true"}
	// Each list has the labels of one node. Workers have none.
	for cluster, c := range map[string]struct{ now, later [][]string }{
		"kubeadm":              {now: [][]string{{controlPlane}, nil, nil}},
		"no workers yet":       {now: [][]string{{controlPlane}, {controlPlane}, {controlPlane}}},
		"K3s":                  {now: [][]string{k3s, k3s, k3s, nil}, later: [][]string{{etcd + "=true"}, {controlPlane + "=true"}}},
		"dedicated etcd nodes": {now: [][]string{{etcd}, {"node-role.kubernetes.io/controlplane"}, nil}},
		"old and new labels":   {now: [][]string{{master}, {master, controlPlane}, nil}, later: [][]string{{controlPlane}}},
		"an arbiter":           {now: [][]string{{master}, {master}, {"node-role.kubernetes.io/arbiter"}}},
		"MicroK8s":             {now: [][]string{{"node.kubernetes.io/microk8s-controlplane=microk8s-controlplane"}, nil, nil}},
	} {
		for form, plan := range guestPlans {
			t.Run(cluster+"/"+form, func(t *testing.T) {
				labels := slices.Concat(c.now, c.now, c.later, [][]string{nil})
				var nodes []setup.Node
				var views []config.NodeView
				for i := range labels {
					nodes = append(nodes, node(i, labels[i]...))
					views = append(views, nodes[i].NodeView)
				}
				text := unattendedDraftOf(t, plan(nodes[:len(c.now)]))
				cfg := parseDraft(t, text)
				for i, n := range nodes {
					if got, want := skipsWaits(t, cfg, n), labels[i] == nil; got != want {
						t.Errorf("a node with the labels %v: got whenSilent %t, want %t\n%s", labels[i], got, want, text)
					}
				}
				for _, n := range views[:len(c.now)] {
					n.ProviderID = "vsphere://" + n.SystemUUID
					g, _ := cfg.Group(n) // skipsWaits has checked the result.
					for _, path := range g.ManagementPaths() {
						if _, err := path.Machine(n); err != nil {
							t.Errorf("%s has no machine: %v\n%s", n.Name, err, text)
						}
					}
				}
				if unused := cfg.SelectsNothing(views[:len(c.now)]); len(unused) > 0 {
					t.Errorf("check would warn about the groups %q, want no warning", unused)
				}
			})
		}
	}
}

func TestPlainDraftKeepsTheWaitsAndOneGroup(t *testing.T) {
	nodes := []setup.Node{node(0, controlPlane), node(1), node(2)}
	plans := maps.Clone(guestPlans)
	plans["servers"] = guestsAt("redfish", len(nodes))
	for form, plan := range plans {
		text := draftOf(plan(nodes))
		cfg := parseDraft(t, text)
		if len(cfg.Groups) != 1 || skipsWaits(t, cfg, nodes[1]) {
			t.Errorf("%s: want one group without whenSilent; got\n%s", form, text)
		}
	}
}

// The control plane runs on servers, and the workers are guests.
func TestRolesNarrowTheSelectorOfAMixedCluster(t *testing.T) {
	for name, pools := range map[string][]string{"one label": {"pool=a", "pool=b", "pool=b"}, "several values": {"pool=a", "pool=b", "pool=c"}, "by name": {"a", "b", "c"}} {
		t.Run(name, func(t *testing.T) {
			var nodes []setup.Node
			var pairs []setup.Pair
			for i := range 6 {
				n, m := node(i, pools[i/2]), machine(i, "vsphere")
				if i < 2 {
					n, m = node(i, pools[0], controlPlane), machine(i, "redfish")
				}
				nodes, pairs = append(nodes, n), append(pairs, setup.Pair{Node: n, Machine: m})
			}
			cfg := parseDraft(t, unattendedDraftOf(t, setup.NewPlan(nodes, pairs, nil)))
			for _, n := range nodes {
				if !skipsWaits(t, cfg, n) {
					t.Errorf("%s: got no whenSilent, want it for servers and worker guests", n.Name)
				}
			}
			if name != "by name" && skipsWaits(t, cfg, node(7, pools[1], controlPlane)) {
				t.Error("got whenSilent for a later control plane guest, want the usual waits")
			}
		})
	}
}
