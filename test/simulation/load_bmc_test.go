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

// A BMC records each login in a log that soon wraps. With the settings from init, only the periodic check logs in, four times an hour.
func TestIdleBMCGetsFewLogins(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]site{"Redfish": {}, "a GPU server": {gpuServers: true}, "IPMI": {platform: onIPMI}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withProduct(t, s, func(p *product) {
				logins := func() int {
					if s.platform == onIPMI {
						return p.ipmi["node-1"].Logins()
					}
					return p.redfish["node-1"].SessionsOpened()
				}
				before := logins()
				p.run(time.Hour)
				// Fewer would mean that a changed password can go unnoticed until the next leader logs in.
				if got := logins() - before; got < 3 || got > 5 {
					t.Errorf("got %d logins in an hour, want 3 to 5", got)
				}
				p.timeFailover("node-1", 40*time.Second)
			})
		})
	}
}
