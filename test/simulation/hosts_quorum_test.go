package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// The first management path only times out. The others respond, and know the cause.
func TestPageAboutHealthyGuestsNamesTheLostQuorum(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, size: 4}, func(p *product) {
		p.evacuateHost()
		p.proxmox.LoseQuorum(true)
		p.await(20*time.Minute, "a page", func() bool { return slices.ContainsFunc(p.alertmanager.all(), receivedAlert.pages) })
		p.run(20 * time.Minute)
		pages := slices.DeleteFunc(p.alertmanager.all(), func(a receivedAlert) bool { return !a.pages() })
		if text := pages[0].Annotations["description"]; len(pages) != 1 || !strings.Contains(text, "lost quorum") || strings.Contains(text, "proof.timeout") {
			t.Errorf("got the pages %v, want one that names the lost quorum and no timeout", pages)
		}
	})
}
