package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
)

// loseStrip cuts the power of the servers and their BMCs.
func (p *product) loseStrip(nodes ...string) {
	for _, node := range nodes {
		p.must(p.servers[node].ForceOff(byTest))
		p.setEndpointDown(numberOf(node), true)
	}
}

func TestCommandOfAnOutagePageDoesTheWholeJob(t *testing.T) {
	t.Parallel()
	host := func(p *product) []string { p.killHost(withoutHA); return p.firstHostGuests() }
	strip := func(nodes ...string) func(*product) []string {
		return func(p *product) []string { p.loseStrip(nodes...); return nodes }
	}
	for name, c := range map[string]struct {
		platform platform
		size     int
		fail     func(*product) (toConfirm []string)
	}{
		"a Proxmox host":            {onProxmox, 12, host},
		"a vSphere host":            {onVSphere, 9, host},
		"a strip":                   {onIPMI, 9, strip("node-1", "node-4", "node-5")},
		"a strip beyond the budget": {onIPMI, 8, strip("node-1", "node-2", "node-4", "node-5", "node-6")},
		"a strip and a running machine": {onIPMI, 9, func(p *product) []string {
			p.servers["node-6"].kubeletStopped = true
			return strip("node-1", "node-4", "node-5")(p)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withProduct(t, site{platform: c.platform, size: c.size, mode: guideMode, followsManual: true, seed: 101}, func(p *product) {
				want := slices.Sorted(slices.Values(c.fail(p)))
				p.await(holdAlert, "a page", p.hasPaged)
				page := p.pager.all()[0]
				if text := page.Annotations["description"]; !slices.Equal(page.nodesToConfirm(), want) || !strings.Contains(text, "different hosts") {
					p.t.Fatalf("got %q, want a warning and a command for %v", text, want)
				}
				p.run(30 * time.Second)
				for _, node := range want {
					p.createRequest(v1alpha1.FencingRequestSpec{Action: "ConfirmOff", NodeName: node})
				}
				p.wantPagesAfter(30*time.Second, "Storm")
				if left := slices.DeleteFunc(want, p.tainted); len(left) > 0 {
					p.t.Errorf("got no taint on %v, want all of them failed over", left)
				}
			})
		})
	}
}

// A channel gets the outage's message again if its command gains a node, but not as a reminder or from a new leader.
func TestOutageIsReportedAgainOnlyForAnotherNode(t *testing.T) {
	t.Parallel()
	withProduct(t, manualsSite(9), func(p *product) {
		const host = "127.0.2.2"
		messages := p.countRequests(host)
		channel := "- {name: warnings, kind: Webhook, severity: Warning, url: 'http://" + dnsName(host) + "/'}\n"
		p.restartWith(strings.Replace(p.config, "\nnotifications:\n", "\nnotifications:\n"+channel, 1))
		wantMessagesAfter := func(d time.Duration, want int64) {
			p.t.Helper()
			p.wantPagesAfter(d, "Storm")
			if got := messages.Load(); got != want {
				p.t.Fatalf("got %d messages, want %d", got, want)
			}
		}
		p.loseStrip("node-1", "node-4", "node-5")
		wantMessagesAfter(90*time.Second, 1)
		p.loseStrip("node-6")
		wantMessagesAfter(90*time.Second, 2)
		p.stopLeaderAndWait()
		wantMessagesAfter(2*time.Minute, 2)
	})
}
