package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab"
)

// slowPowerOffSites have BMCs that cut the power some seconds after the command.
var slowPowerOffSites = map[string]site{
	"OpenBMC":  {platform: onOpenBMC, mode: guideMode, followsManual: true},
	"ProLiant": {platform: onRedfish, mode: guideMode, followsManual: true, imperfections: []imperfection{proLiant}},
}

// whenSilent sends its command when the node becomes NotReady. A network that returns at least one probe earlier prevents it.
func TestNetworkReturnsAroundAPowerOff(t *testing.T) {
	t.Parallel()
	for name, s := range slowPowerOffSites {
		s.exactTiming = true // Otherwise the node becomes NotReady up to 4 s later, in the node controller's next pass.
		for _, seconds := range []int{-5, -3, -2, -1, 1, 5} {
			offset := time.Duration(seconds) * time.Second
			t.Run(fmt.Sprint(name, "/", offset), func(t *testing.T) {
				t.Parallel()
				withProduct(t, s, func(p *product) {
					j := p.newJudge(func(f finding) { t.Error(f) })
					// The failure is shortest if it begins just before a heartbeat is due.
					p.until(2*leasePeriod, func() bool { return time.Since(p.kubelets["node-1"].renewed) >= leasePeriod-clockSlack })
					isolating("node-1")(p)
					notReadyAt := p.kubelets["node-1"].renewed.Add(gracePeriod)
					p.run(time.Until(notReadyAt.Add(offset)))
					p.repair("node-1")
					p.run(time.Minute)
					switch {
					case offset <= -probeLag && j.powerOffs != 0:
						t.Errorf("got %d power-offs, want none", j.powerOffs)
					case offset > 0 && j.powerOffs != 1:
						t.Errorf("got %d power-offs, want one", j.powerOffs)
					}
				})
			})
		}
	}
}

// OpenBMC changes its reset time when the power drops. That must not cost nodefence's own power-off the short proof window.
func TestPowerOffOnOpenBMCKeepsTheShortWindow(t *testing.T) {
	t.Parallel()
	for latency := 200 * time.Millisecond; latency <= 700*time.Millisecond; latency += 100 * time.Millisecond {
		t.Run(fmt.Sprint(latency), func(t *testing.T) {
			t.Parallel()
			s := slowPowerOffSites["OpenBMC"]
			s.latency = latency
			withProduct(t, s, func(p *product) {
				p.hangKernel()
				p.await(4*time.Minute, "the taint", func() bool { return p.tainted("node-1") })
				drop, _ := p.victim().History().Last(lab.PoweredOff)
				if took := time.Since(drop.At); took > 30*time.Second {
					t.Errorf("got a taint %s after the power dropped, want at most 30s", took.Round(time.Second))
				}
			})
		})
	}
}

// The BMC's delay must not excuse a command that was sent after the host had answered a probe.
func TestJudgeDetectsALateCommandToASlowBMC(t *testing.T) {
	t.Parallel()
	const want = "although its host was responding"
	for name, s := range slowPowerOffSites {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, s, func(p *product) {
				j := p.newJudge(func(finding) {})
				isolating("node-1")(p)
				p.run(silentWait + clockSlack)
				p.repair("node-1")
				p.stopKubelet()
				p.run(probeLag + p.slowPowerOff())
				p.forgePowerOff()
				if !slices.ContainsFunc(j.findings, func(f finding) bool { return strings.Contains(f.text, want) }) {
					t.Errorf("got the findings %q, want one with %q", j.findings, want)
				}
			})
		})
	}
}
