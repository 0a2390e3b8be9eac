package message

import (
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// OfController returns the notice that nodefence itself has a problem or, if why is empty, no longer has it. The reason is
// fencing.ReasonImpaired, fencing.ReasonNoLeader, fencing.ReasonConfigurationRefused or fencing.ReasonTaintDenied.
func OfController(reason fencing.Reason, why string, now time.Time) Notice {
	e := fencing.Entry{At: now, Severity: fencing.Warning, Reason: reason, Message: why}
	switch {
	case why == "":
		e.Severity = fencing.Info
	case reason == fencing.ReasonImpaired:
		e.Severity = fencing.Critical
	}
	return Notice{Kind: Controller, Entry: e, Over: why == ""}
}

// controllerRecovered has the title for the end of each problem.
var controllerRecovered = map[fencing.Reason]string{
	fencing.ReasonImpaired:             "nodefence can fail nodes over again.",
	fencing.ReasonNoLeader:             "The nodefence replica sees a leader again.",
	fencing.ReasonConfigurationRefused: "nodefence's configuration file is valid again.",
	fencing.ReasonTaintDenied:          "No denial of taints is known to block a failover any longer.",
}
