package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// The advice is the end of the remedy, so whatever shortens an alert drops it before the instructions.
func TestUnreachableBMCLeadsToTheWatchdog(t *testing.T) {
	t.Parallel()
	const link = "docs/providers/watchdog.md"
	for _, on := range allPlatforms {
		t.Run(string(on), func(t *testing.T) {
			t.Parallel()
			withProduct(t, site{platform: on}, func(p *product) {
				if slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) {
					p.t.Error("got a page before any fault, want none")
				}
				p.setManagementDown(true)
				p.losePower()
				isHeld := func(a receivedAlert) bool {
					return a.Labels["alertname"] == "FencingHeld" && a.Labels["reason"] == "Unreachable"
				}
				p.await(3*time.Minute, "the hold Unreachable reported", func() bool { return slices.ContainsFunc(p.alertmanager.all(), isHeld) })
				alerts := p.alertmanager.all()
				remedy := p.newestCase("node-1").Status.Hold.Remedy
				for _, text := range []string{remedy, alerts[slices.IndexFunc(alerts, isHeld)].Annotations["description"]} {
					_, afterCommand, found := strings.Cut(text, "nodefence confirm-off node-1 --reason WHY")
					if want := slices.Contains(bareMetal, on); !found || strings.Contains(text, link) != want || strings.Contains(afterCommand, link) != want {
						p.t.Errorf("got %q, want confirm-off, and the advice after it: %t", text, want)
					}
				}
			})
		})
	}
}
