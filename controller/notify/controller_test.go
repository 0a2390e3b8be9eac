package notify_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// An impaired leader cannot store its record of notifications, so the next one must resolve its alerts without it.
func TestNextLeaderResolvesControllerAlerts(t *testing.T) {
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.alerts && s.name != "Alertmanager" }, func(t *testing.T, p *fakeService, channel string) {
		reasons := []fencing.Reason{fencing.ReasonImpaired, fencing.ReasonConfigurationRefused}
		first := start(t, channel)
		for _, r := range reasons {
			first.Notify(message.OfController(r, "the cause", time.Now()))
		}
		await(t, "both alerts are open", func() bool { open, _ := p.open(); return len(open) == 2 })
		first.end()
		second := start(t, channel)
		for i, r := range reasons {
			second.Notify(message.OfController(r, "", time.Now()))
			await(t, string(r)+" is resolved", func() bool { open, _ := p.open(); return len(open) == 1-i })
		}
	})
}
