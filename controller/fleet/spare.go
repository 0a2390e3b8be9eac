package fleet

import (
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// Spare reports whether the node can be fenced without w, which has failed its check for the given reason. worksWithoutAHost
// reports whether another path has passed its check while a host of its cluster is offline.
func (a Assignment) Spare(path ManagementPath, reason fencing.Reason, worksWithoutAHost func(provider string) bool) bool {
	switch reason {
	case fencing.ReasonNotCovered: // The watchdog only backs up a path that reads the power state, whose result then decides.
		return slices.ContainsFunc(a.Paths, func(other ManagementPath) bool { return !other.Watchdog && !other.Supply })
	case fencing.ReasonUnreachable, fencing.ReasonProviderFailed: // A host's reboot must not raise an alert for every node.
		return a.Policy.Combine != fencing.CombineAll &&
			slices.ContainsFunc(a.Paths, func(other ManagementPath) bool { return a.Replaces(other, path) && worksWithoutAHost(other.Provider) })
	}
	return false
}

// Fallback returns the provider through which the node would fail over while the readings of w fail, or "". Unlike a spare, w
// then still needs a repair. works reports whether another path has passed its check.
func (a Assignment) Fallback(path ManagementPath, works func(provider string) bool) string {
	i := slices.IndexFunc(a.Paths, func(other ManagementPath) bool {
		// An outlet or a watchdog cannot prove every failure that w can.
		return !other.Watchdog && !other.Supply && (!other.ReadOnly || !path.NeedsPowerOff(a.Policy)) && works(other.Provider)
	})
	if i < 0 || a.Policy.Combine == fencing.CombineAll {
		return ""
	}
	return a.Paths[i].Provider
}
