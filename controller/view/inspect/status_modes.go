package inspect

import (
	"maps"
	"slices"
	"strings"

	"github.com/nodefence/nodefence/fencing"
)

// Modes has the mode of each group, by its name. A mode is empty until the group's first periodic check.
type Modes map[string]string

// groupsByMode returns the sorted names of the groups in each known mode.
func (m Modes) groupsByMode() map[string][]string {
	groups := map[string][]string{}
	for _, group := range slices.Sorted(maps.Keys(m)) {
		if group != "" && m[group] != "" {
			groups[m[group]] = append(groups[m[group]], group)
		}
	}
	return groups
}

// String returns a sentence that states the modes, or "" if none is known.
func (m Modes) String() string {
	groups := m.groupsByMode()
	modes := slices.Sorted(maps.Keys(groups))
	switch len(modes) {
	case 0:
		return ""
	case 1:
		return "Mode: " + modes[0] + "."
	}
	for i, mode := range modes {
		modes[i] += " (" + firstNames(groups[mode], minNames) + ")"
	}
	return "Modes: " + strings.Join(modes, ", ") + "."
}

// ObserveNotice states the modes and explains Observe mode. It returns "" unless a group is in that mode.
func (m Modes) ObserveNotice() string {
	if len(m.groupsByMode()[fencing.Observe.String()]) == 0 {
		return ""
	}
	return m.String() + " " + ObserveNotice
}
