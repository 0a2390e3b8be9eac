package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/golden"
)

// TestFailureTables generates the published tables from the rows that TestFaultMatrix enforces.
func TestFailureTables(t *testing.T) {
	check := func(path, name string, rows []faultRow) {
		golden.Section(t, "../../"+path, "<!-- fault matrix: "+name+" -->\n", "<!-- end of "+name+" -->\n", failureTable(rows))
	}
	for _, g := range faultGroups {
		check("docs/evaluation/failure-types.md", g.name, g.rows)
	}
	summary := []string{"power-loss", "dead-bmc", "hang", "kubelet-stops", "boot-loop", "broken-runtime", "isolated-node", "etcd-quorum", "dead-host"}
	check("README.md", "summary", slices.DeleteFunc(matrixRows(), func(r faultRow) bool { return !slices.Contains(summary, r.name) }))
}

func failureTable(rows []faultRow) string {
	var b strings.Builder
	b.WriteString("| Failure | `Confirm` | `Fence` | With `whenSilent` |\n|---|---|---|---|\n")
	for _, row := range rows {
		cells, left := []string{row.title}, ""
		for _, mode := range fencingModes {
			if text := row.expects(mode).String(); text == left {
				cells = append(cells, "same")
			} else {
				cells, left = append(cells, text), text
			}
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
	}
	return b.String()
}

func (e expectation) String() string {
	within := fmt.Sprintf("within %.0f s", e.deadline.Seconds())
	if e.deadline%time.Minute == 0 {
		within = fmt.Sprintf("within %.0f min", e.deadline.Minutes())
	}
	if e.outcome == waits && e.alerts == "" {
		return "pages nobody"
	}
	return map[faultOutcome]string{
		waits:        "waits; alerts " + within,
		alertsYou:    "alerts " + within,
		failsOver:    "fails over " + within,
		powersOff:    "powers off; fails over " + within,
		mayInterrupt: "may interrupt the boot",
	}[e.outcome]
}
