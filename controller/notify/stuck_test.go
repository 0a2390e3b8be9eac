package notify_test

import (
	"testing"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// stuck returns the warning about a case's blocked workload, and the notice that ends it.
func stuck(kase fencing.Case) (warning, end message.Notice) {
	now := time.Now()
	blocked := fencing.WorkloadOutage{Kind: "StatefulSet", Namespace: "shop", Name: "db", ReleasedAt: now.Add(-time.Hour), WaitsFor: "its volume: the LUN is reserved"}
	warning, _ = message.OfStuck(kase, []message.Loss{{Case: &kase, WorkloadOutage: blocked}}, now)
	end, _ = message.OfStuck(kase, nil, now)
	return warning, end
}

// TestStuckOutlivesItsCase checks that the warning reaches each service, that it does not make a new leader repeat the
// closed case's critical notice, and that the new leader can resolve it.
func TestStuckOutlivesItsCase(t *testing.T) {
	eachService(t, notAlertmanager, func(t *testing.T, v virtual) {
		first := v.startLeader(t, "")
		dec := first.decided(escalate(first.decided(heldCase("node-1", time.Now())), fencing.ReasonDetachedUnproved))
		warning, _ := stuck(dec.Case)
		first.Notify(warning)
		advance(time.Minute)
		dec = first.decided(closeCase(dec, time.Now()))
		advance(10 * time.Minute)
		if !v.received("have not recovered") {
			t.Error("the warning was not delivered")
		}
		record := first.Record()
		first.end()

		second := v.takeOver(t, record, dec.Case)
		_, end := stuck(dec.Case)
		end.Quiet = true
		second.Notify(end)
		advance(time.Minute)
		v.wantPages(t, fencing.ReasonDetachedUnproved, 1)
		v.wantAllResolved(t)
	})
}

func TestStuckIsRoutedLikeAHold(t *testing.T) {
	warning, end := stuck(fencing.Case{Name: "node-1-1", Node: "node-1", Group: "workers"})
	for name, tt := range map[string]struct {
		ch   config.Channel
		want bool
	}{
		"by default":     {config.Channel{}, true},
		"holds":          {config.Channel{Notices: []message.Kind{message.Held}, Severity: fencing.Warning}, true},
		"other kinds":    {config.Channel{Notices: []message.Kind{message.Storm}}, false},
		"only critical":  {config.Channel{Severity: fencing.Critical}, false},
		"another group":  {config.Channel{Groups: []string{"storage"}}, false},
		"another reason": {config.Channel{Reasons: []fencing.Reason{fencing.ReasonPoweredOn}}, false},
		"owners":         {config.Channel{Namespaces: []string{"shop"}}, false},
	} {
		if tt.ch.Wants(warning) != tt.want || tt.ch.Wants(end) != tt.want || tt.ch.MayHaveNotified(end) != tt.want {
			t.Errorf("%s: the channel's answers are not all %t", name, tt.want)
		}
	}
}
