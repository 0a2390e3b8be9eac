package survey

import (
	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

// worst returns the most serious result of the node's management paths and of their combination.
func (f findings) worst(a fleet.Assignment) (result fencing.Fenceability) {
	var ofHosts, bypassed fencing.Fenceability
	for _, path := range a.Paths {
		found := f.byProvider[path.Provider]
		switch fallback := a.Fallback(path, f.works); {
		case a.Spare(path, found.result.Reason, f.worksWithoutAHost):
		case found.result.Reason.Bypassable(found.unread) && fallback != "":
			found.result.Message += "; the node would fail over through provider " + fallback
			bypassed = worstOf(bypassed, found.result)
		default:
			result = worstOf(result, found.result)
		}
		ofHosts = ofHosts.Worse(a.JudgeHostLoss(path, found.access))
	}
	if result.Fenceable() && bypassed.Reason != "" {
		bypassed.Warning = true
		return bypassed
	}
	if result.Reason == fencing.ReasonSetting { // Any other warning, such as an expiring certificate, is more urgent.
		return ofHosts.Worse(result)
	}
	return result.Worse(ofHosts)
}

// worstOf returns the first of the most serious results. An unavailable provider is reported late, so it must not hide
// another reason why the node cannot be fenced, except for an obstacle, which is reported later still. Among unavailable
// providers, one that has responded outranks one that has not, because it names the cause, such as a lost quorum.
func worstOf(results ...fencing.Fenceability) (worst fencing.Fenceability) {
	for _, r := range results {
		failed := !r.Fenceable() && !r.Obstructed
		reportedSooner := unavailable(worst.Reason) && !unavailable(r.Reason)
		namesCause := worst.Reason == fencing.ReasonUnreachable && r.Reason != fencing.ReasonUnreachable
		if failed && (reportedSooner || namesCause) {
			worst = r
		}
		worst = worst.Worse(r)
	}
	return worst
}

func (f findings) works(provider string) bool { return f.byProvider[provider].result.Fenceable() }

// worksWithoutAHost ignores an obstacle, which would otherwise turn a host's maintenance into a failed path.
func (f findings) worksWithoutAHost(provider string) bool {
	found := f.byProvider[provider]
	return (found.result.Fenceable() || found.result.Obstructed) && found.access.OfflineHosts > 0
}
