// Package powerwatch says which management paths the power watch (proof.watch) reads. Package fencing schedules the readings.
package powerwatch

import (
	"slices"

	"github.com/nodefence/nodefence/controller/fleet"
	"github.com/nodefence/nodefence/fencing"
)

// Covers reports whether proof.watch applies to the path.
func Covers(p fencing.Policy, s fencing.Source) bool { return p.WatchEvery > 0 && !s.Unwatched }

// ReadsAny reports whether the power watch reads any of a node's paths. It never reads a watchdog agent.
func ReadsAny(a fleet.Assignment) bool {
	return slices.ContainsFunc(a.Paths, func(w fleet.ManagementPath) bool { return Covers(a.Policy, w.Source) && !w.Watchdog })
}
