package inspect

import (
	"regexp"

	"github.com/nodefence/nodefence/fencing"
)

// Earlier versions stored these facts only as text. The patterns match the wording of those versions, and must not change.

var (
	legacyRoutineWait = regexp.MustCompile(`^(a node to be scheduled on|its containers to become ready|its volumes to detach from [^ :]+` +
		`|its container [^ :]+: (ContainerCreating|PodInitializing)` +
		`|its pod to start on [^ :]+: (FailedAttachVolume: Multi-Attach error|Unhealthy: (Readiness|Startup) probe failed).*)$`)
	legacyVerdictEntry = regexp.MustCompile(`^(\w+) \((\w+)\): `)
)

// legacyVerdict returns the verdict that a timeline message names, or empty values.
func legacyVerdict(message string) (kind string, reason fencing.Reason) {
	if found := legacyVerdictEntry.FindStringSubmatch(message); found != nil {
		return found[1], fencing.Reason(found[2])
	}
	return "", ""
}
