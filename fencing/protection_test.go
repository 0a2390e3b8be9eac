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
		"a member returns only briefly":   {member + "run 20m; machine on boot=30s; run 45s; machine loses-power; run 12m", "Warning QuorumAtRisk", "untainted"},
		"the other members only look unhealthy": {
			"control-plane members=5 sound=4; machine loses-power; run 2m; machine on boot=2h; run 32m; cluster nodes=5 late=4 unnoticed=4; control-plane sound=0; run 20s", "NotReturned", "QuorumAtRisk",
		},
		"a worker is down": {"machine loses-power; run 32m", "node    tainted", "Warning"},
		"two failovers":    {strings.Repeat(failover, 2) + "run 1m", "node    tainted", "Warning"},
		"three failovers":  {strings.Repeat(failover, 3) + "run 1m", "Warning NodeFlapping", "WRONG"},
	})
}

func TestPowerOffOfADrainedNodeIsNotOverdue(t *testing.T) {
	const hangs = "node cordoned=true; workloads stopped; run 15s; machine hangs; run 6m"
	checkTranscripts(t, "policy mode=Fence start-within=2m", map[string]transcriptCheck{
		"it works":      {hangs, "node    tainted", "FailoverOverdue"},
		"it is ignored": {"poweroff ignored=true; " + hangs, "Warning FailoverOverdue", "node    tainted"},
	})
}
