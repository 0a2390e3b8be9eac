package simulation

import (
	"net/http"
	"sync"
	"testing"
	"time"
)

// Healthy guests do not cost a TLS handshake with every Proxmox host at every reading, and a power loss is still tainted promptly.
func TestPowerWatchSharesProxmoxConnections(t *testing.T) {
	t.Parallel()
	withProduct(t, site{platform: onProxmox, size: 9}, func(p *product) {
		const rounds = 12
		var mu sync.Mutex
		connections := map[string]bool{}
		p.proxmox.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			connections[r.RemoteAddr] = true
			return false
		})
		p.run(rounds * 10 * time.Second)
		mu.Lock()
		if got, limit := len(connections), rounds*p.size*3/2; got > limit {
			t.Errorf("got %d connections in 2 minutes for %d healthy guests, want at most %d", got, p.size, limit)
		}
		mu.Unlock()
		p.timeFailover("node-1", 45*time.Second)
	})
}
