package setup

import (
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
)

// TestHostsOfOneCluster: a machine of which two hosts tell is one, and its copy is another.
func TestHostsOfOneCluster(t *testing.T) {
	id := fencing.Identity{UUID: "5b0b39c7-aca1-4644-a10c-3e161030fe11"}
	nodes := []Node{{NodeView: config.NodeView{Name: "node-1", SystemUUID: id.UUID}}}
	const first = `VM 100 node-1 on pve-1 is "running"`
	for second, want := range map[string]int{first: 1, `VM 100 node-1 on spare-1 is "stopped"`: 0} {
		pairs := Match(nodes, []Machine{
			{Endpoint: &Endpoint{Fingerprint: "a"}, By: "proxmox", Identity: id, Raw: first},
			{Endpoint: &Endpoint{Fingerprint: "b"}, By: "proxmox", Identity: id, Raw: second},
		})
		if len(pairs) != want {
			t.Errorf("%s: %d pairs", second, len(pairs))
		}
	}
}
