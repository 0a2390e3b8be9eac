package fencing

import (
	"slices"
	"time"
)

// This file predicts the proof window of a machine whose node is healthy. No decision depends on it.

// NeedsLongWindow reports whether a power loss would take Policy.HoldDomain to prove only because a restart of the source's BMC
// would not show (S1). r is a recent reading, or the zero Reading.
func (s Source) NeedsLongWindow(p Policy, r Reading) bool {
	return s.BMC && !s.WatchSeesRestart(p) && r.Hints.Uptime < bmcWarmUp && p.longWindow() > p.window()
}

// ExpectedWindow returns the proof window of a power loss while every source responds, or 0 if no source reads the power state.
func ExpectedWindow(p Policy, sources []Source) time.Duration {
	var windows []time.Duration
	for _, s := range sources {
		var newest Reading
		if s.Reading != nil {
			newest = *s.Reading
		}
		switch {
		case !s.readsPower():
		case s.NeedsLongWindow(p, newest):
			windows = append(windows, p.longWindow())
		default:
			windows = append(windows, p.window())
		}
	}
	switch {
	case len(windows) == 0:
		return 0
	case p.Combine == CombineAll:
		return slices.Max(windows)
	case p.Combine == CombineAny:
		return slices.Min(windows)
	}
	return windows[0]
}
