package simulation

import (
	"fmt"
	"strings"
	"time"
)

// stepAt returns a step of a stored history. Its times are in seconds.
func stepAt(at int, row, node string, lasts int, seed uint64) historyStep {
	return historyStep{row: rowNamed(row), node: node, at: time.Duration(at) * time.Second, lasts: time.Duration(lasts) * time.Second, seed: seed}
}

// literal returns the history as an entry for shortHistories.
func (h history) literal() string {
	var b strings.Builder
	fmt.Fprintf(&b, "{site{\n\tplatform: %q, mode: %q, size: %d, seed: %d, distribution: %q,\n", h.platform, h.mode, h.size, h.seed, h.distribution)
	fmt.Fprintf(&b, "\tleaderFails: %t, followsManual: %t, deadMansSwitch: %t, withPager: %t,", h.leaderFails, h.followsManual, h.deadMansSwitch, h.withPager)
	if h.alertmanagerNode != "" {
		fmt.Fprintf(&b, " alertmanagerNode: %q,", h.alertmanagerNode)
	}
	if h.slowServer != "" {
		fmt.Fprintf(&b, " slowServer: %q,", h.slowServer)
	}
	if len(h.imperfections) > 0 {
		fmt.Fprintf(&b, " imperfections: %#v,", h.imperfections)
	}
	b.WriteString("\n}, []historyStep{\n")
	for _, s := range h.steps {
		fmt.Fprintf(&b, "\tstepAt(%.0f, %q, %q, %.0f, %d),\n", (s.at - h.steps[0].at).Seconds(), s.row.name, s.node, s.lasts.Seconds(), s.seed)
	}
	return strings.ReplaceAll(b.String(), "simulation.", "") + "}},\n"
}
