package simulation

import (
	"testing"
	"time"
)

// The protection of routine work delays a failover, but must not prevent it.
func TestProtectedNodeStillFailsOver(t *testing.T) {
	t.Parallel()
	rke2 := []imperfection{runsRKE2}
	hangCordoned := func(p *product) { p.cordon("node-1", true); p.hangKernel() }
	for name, c := range map[string]struct {
		on            platform
		with          []imperfection
		fail          func(*product)
		after, within time.Duration
	}{
		"cordoned guest":    {onVSphere, nil, hangCordoned, 4 * time.Minute, 5 * time.Minute},
		"cordoned server":   {onIPMI, nil, hangCordoned, 5 * time.Minute, 6 * time.Minute},
		"hung RKE2 server":  {onIPMI, rke2, (*product).hangKernel, silentWait, 90 * time.Second},
		"hung RKE2 guest":   {onVSphere, rke2, (*product).hangKernel, 4 * time.Minute, 6 * time.Minute},
		"dead RKE2 kubelet": {onIPMI, rke2, (*product).stopKubeletUntilRestart, 4 * time.Minute, 6 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{followsManual: true, mode: guideMode, platform: c.on, imperfections: c.with}, func(p *product) {
				p.judged()
				c.fail(p)
				tainted := func() bool { return p.tainted("node-1") }
				if p.until(c.after, tainted) || !p.until(c.within-c.after, tainted) {
					t.Errorf("got no failover between %s and %s, want one", c.after, c.within)
				}
			})
		})
	}
}

// The judge requires that the page precedes the power-off on both channels.
func TestThirdPowerOffPagesWhateverItsSetting(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		on     platform
		faults [3]string
		page   string
	}{
		"startWithin":  {onVSphere, [3]string{"hang", "hang", "hang"}, "PowerOffWaits"},
		"whenSilent":   {onIPMI, [3]string{"broken-runtime", "hang", "hang"}, "PowerOffWaits"},
		"whenBroken":   {onIPMI, [3]string{"hang", "hang", "broken-runtime"}, "NodeBroken"},
		"dead kubelet": {onIPMI, [3]string{"hang", "hang", "dead-kubelet"}, "PowerOffWaits"},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{followsManual: true, mode: guideMode, platform: c.on}, func(p *product) {
				p.judged()
				for i, fault := range c.faults {
					p.wantPagesAfter(0)
					p.shift = i
					rowNamed(fault).inject(p)
					p.await(7*time.Minute, "a failover", func() bool { return p.tainted(p.target()) })
					p.run(8 * time.Minute)
				}
				p.wantPagesAfter(0, c.page)
			})
		})
	}
}
