package fleet_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/redfish"
)

// Check accepts evidence as old as Freshness plus this timeout, so the policy must have the timeout that the command gets (S8).
func TestPolicyHasThePowerOffTimeoutThatTheLeaseAllows(t *testing.T) {
	c, err := config.Parse([]byte(`apiVersion: nodefence.io/v1alpha1
kind: Configuration
providers:
- {name: bmcs, driver: redfish, credentials: {secret: {namespace: nodefence, name: bmc}}}
groups:
- {name: all, selector: {}, provider: bmcs, machine: {nodes: {node-1: 192.0.2.1}}, powerOff: {timeout: 25s}}
`), providers.Registry{"redfish": redfish.New})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for longest, want := range map[time.Duration]time.Duration{22 * time.Second: 22 * time.Second, time.Minute: 25 * time.Second} {
		f := fleet.Configured{Store: config.NewStore(c), LongestAction: longest}
		if got := f.Assign(&corev1.Node{}).Policy.PowerOffTimeout; got != want {
			t.Errorf("with actions of up to %s: got %s, want %s", longest, got, want)
		}
	}
}
