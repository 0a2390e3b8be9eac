package libvirt

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// TestSearchWithADeadHost covers a domain on kvm-1 while kvm-2 drops all packets.
func TestSearchWithADeadHost(t *testing.T) {
	type step struct {
		record domain
		dead   bool
		after  time.Duration
	}
	on, destroyed := domain{state: running, id: 7}, domain{state: shutoff, reason: shutoffDestroyed}
	healthy, outlives, stops := step{record: on}, step{record: on, dead: true}, step{record: destroyed, dead: true}
	for name, c := range map[string]struct {
		steps []step
		off   bool
	}{
		"it outlives the host, then stops":  {[]step{healthy, outlives, stops, stops}, true},
		"it stops as the host is lost":      {[]step{healthy, stops}, false},
		"it is first seen after the loss":   {[]step{outlives, stops}, false},
		"it was started after the loss":     {[]step{healthy, {record: domain{state: running, id: 8}, dead: true}, stops}, false},
		"it migrates":                       {[]step{healthy, outlives, {record: domain{state: shutoff, reason: shutoffMigrated}, dead: true}}, false},
		"it disappears":                     {[]step{healthy, outlives, {record: domain{err: providers.Problemf(fencing.NotFound, "no domain")}, dead: true}}, false},
		"it was not read for a while":       {[]step{healthy, outlives, {destroyed, true, 2 * time.Minute}}, false},
		"the host was back in the meantime": {[]step{healthy, outlives, {record: destroyed}, stops}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := &driver{front: providers.Adapter{Now: time.Now}}
			hosts := []access{{endpoint: endpoint{host: "kvm-2"}}, {endpoint: endpoint{host: "kvm-1"}}}
			var err error
			for _, s := range c.steps {
				time.Sleep(s.after)
				ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
				_, err = d.search(ctx, hosts, selector{}, func(ctx context.Context, who access, _ selector) (domain, error) {
					switch {
					case who.host == "kvm-1":
						s.record.at = who.endpoint
						return s.record, nil
					case s.dead:
						<-ctx.Done()
						return domain{}, ctx.Err()
					}
					return domain{at: who.endpoint, state: shutoff}, nil
				})
				if s.record.state == running && (err != nil || ctx.Err() != nil) {
					t.Errorf("%s: got %v and %v, want the running domain, with time left for a command", name, err, ctx.Err())
				}
				cancel()
			}
			if (err == nil) != c.off || err != nil && (!providers.ProblemOf(err).HostLost || !strings.Contains(err.Error(), "kvm-2")) {
				t.Errorf("%s: got error %v, want off: %t, and otherwise the lost host", name, err, c.off)
			}
		})
	}
}
