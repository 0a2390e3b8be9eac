package simulation

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

// A lost request of the periodic check looks like a BMC that is too slow for proof.timeout. Only a lasting failure is one.
func TestSettingMissingNeedsMoreThanTwoLostRequests(t *testing.T) {
	t.Parallel()
	for lasts, want := range map[time.Duration][]string{90 * time.Second: nil, time.Hour: {"SettingMissing"}} {
		t.Run(lasts.String(), func(t *testing.T) {
			t.Parallel()
			withProduct(t, confirmingSite(onRedfish, 3), func(p *product) {
				var first atomic.Int64
				p.redfish["node-1"].Add(redfishbmc.HangForever.At(redfishbmc.AreaManager).When(func() bool {
					first.CompareAndSwap(0, time.Now().UnixNano())
					return time.Since(time.Unix(0, first.Load())) < lasts
				}))
				p.await(20*time.Minute, "a periodic check", func() bool { return first.Load() != 0 })
				p.wantPagesAfter(5*time.Minute, want...)
			})
		})
	}
}
