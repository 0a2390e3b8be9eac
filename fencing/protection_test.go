package fencing_test

import (
	"strings"
	"testing"
)

func TestLostProtectionIsAWarning(t *testing.T) {
	const (
		member   = "control-plane members=3 sound=2; machine loses-power; "
		failover = "machine loses-power; run 2m; machine on boot=30s; run 20m; workloads return; "
	)
	checkTranscripts(t, "policy mode=Confirm", map[string]transcriptCheck{
		"a member is down for 29 minutes": {member + "run 29m", "node    tainted", "Warning"},
		"a member is down for 32 minutes": {member + "run 32m", "Warning QuorumAtRisk", "WRONG"},
		"a worker is down":                {"machine loses-power; run 32m", "node    tainted", "Warning"},
		"two failovers":                   {strings.Repeat(failover, 2) + "run 1m", "node    tainted", "Warning"},
		"three failovers":                 {strings.Repeat(failover, 3) + "run 1m", "Warning NodeFlapping", "WRONG"},
	})
}
