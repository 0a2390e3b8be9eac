package simulation

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// slowFromNextCheck adds a delay to each request of node-1's BMC for some time. It returns when the next periodic check has begun that time.
func (p *product) slowFromNextCheck(delay, lasts time.Duration) {
	p.t.Helper()
	var began atomic.Pointer[time.Time]
	notice := func() bool { // Only the periodic check lists the systems of a running machine.
		now := time.Now()
		began.CompareAndSwap(nil, &now)
		return false
	}
	slow := func() bool { at := began.Load(); return at != nil && time.Since(*at) < lasts }
	p.redfish["node-1"].Add(redfishbmc.HangForever.At(redfishbmc.AreaCollection).When(notice), redfishbmc.Slow(delay).When(slow))
	p.await(20*time.Minute, "the periodic check", func() bool { return began.Load() != nil })
}

// A BMC that is busy for some minutes wakes nobody, as a dead one does not. It counts as fenceable again soon afterwards.
func TestBusyBMCGetsAsMuchTimeAsASilentOne(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{2300 * time.Millisecond, 3 * time.Second} {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			t.Parallel()
			s := confirmingSite(onRedfish, 3)
			s.exactTiming = true
			withProduct(t, s, func(p *product) {
				const lasts = 9 * time.Minute
				p.slowFromNextCheck(delay, lasts)
				p.run(lasts - time.Minute)
				if got := p.fenceable("node-1"); !strings.HasSuffix(got, "SettingMissing") {
					t.Errorf("got the condition %q while the BMC is slow, want SettingMissing", got)
				}
				p.wantPagesAfter(4 * time.Minute)
				if got := p.fenceable("node-1"); got != "True Ready" {
					t.Errorf("got the condition %q 3 minutes after the recovery, want True Ready", got)
				}
			})
		})
	}
}

// alertedAbout reports whether any alert about the node has reached Alertmanager.
func (p *product) alertedAbout(node string) bool {
	return slices.ContainsFunc(p.alertmanager.all(), func(a receivedAlert) bool { return a.concerns(node) })
}

// A BMC is always too slow for a proof, and does not respond at all for one minute in every eight. People must hear of it.
func TestSlowBMCThatSometimesStallsIsReported(t *testing.T) {
	t.Parallel()
	s := confirmingSite(onRedfish, 3)
	s.exactTiming = true
	withProduct(t, s, func(p *product) {
		began := time.Now()
		stalls := func() bool { return time.Since(began)%(8*time.Minute) > 7*time.Minute-20*time.Second }
		p.setFirmwareFaults("node-1", redfishbmc.Slow(3*time.Second), redfishbmc.HangForever.When(stalls))
		if !p.until(time.Hour, func() bool { return p.alertedAbout("node-1") }) {
			t.Errorf("got no alert in an hour, and the condition %q; want an alert", p.fenceable("node-1"))
		}
		t.Logf("after %s: %s", time.Since(began), p.fenceable("node-1"))
	})
}

// A change of leader does not restart the wait, or frequent ones would hide a BMC that can give no proof.
func TestSlowBMCIsReportedAcrossChangesOfLeader(t *testing.T) {
	t.Parallel()
	withAndWithoutTakeover(t, confirmingSite(onRedfish, 3), func(p *product, takeOver func()) {
		p.slowFromNextCheck(3*time.Second, 24*time.Hour)
		for range 2 {
			p.run(8 * time.Minute)
			takeOver()
		}
		if !p.until(3*time.Minute, func() bool { return p.alertedAbout("node-1") }) {
			p.t.Errorf("got no alert, and the condition %q; want an alert", p.fenceable("node-1"))
		}
	})
}
