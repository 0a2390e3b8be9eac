package simulation

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// loginsWithin runs for d, and returns when each login has reached the node's Redfish BMC.
func (p *product) loginsWithin(d time.Duration, node string) (at []time.Duration) {
	began := time.Now()
	p.run(d)
	for _, r := range p.redfish[node].Requests() {
		if r.At.After(began) && r.Method == http.MethodPost && strings.HasSuffix(r.Path, "Sessions") {
			at = append(at, r.At.Sub(began).Round(time.Second))
		}
	}
	return at
}

// expectFewerLogins fails if any period of that length has the given number of logins.
func (p *product) expectFewerLogins(at []time.Duration, than int, within time.Duration) {
	p.t.Helper()
	for i := than - 1; i < len(at); i++ {
		if at[i]-at[i-than+1] < within {
			p.t.Errorf("got failed logins after %v, want fewer than %d in %s", at, than, within)
			return
		}
	}
}

// The documented limits on failed logins also hold if the BMC is slow to reject them, with or without a case.
func TestSlowRejectionLocksNoAccount(t *testing.T) {
	t.Parallel()
	for _, takes := range []time.Duration{10 * time.Second, 15 * time.Second, 22 * time.Second, 30 * time.Second} {
		for _, fails := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, case %t", takes, fails), func(t *testing.T) {
				t.Parallel()
				withProduct(t, site{}, func(p *product) {
					p.redfish["node-1"].Add(redfishbmc.Slow(takes).At(redfishbmc.AreaSessions))
					if fails {
						p.hangKernel()
						p.run(20 * time.Second)
					}
					p.setPassword("a mistyped password")
					at := p.loginsWithin(5*time.Minute, "node-1")
					if len(at) == 0 {
						t.Error("got no login with the new password")
					}
					p.expectFewerLogins(at, 3, time.Minute)
				})
			})
		}
	}
}

// While its node is healthy, a BMC whose password has changed gets no third failure, at which an iDRAC8 may block logins. The
// early retries are left for a case.
func TestPowerWatchSpendsNoEarlyRetries(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		b := p.redfish["node-1"]
		b.SetPassword("operator", "changed")
		b.ForgetSessions()
		at := p.loginsWithin(10*time.Minute, "node-1")
		p.expectFewerLogins(at, 2, time.Minute)
		p.expectFewerLogins(at, 3, 10*time.Minute)
		b.SetPassword("operator", password)
		p.timeFailover("node-1", 4*time.Minute)
	})
}

// fillSessionsByCrashLoop kills leaders, which cannot log out, until node-1's BMC has no free session.
func (p *product) fillSessionsByCrashLoop() {
	for range 8 {
		p.killReplica(p.replicaOn(p.leaderNode()))
		p.run(20 * time.Second)
		p.await(10*time.Minute, "a leader", func() bool { return p.leaderNode() != "" })
		p.run(100 * time.Second)
	}
	p.awaitFenceable(5*time.Minute, "node-1", "False ProviderBusy")
}

func TestFullSessionsBlockNoFailover(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		p.fillSessionsByCrashLoop()
		if took := p.timeFailover("node-1", 3*time.Minute); took < 2*time.Minute {
			t.Errorf("got a taint after %s, want the long proof window", took)
		}
	})
}

func TestFullSessionsBlockNoPowerOff(t *testing.T) {
	t.Parallel()
	withProduct(t, site{mode: fenceMode}, func(p *product) {
		p.fillSessionsByCrashLoop()
		p.hangKernel()
		p.await(7*time.Minute, "node-1 tainted", func() bool { return p.tainted("node-1") })
	})
}
