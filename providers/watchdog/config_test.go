package watchdog_test

import (
	"os"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog"
)

// TestConfigured: a node is proved by its own agent and no other, and nobody tries to power it off that way.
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
	way := c.Groups[0].Ways()[0]
	for _, name := range []string{"node-1", "192.0.2.7", "n.example.com"} {
		m, err := way.Machine(config.NodeView{Name: name})
		if s := way.Source(); err != nil || m.Address != name || !s.Watchdog || !s.ReadOnly {
			t.Errorf("%s: %v, %+v, %+v", name, err, m, s)
		}
	}
	_, err = config.Parse(append(sample, "  machine: {annotation: example.com/agent}\n"...), registry)
	if err == nil || !strings.Contains(err.Error(), "remove it") {
		t.Errorf("another address: %v", err)
	}
}
