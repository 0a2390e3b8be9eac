package simulation

import (
	"testing"
	"time"
)

// A healthy machine costs its BMC little more than one request per reading, and a power loss is still tainted promptly.
func TestPowerWatchCostsFewRedfishRequests(t *testing.T) {
	t.Parallel()
	withProduct(t, site{}, func(p *product) {
		const readings, limit = 24, 36
		bmc := p.redfish["node-1"]
		before := len(bmc.Requests())
		p.run(readings * 5 * time.Second)
		if got := len(bmc.Requests()) - before; got < readings-1 || got > limit {
			t.Errorf("got %d requests for %d readings, want at most %d, and one for each", got, readings, limit)
		}
		p.timeFailover("node-1", 38*time.Second)
	})
}
