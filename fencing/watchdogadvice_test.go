package fencing_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func TestWatchdogAdvice(t *testing.T) {
	for drivers, want := range map[string]bool{
		"redfish": true, "ipmi fenceagent": true, "metal3 redfish": true,
		"": false, "webhook": false, "redfish watchdog": false, "watchdog": false, "ipmi libvirt": false, "gcp": false,
	} {
		for machines := 2; machines <= 3; machines++ {
			if got := fencing.WatchdogAdvice(machines, strings.Fields(drivers)); (got != "") != (want && machines == 3) {
				t.Errorf("%d machines with %q: got %q", machines, drivers, got)
			}
		}
	}
}
