package notify_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

func degradedNotice(node string, r fencing.Reason) message.Notice {
	return message.OfDegraded(node, "workers", fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: r})
}

// TestDegradedNodeHasItsOwnAlert checks that a degraded node's alert is separate from the alert about its machine.
func TestDegradedNodeHasItsOwnAlert(t *testing.T) {
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.alerts && s.name != "Alertmanager" }, func(t *testing.T, p *fakeService, channel string) {
		b := start(t, channel)
		b.Notify(degradedNotice("node-1", fencing.ReasonIll), message.OfMachine("node-1", "workers", unreachable, time.Now()))
		await(t, "both alerts are open", func() bool { open, _ := p.open(); return len(open) == 2 })
		b.Notify(degradedNotice("node-1", fencing.ReasonWell))
		await(t, "one alert is open", func() bool { open, _ := p.open(); return len(open) == 1 })
	})
}

// inbox is a webhook in virtual time.
type inbox chan string

func (inbox) Close() {}

func (in inbox) Do(_ context.Context, q providers.Request) (providers.Response, error) {
	var e struct{ Data struct{ Node, Reason string } }
	err := json.Unmarshal(q.Body, &e)
	in <- e.Data.Node + " " + e.Data.Reason
	return providers.Response{Status: http.StatusOK}, err
}

// TestNextLeaderAndDegradedNodes checks that the next leader does not report a degraded node again, and resolves the alert
// of a node that has recovered.
func TestNextLeaderAndDegradedNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := make(inbox, 100)
		var record []byte
		for _, nodes := range [][]string{{"node-1", "node-2"}, {"node-1"}, {"node-1"}} {
			b := start(t, "- {name: it, kind: Webhook, url: 'http://127.0.0.1/'}\n", func(s *notify.Settings) {
				s.Connect = func(*tls.Config) notify.Connection { return in }
			})
			b.Resume(record)
			b.Settle(func(string) bool { return true }, func(string) bool { return true })
			for _, node := range nodes {
				b.Notify(degradedNotice(node, fencing.ReasonIll))
			}
			time.Sleep(10 * time.Minute)
			record = b.Record()
			b.end()
		}
		var got []string
		for len(in) > 0 {
			got = append(got, <-in)
		}
		if !slices.Equal(got, []string{"node-1 NodeIll", "node-2 NodeIll", "node-2 IllnessOver"}) {
			t.Errorf("got %q, want each node reported once, then the recovery of node-2", got)
		}
	})
}
