package survey

import (
	"slices"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

// worst returns the most serious result of the node's management paths and of their combination.
func (f findings) worst(a fleet.Assignment) (result fencing.Readiness) {
	var ofHosts fencing.Readiness
	for _, w := range a.Ways {
		found := f.byProvider[w.Provider]
		if !f.replaced(a, w) && !f.spare(a, w) {
			result = worstOf(result, found.result)
		}
		ofHosts = ofHosts.Worse(a.JudgeHostLoss(w, found.access))
	}
	if a.Warning != "" {
		ofHosts = fencing.Readiness{Reason: fencing.ReasonSetting, Warning: true, Message: a.Warning}
	}
	if result.Reason == fencing.ReasonSetting { // Any other warning, such as an expiring certificate, is more urgent.
		return ofHosts.Worse(result)
	}
	return result.Worse(ofHosts)
}

// worstOf returns the first of the most serious results. An unavailable provider is reported late, so it must not hide
// another reason why the node cannot be fenced.
func worstOf(results ...fencing.Readiness) (worst fencing.Readiness) {
	for _, r := range results {
		if unavailable(worst.Reason) && !unavailable(r.Reason) && !r.Ready() {
			worst = r
		}
		worst = worst.Worse(r)
	}
	return worst
}

// spare reports whether the path is a watchdog that does not cover the machine, but only backs up a path that reads its power
// state. That path's result then says whether the node can be fenced.
func (f findings) spare(a fleet.Assignment, w fleet.Way) bool {
	readsPower := func(other fleet.Way) bool { return !other.Watchdog && !other.Supply }
	return f.byProvider[w.Provider].result.Reason == fencing.ReasonNotCovered && slices.ContainsFunc(a.Ways, readsPower)
}

// replaced reports whether the path has failed because a host of its cluster is offline, while another host can do its work.
// The node can still be fenced then, and a host's reboot must not raise an alert for every node.
func (f findings) replaced(a fleet.Assignment, w fleet.Way) bool {
	reason := f.byProvider[w.Provider].result.Reason
	if reason != fencing.ReasonUnreachable && reason != fencing.ReasonProviderFailed || a.Policy.Combine == fencing.CombineAll {
		return false
	}
	return slices.ContainsFunc(a.Ways, func(other fleet.Way) bool {
		found := f.byProvider[other.Provider]
		return a.Replaces(other, w) && found.result.Ready() && found.access.OfflineHosts > 0
	})
}
