package simulation

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/test/golden"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// recordedRows are the rows about power losses, hangs, reboots and power-ons.
const recordedRows = "power-loss graceful-shutdown incomplete-shutdown undetected-shutdown dead-bmc part-of-rack rack second-power-loss bmc-restart blackout " +
	"hang kubelet-stops dead-kubelet bmc-lost-with-host slow-boot-after-hang recurring-hang third-hang crash-dump broken-runtime isolated-node " +
	"unreported-restart slow-boot boot-loop kured-unreported drained-reboot undrained-reboot failed-reboot pause-ends bios-update " +
	"fence fence-power-on fence-power-on-handover"

// recordedServerRuns takes each recorded server through each of recordedRows. A round has every mode for each row, and three consecutive
// rounds have every mode for each server too. A sample has only the hang.
func recordedServerRuns(seed uint64, sample bool) (runs []matrixRun) {
	for n, name := range strings.Fields(recordedRows) {
		if sample && name != "hang" {
			continue
		}
		row := rowNamed(name)
		for i, server := range []imperfection{recordedDell, recordedHPE, recordedLenovo} {
			turn := seed + uint64(n+i)
			s := site{followsManual: true, platform: onRedfish, mode: fencingModes[turn%3], size: max(3, row.size), leaderFails: turn%4 == 0}
			runs = append(runs, matrixRun{row, s}.with(server))
		}
	}
	return runs
}

// recordedSite has the manual's configuration for three recorded servers.
func recordedSite(server imperfection, mode fencingMode) site {
	return site{followsManual: true, platform: onRedfish, mode: mode, imperfections: []imperfection{server}}
}

// resetVariations are the recorded Dell's variation, and one that other providers' reset times may not have.
var resetVariations = []time.Duration{14 * time.Second, 20 * time.Second}

// A Dell needs minutes to boot, so a reset time that moves by seconds is no restart.
func TestVaryingResetTimeOfADellDelaysNoPowerOff(t *testing.T) {
	t.Parallel()
	for _, variation := range resetVariations {
		for _, mode := range []fencingMode{fenceMode, guideMode} {
			t.Run(fmt.Sprint(variation, "/", mode), func(t *testing.T) {
				t.Parallel()
				s := recordedSite(recordedDell, mode)
				s.goesOffAfter, s.resetVariation = 9*time.Second, variation
				withProduct(t, s, func(p *product) {
					p.hangKernel()
					p.await(rowNamed("hang").expects(s).deadline, "tainted", func() bool { return p.tainted("node-1") })
					if at := p.newestCase("node-1").Status.RestartedAt; at != nil {
						t.Errorf("got a restart at %s, want none", at)
					}
				})
			})
		}
	}
}

// The reset time is exact until just before the request, and then as late as it can be.
func TestVaryingResetTimeOfADellRefusesNoRequest(t *testing.T) {
	t.Parallel()
	for _, variation := range resetVariations {
		t.Run(fmt.Sprint(variation), func(t *testing.T) {
			t.Parallel()
			s := recordedSite(recordedDell, confirmMode)
			s.resetVariation = time.Nanosecond
			withProduct(t, s, func(p *product) {
				p.hangKernel()
				p.run(70 * time.Second)
				late := p.victim().State().LastReset.Add(p.selfTest("node-1") + variation)
				p.setFirmwareFaults("node-1", redfishbmc.SystemProperty("LastResetTime", late.UTC().Format(time.RFC3339)))
				p.run(6 * time.Second)
				if answer := p.answerTo(v1alpha1.FencingRequestSpec{Action: "PowerOff"}); answer.Answer != v1alpha1.RequestGranted {
					t.Fatalf("got the answer %s: %s\nwant Granted, because the machine has not restarted", answer.Answer, answer.Message)
				}
				p.setFirmwareFaults("node-1")
				p.await(2*time.Minute, "tainted", func() bool { return p.tainted("node-1") })
			})
		})
	}
}

// timedFailure is a column of the table of times on recorded servers.
type timedFailure struct {
	title, row string
	mode       fencingMode
}

var timedFailures = []timedFailure{{"Power loss", "power-loss", confirmMode}, {"Hang, `Fence`", "hang", fenceMode}, {"Hang, unattended", "hang", guideMode}}

// medianFailover returns the median time in seconds until the workload has left. Each run must meet the deadline.
func (f timedFailure) medianFailover(t *testing.T, s site, deadline time.Duration) int {
	t.Helper()
	took := make([]int, 7)
	for i := range took {
		s.seed = uint64(i)
		withProduct(t, s, func(p *product) {
			began := time.Now()
			rowNamed(f.row).inject(p)
			p.await(deadline, "a failover", func() bool { return p.leftOn("node-1") == 0 })
			took[i] = int(time.Since(began).Seconds())
		})
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// TestTimesOnRecordedServers generates their table. Any change to the simulation shifts its phases, so a published median stays
// while it is within one reading interval of the measured one.
func TestTimesOnRecordedServers(t *testing.T) {
	t.Parallel()
	const page, tolerance = "../../docs/performance.md", 5
	published, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	table := "| Server, simulated from recordings | Response time | Goes off after |"
	for _, f := range timedFailures {
		table += " " + f.title + " |"
	}
	table += "\n|---|--:|--:|" + strings.Repeat("--:|", len(timedFailures)) + "\n"
	for _, c := range []struct {
		server       imperfection
		goesOffAfter time.Duration // The default is the slowest that was recorded.
	}{{recordedDell, 20 * time.Second}, {server: recordedDell}, {server: recordedHPE}, {server: recordedLenovo}} {
		model := recordedServers[c.server]()
		model.PowerOff = cmp.Or(c.goesOffAfter, model.PowerOff)
		line := fmt.Sprintf("| %s | %.1f s | %.0f s |", model.Name, model.MedianResponse().Seconds(), model.PowerOff.Seconds())
		for _, f := range timedFailures {
			s := recordedSite(c.server, f.mode)
			s.goesOffAfter = model.PowerOff
			deadline := rowNamed(f.row).expects(s).deadline
			median := f.medianFailover(t, s, deadline)
			for near := median - tolerance; near <= median+tolerance && !golden.Updating(); near++ {
				if strings.Contains(string(published), fmt.Sprintf("%s %d s ", line, near)) {
					median = near
					break
				}
			}
			line += fmt.Sprintf(" %d s (%.0f s) |", median, deadline.Seconds())
		}
		table += line + "\n"
	}
	checkSection(t, page, "recorded servers", table)
}
