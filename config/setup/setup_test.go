package setup_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/config/inventory"
	"github.com/nodefence/nodefence/config/setup"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers/all"
)

func uuid(i int) string { return fmt.Sprintf("4c4c4544-0039-5910-804a-b9c04f4c%04x", i) }

// node returns a node with the given key=value labels.
func node(i int, labels ...string) setup.Node {
	name := fmt.Sprintf("node-%d", i)
	n := setup.Node{NodeView: config.NodeView{Name: name, SystemUUID: uuid(i), Labels: map[string]string{"kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}}}
	for _, l := range labels {
		key, value, _ := strings.Cut(l, "=")
		n.Labels[key] = value
	}
	return n
}

func machine(i int, by string) setup.Machine {
	e := &setup.Endpoint{Address: fmt.Sprintf("10.0.0.%d", i), Account: "bmc", Fingerprint: strings.Repeat("0", 64)}
	return setup.Machine{Endpoint: e, ReadBy: by, Identity: fencing.Identity{UUID: uuid(i)}}
}

// TestGroups checks which selector separates nodes that need different drivers. The configuration must be valid, and
// each node must be only in the group for its machine.
func TestGroups(t *testing.T) {
	for name, c := range map[string]struct {
		nodes []setup.Node
		// The first ipmi nodes use IPMI, and the others use Redfish.
		ipmi int
		want string
	}{
		"one kind needs no label":                 {[]setup.Node{node(0), node(1)}, 0, "selector: {}"},
		"a pool":                                  {[]setup.Node{node(0, "pool=old", "zone=a"), node(1, "pool=new", "zone=b"), node(2, "pool=new", "zone=b")}, 1, "{pool: old}"},
		"a label that a kubelet may not write":    {[]setup.Node{node(0, "pool=old", "node-restriction.kubernetes.io/bmc=a"), node(1, "pool=new", "node-restriction.kubernetes.io/bmc=b")}, 1, "node-restriction.kubernetes.io/bmc: a"},
		"values that look like numbers":           {[]setup.Node{node(0, "pool=0123"), node(1, "pool=1e3"), node(2, "pool=1e3")}, 1, `{pool: "0123"}`},
		"several values for one kind":             {[]setup.Node{node(0, "rack=a"), node(1, "rack=b"), node(2, "rack=b"), node(3, "rack=c"), node(4, "rack=c"), node(5, "rack=c")}, 3, "operator: In"},
		"a label that only some have":             {[]setup.Node{node(0, "pool=old"), node(1), node(2)}, 1, "key: kubernetes.io/hostname"},
		"a label that both have":                  {[]setup.Node{node(0, "pool=a"), node(1, "pool=a"), node(2, "pool=b")}, 1, "key: kubernetes.io/hostname"},
		"a label that is different for each node": {[]setup.Node{node(0, "id=a"), node(1, "id=b"), node(2, "id=c"), node(3, "id=d")}, 2, "key: kubernetes.io/hostname"},
		"hostname differs from node name":         {[]setup.Node{node(0, "kubernetes.io/hostname=a"), node(1, "kubernetes.io/hostname=b"), node(2, "kubernetes.io/hostname=c")}, 1, "- a\n"},
	} {
		t.Run(name, func(t *testing.T) {
			var machines []setup.Machine
			for i := range c.nodes {
				by := "redfish"
				if i < c.ipmi {
					by = "ipmi"
				}
				machines = append(machines, machine(i, by))
			}
			pairs := setup.Match(c.nodes, machines)
			text := setup.NewPlan(c.nodes, pairs, nil).Draft(setup.Names{Namespace: "nodefence", File: "nodefence.yaml", Accounts: map[string]string{"bmc": "my file"}})
			cfg, err := config.Parse([]byte(text), all.Registry())
			if err != nil {
				t.Fatalf("invalid configuration: %v\n%s", err, text)
			}
			if !strings.Contains(text, c.want) || !strings.Contains(text, "--account bmc='my file'") {
				t.Errorf("no %q in\n%s", c.want, text)
			}
			for _, later := range []setup.Node{node(9), node(9, "pool=other", "rack=z")} {
				if g, err := cfg.Group(later.NodeView); err != nil || g == nil || g.Name != "redfish" {
					t.Errorf("a later node with the labels %v: got group %v and error %v, want redfish", later.Labels, g, err)
				}
			}
			for i, n := range c.nodes {
				g, err := cfg.Group(n.NodeView)
				if err != nil || g == nil || (g.Name == "ipmi") != (i < c.ipmi) {
					t.Errorf("%s: got group %v and error %v, want the group for its driver", n.Name, g, err)
				}
			}
		})
	}
}

func TestGroupOfALaterNode(t *testing.T) {
	const fargate, virtual, controlPlane = "eks.amazonaws.com/compute-type=fargate", "type=virtual-kubelet", "node-role.kubernetes.io/control-plane="
	instance := node(3)
	instance.ProviderID = "aws:///eu-west-1a/i-0123456789abcdef0"
	for name, c := range map[string]struct {
		nodes []setup.Node
		// drivers are those of the first nodes' machines.
		drivers string
		// want maps a later node's label to its group.
		want map[string]string
	}{
		"mostly IPMI":   {[]setup.Node{node(0), node(1), node(2)}, "redfish ipmi ipmi", map[string]string{"a=b": "ipmi"}},
		"by label":      {[]setup.Node{node(0, "pool=a"), node(1, "pool=b")}, "redfish ipmi", map[string]string{"pool=b": "ipmi", "pool=c": "redfish"}},
		"Fargate":       {[]setup.Node{instance, node(1, fargate)}, "", map[string]string{"a=b": "aws", fargate: ""}},
		"virtual nodes": {[]setup.Node{node(0), node(1), node(2, virtual)}, "ipmi redfish", map[string]string{"a=b": "redfish", virtual: ""}},
		"hybrid":        {[]setup.Node{node(0), node(1), instance}, "redfish redfish", map[string]string{"a=b": "aws"}},
		"guests":        {[]setup.Node{node(0, controlPlane), node(1), node(2)}, "redfish vsphere vsphere", map[string]string{"a=b": "vsphere", controlPlane: "vsphere"}},
	} {
		var machines []setup.Machine
		for i, driver := range strings.Fields(c.drivers) {
			machines = append(machines, machine(i, driver))
			machines[i].Driver = driver
		}
		text := setup.NewPlan(c.nodes, setup.Match(c.nodes, machines), nil).Draft(setup.Names{Namespace: "nodefence"})
		cfg, err := config.Parse([]byte(text), all.Registry())
		if err != nil {
			t.Fatalf("%s: %v\n%s", name, err, text)
		}
		for label, want := range c.want {
			g, err := cfg.Group(node(9, label).NodeView)
			if got := cmp.Or(g, &config.Group{}).Name; err != nil || got != want {
				t.Errorf("%s, %s: got group %q and error %v, want %q", name, label, got, err, want)
			}
		}
	}
}

// TestMatch checks that a machine is matched by the identity that it reports, and never by name alone.
func TestMatch(t *testing.T) {
	swapped := "44454c4c-3900-1059-804a-b9c04f4c0001"
	listed := func(m setup.Machine, node, serial string) setup.Machine {
		m.Rows = []inventory.Machine{{Node: node, Serial: serial}}
		return m
	}
	reporting := func(id fencing.Identity) setup.Machine {
		m := machine(7, "redfish")
		m.Identity = id
		return m
	}
	blank := node(1)
	blank.SystemUUID = "00000000-0000-0000-0000-000000000000"
	known := blank
	known.Serial = "CZ2D1507XK"
	twin := node(2)
	twin.SystemUUID = uuid(1)
	for name, c := range map[string]struct {
		nodes []setup.Node
		m     setup.Machine
		want  string
	}{
		"the UUID":                               {[]setup.Node{node(0), node(1)}, reporting(fencing.Identity{UUID: uuid(1)}), "node-1"},
		"in another byte order":                  {[]setup.Node{node(0), node(1)}, reporting(fencing.Identity{UUID: swapped}), "node-1"},
		"listed as another node":                 {[]setup.Node{node(0), node(1)}, listed(reporting(fencing.Identity{UUID: uuid(1)}), "node-0", ""), "node-1"},
		"a name alone":                           {[]setup.Node{blank}, listed(reporting(fencing.Identity{Serial: "CZ2D1507XK"}), "node-1", ""), ""},
		"a name, and the serial number":          {[]setup.Node{blank}, listed(reporting(fencing.Identity{Serial: "CZ2D1507XK"}), "NODE-1.example.com", "cz2d1507xk"), "node-1"},
		"a serial number that the cluster knows": {[]setup.Node{known}, reporting(fencing.Identity{Serial: "CZ2D1507XK"}), "node-1"},
		"the serial number, but another UUID":    {[]setup.Node{node(1)}, listed(reporting(fencing.Identity{UUID: uuid(9), Serial: "CZ2D1507XK"}), "node-1", "CZ2D1507XK"), ""},
		"a vendor's placeholder":                 {[]setup.Node{blank}, listed(reporting(fencing.Identity{Serial: "To be filled by O.E.M."}), "node-1", "To be filled by O.E.M."), ""},
		"a UUID that two nodes have":             {[]setup.Node{node(1), twin}, reporting(fencing.Identity{UUID: uuid(1)}), ""},
		"no identity":                            {[]setup.Node{node(1)}, reporting(fencing.Identity{}), ""},
	} {
		got := ""
		for _, p := range setup.Match(c.nodes, []setup.Machine{c.m}) {
			got += p.Node.Name
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestGather checks that two spellings of an address are one endpoint, and that machines outside the cluster are
// omitted if the inventory names every node.
func TestGather(t *testing.T) {
	rows := []inventory.Machine{
		{Node: "node-0", Address: "10.0.0.10"}, {Node: "NODE-1.example.com", Address: "bmc-1.example.com:443"}, {Address: "https://BMC-1.example.com/"},
		{Node: "mail", Address: "10.0.0.99"},
	}
	all, omitted := setup.Gather(rows, []setup.Node{node(0), node(1)})
	if len(all) != 2 || omitted != 1 || len(all[1].Rows) != 2 {
		t.Errorf("got %d endpoints and %d omitted, want 2 (the second with two rows) and 1", len(all), omitted)
	}
	if all, omitted = setup.Gather(rows, []setup.Node{node(0), node(1), node(2)}); len(all) != 3 || omitted != 0 {
		t.Errorf("with an unlisted node: got %d endpoints and %d omitted, want 3 and 0", len(all), omitted)
	}
}
