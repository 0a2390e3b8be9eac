package notify

import "github.com/nodefence/nodefence/fencing"

const runbook = "https://github.com/nodefence/nodefence/blob/main/docs/runbook.md"

// runbookURL returns the link to the runbook section for an Alertmanager alert.
func runbookURL(alert string, reason fencing.Reason) string {
	switch {
	case alert == alertHeld && reason == fencing.ReasonContradiction:
		return runbook + "#nodefencecontradiction"
	case alert == alertDanger && reason == fencing.ReasonDetachedUnproved:
		return runbook + "#nodefencedetachedunproved"
	case alert == alertMachine && reason == fencing.ReasonTrustEnds:
		return runbook + "#nodefencecertificateexpires"
	}
	return runbook + runbookAnchors[alert]
}

// runbookAnchors maps each alert to its default section. The test alert links to the top of the page.
var runbookAnchors = map[string]string{
	alertHeld:    "#nodefencecaseheld",
	alertFenced:  "#nodefencenodefenced",
	alertDanger:  "#nodefencedetachnear",
	alertStorm:   "#nodefencestorm",
	alertMachine: "#nodefencenotfenceable",
	alertIll:     "#a-node-is-degraded",
	alertChannel: "#nodefencenotificationsfailing",
	alertDown:    "#pods-are-stuck-in-terminating",
}
