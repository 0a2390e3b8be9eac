package fleet

import (
	"slices"

	"github.com/nodefence/nodefence/fencing"
)

// PowerWatchCovers reports whether proof.watch applies to the path.
func PowerWatchCovers(p fencing.Policy, s fencing.Source) bool {
	return p.WatchEvery > 0 && !s.Unwatched
}

// PowerWatchReadsAny reports whether the power watch reads any of a node's paths. It never reads a watchdog agent.
func PowerWatchReadsAny(a Assignment) bool {
	return slices.ContainsFunc(a.Paths, func(path ManagementPath) bool { return PowerWatchCovers(a.Policy, path.Source) && !path.Watchdog })
}
