package simulation

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// A failed reading would bring the long proof window.
func TestResetStateDelaysNoFailover(t *testing.T) {
	t.Parallel()
	on := site{mode: guideMode, followsManual: true, imperfections: []imperfection{noResetTime, proLiant}}
	for _, row := range []string{"hang", "undetected-shutdown"} {
		t.Run(row, func(t *testing.T) {
			withProduct(t, on, func(p *product) { p.checkFault(rowNamed(row)) })
		})
	}
}

// "Reset" is never Off, and a BMC that does not know the power state may have restarted.
func TestResetAndUnknownStatesProveNothing(t *testing.T) {
	t.Parallel()
	on := site{size: 6, mode: confirmMode, followsManual: true, seed: 1302, imperfections: []imperfection{noResetTime}}
	withProduct(t, on, func(p *product) {
		p.victim().isolated = true
		for _, step := range []struct {
			state string
			lasts time.Duration
		}{{"Reset", 3 * time.Minute}, {"On", 30 * time.Second}, {"Unknown", 30 * time.Second}, {"Off", 90 * time.Second}} {
			p.setFirmwareFaults("node-1", redfishbmc.PowerStateText(step.state), redfishbmc.ChassisPower(step.state))
			if p.until(step.lasts, func() bool { return p.tainted("node-1") }) {
				p.t.Fatalf("a running machine was tainted while it read %s", step.state)
			}
		}
	})
}
