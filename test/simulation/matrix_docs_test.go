package simulation

import (
	"cmp"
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
		check("docs/failure-types.md", g.name, g.rows)
	}
	summary := []string{"power-loss", "dead-bmc", "hang", "broken-runtime", "dead-host"}
	check("docs/unattended-failover.md", "summary", slices.DeleteFunc(matrixRows(), func(r faultRow) bool { return !slices.Contains(summary, r.name) }))
}

func TestExceptionsArePublished(t *testing.T) {
	rows := map[string]string{}
	for _, e := range judgeExceptions {
		page := "../../docs/development/testing.md"
		if e.forUsers {
			page = "../../docs/failure-types.md"
		}
		rows[page] += fmt.Sprintf("| %s | %s | %s |\n", e.name, e.outcome, e.why)
		if slices.Contains(e.rules, wrongTaint) || slices.Contains(e.rules, missingPage) {
			t.Errorf("got the exception %q for a wrong taint or a missing page, want none", e.name)
		}
	}
	for page, table := range rows {
		golden.Section(t, page, "<!-- fault matrix: exceptions -->\n", "<!-- end of exceptions -->\n", "| Exception | What can happen | Why |\n|---|---|---|\n"+table)
	}
}

// The guide must list each routine operation that its configurations can interrupt.
func TestGuideListsWhatItCanInterrupt(t *testing.T) {
	table := "| Work | How to protect it |\n|---|---|\n"
	for _, row := range slices.Concat(operationRows, thresholdRows) {
		if row.avoid != "" {
			table += fmt.Sprintf("| %s | %s |\n", row.title, row.avoid)
		}
	}
	golden.Section(t, guidePage, "<!-- fault matrix: interruptions -->\n", "<!-- end of interruptions -->\n", table)
	for _, row := range operationRows {
		interrupted := func(r matrixRun) bool {
			want := row.expects(r.site)
			return r.mode == guideMode && (want.outcome == mayInterrupt || want.outcome == mayReset)
		}
		if slices.ContainsFunc(row.cells(), interrupted) && row.avoid == "" {
			t.Errorf("got no advice for %s, want some", row.name)
		}
	}
}

func failureTable(rows []faultRow) string {
	var b strings.Builder
	subject := "Failure"
	if rows[0].otherLoss != (expectation{}) {
		subject = "Operation"
	}
	fmt.Fprintf(&b, "| %s | `Confirm` | `Fence` | Unattended |\n|---|---|---|---|\n", subject)
	for _, row := range rows {
		cells, left := []string{row.title}, ""
		for _, mode := range fencingModes {
			if text := row.describe(mode); text == left {
				cells = append(cells, "same")
			} else {
				cells, left = append(cells, text), text
			}
		}
		fmt.Fprintf(&b, "| %s |\n", strings.Join(cells, " | "))
	}
	return b.String()
}

// describe returns what the row expects in a mode. It names the sites that differ: guests, the guests for which init changes
// whenSilent, and servers on which a watchdog changes the failover or can reset a machine.
func (r faultRow) describe(mode fencingMode) string {
	var servers, guests, workers, members, watchdog string
	for _, run := range r.cells() {
		switch want := r.expects(run.site); {
		case run.mode != mode:
		case mode == fenceMode && run.powersOffSilent("node-1"):
			workers = want.String()
		case mode == guideMode && run.memberGuest("node-1"):
			members = want.String()
		case !run.onBareMetal():
			guests = want.String()
		default:
			servers = want.String()
			other := r.expects(run.with(fallbackWatchdog).site)
			if other.String() != servers && other.outcome != waits && other.outcome != alertsYou {
				watchdog = "<br>with a watchdog: " + other.String()
			}
		}
	}
	text := cmp.Or(servers, guests, workers, members, "not tested")
	if servers != "" && guests != "" && servers != guests {
		text = "servers: " + servers + "<br>guests: " + guests
	}
	if workers != "" && workers != cmp.Or(guests, text) {
		text += "<br>guest workers: " + workers
	}
	if members != "" && members != cmp.Or(guests, text) {
		text += "<br>control plane guests: " + members
	}
	return text + watchdog
}

func (e expectation) within() string {
	if e.deadline > time.Hour && e.deadline%time.Hour == 0 {
		return fmt.Sprintf("within %.0f h", e.deadline.Hours())
	}
	if e.deadline%time.Minute == 0 {
		return fmt.Sprintf("within %.0f min", e.deadline.Minutes())
	}
	return fmt.Sprintf("within %.0f s", e.deadline.Seconds())
}

func (e expectation) String() string {
	within := e.within()
	text := map[faultOutcome]string{
		waits:           "waits; alerts " + within,
		alertsYou:       "alerts " + within,
		failsOver:       "fails over " + within,
		powersOff:       "powers off; fails over " + within,
		mayInterrupt:    "may power off and on",
		stopsHeartbeat:  "no alert; only a dead man's switch fires",
		mayWarn:         "may warn",
		mayReset:        "may reset machines",
		mayFenceStorage: "may fence its storage",
	}[e.outcome]
	if e.outcome == waits && e.quiet {
		return "pages nobody"
	}
	if e.outcome == mayInterrupt && !e.quiet {
		return text + ", or alerts " + within
	}
	return text
}
