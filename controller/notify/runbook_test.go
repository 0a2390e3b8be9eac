package notify

import (
	"os"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// TestAlertsLinkToTheRunbook checks that each Alertmanager alert links to a heading that the runbook has.
func TestAlertsLinkToTheRunbook(t *testing.T) {
	page, err := os.ReadFile("../../docs/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		alert   string
		reason  fencing.Reason
		heading string
	}{
		{alertHeld, fencing.ReasonUnreachable, "NodefenceCaseHeld"},
		{alertHeld, fencing.ReasonContradiction, "NodefenceContradiction"},
		{alertHeld, fencing.ReasonSplitBrain, "Workloads may be running twice"},
		{alertFenced, fencing.ReasonTaintApplied, "NodefenceNodeFenced"},
		{alertDanger, fencing.ReasonDetachAhead, "NodefenceDetachNear"},
		{alertDanger, fencing.ReasonDetachedUnproved, "NodefenceDetachedUnproved"},
		{alertStorm, fencing.ReasonStorm, "NodefenceStorm"},
		{alertMachine, fencing.ReasonUnreachable, "NodefenceNotFenceable"},
		{alertMachine, fencing.ReasonTrustEnds, "NodefenceCertificateExpires"},
		{alertIll, fencing.ReasonIll, "A node is degraded"},
		{alertChannel, "", "NodefenceNotificationsFailing"},
		{alertStuck, fencing.ReasonWorkloadsStuck, "NodefenceWorkloadsStuck"},
		{alertDown, "", "Pods are stuck in Terminating"},
	} {
		want := runbook + "#" + strings.ReplaceAll(strings.ToLower(c.heading), " ", "-")
		if got := runbookURL(c.alert, c.reason); got != want {
			t.Errorf("%s (%s) links to %s, want %s", c.alert, c.reason, got, want)
		}
		if !strings.Contains(string(page), "# "+c.heading+"\n") {
			t.Errorf("the runbook has no heading %q", c.heading)
		}
	}
	if got := runbookURL(alertTest, ""); got != runbook {
		t.Errorf("the test alert links to %s", got)
	}
}
