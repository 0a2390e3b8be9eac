package notify_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers"
)

// hook is an in-memory webhook for tests in virtual time.
type hook struct {
	mu    sync.Mutex
	types []string
}

func (h *hook) Do(_ context.Context, r providers.Request) (providers.Response, error) {
	var e struct {
		Type string
		Data struct{ Over bool }
	}
	err := json.Unmarshal(r.Body, &e)
	h.mu.Lock()
	defer h.mu.Unlock()
	what := strings.TrimPrefix(e.Type, "io.nodefence.")
	if e.Data.Over {
		what += " over"
	}
	h.types = append(h.types, what)
	return providers.Response{Status: http.StatusOK}, err
}

func (h *hook) Close() {}

func (h *hook) events() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(h.types, ", ")
}

// TestStormAndTheNextLeader checks that the next leader does not report a storm again. It reports the end when it sees
// the storm end, or finds that there is no storm.
func TestStormAndTheNextLeader(t *testing.T) {
	for name, tt := range map[string]struct {
		next []fencing.Reason
		want string
	}{
		"ended before the takeover": {nil, "storm, storm over"},
		"continues":                 {[]fencing.Reason{fencing.ReasonStorm}, "storm"},
		"ends immediately":          {[]fencing.Reason{fencing.ReasonStormOver}, "storm, storm over"},
		"ends later":                {[]fencing.Reason{fencing.ReasonStorm, fencing.ReasonStormOver}, "storm, storm over"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := &hook{}
				lead := func() *testNotifier {
					return start(t, "- {name: hook, kind: Webhook, url: 'http://hook.example.com/'}\n", func(s *notify.Settings) {
						s.Connect = func(*tls.Config) notify.Connection { return h }
					})
				}
				first := lead()
				first.Notify(message.OfStorm(storm(fencing.ReasonStorm)))
				synctest.Wait()
				record := first.Record()
				first.end()
				time.Sleep(10 * time.Second)
				second := lead()
				second.Resume(record)
				second.Settle(func(string) bool { return true }, func(string) bool { return true })
				for _, reason := range tt.next {
					second.Notify(message.OfStorm(storm(reason)))
					time.Sleep(time.Minute)
				}
				time.Sleep(10 * time.Minute)
				synctest.Wait()
				if said := h.events(); said != tt.want {
					t.Errorf("got the events %s; want %s", said, tt.want)
				}
				second.end()
			})
		})
	}
}
