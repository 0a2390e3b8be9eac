package watchdog_test

import (
	"os"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog"
)

// TestConfigured checks that a node's address is always its own agent, and that the provider is read-only.
func TestConfigured(t *testing.T) {
	sample, err := os.ReadFile("../../config/samples/watchdog.yaml")
	if err != nil {
		t.Fatal(err)
	}
	registry := providers.Registry{"watchdog": watchdog.New}
	c, err := config.Parse(sample, registry)
	if err != nil {
		t.Fatal(err)
	}
	path := c.Groups[0].ManagementPaths()[0]
	for _, name := range []string{"node-1", "192.0.2.7", "n.example.com"} {
		m, err := path.Machine(config.NodeView{Name: name})
		if s := path.Source(); err != nil || m.Address != name || !s.Watchdog || !s.ReadOnly {
			t.Errorf("%s: got %v, %+v, %+v; want a read-only watchdog source at the node's name", name, err, m, s)
		}
	}
	_, err = config.Parse(append(sample, "  machine: {annotation: example.com/agent}\n"...), registry)
	if err == nil || !strings.Contains(err.Error(), "remove it") {
		t.Errorf("another address: got error %v, want the advice to remove it", err)
	}
}
