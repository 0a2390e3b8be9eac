package notify_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

func TestHeartbeatLogsFailuresWithoutItsURL(t *testing.T) {
	for name, c := range map[string]struct {
		serve   http.HandlerFunc
		wantLog string
	}{
		"accepted":      {func(http.ResponseWriter, *http.Request) {}, ""},
		"unknown check": {func(w http.ResponseWriter, r *http.Request) { http.Error(w, r.URL.String(), http.StatusNotFound) }, "404"},
		"ignored":       {func(w http.ResponseWriter, _ *http.Request) { respond(http.StatusOK, "OK (not found)")(w) }, "ignored the request"},
		"redirected":    {func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/hidden/", http.StatusFound) }, "302"},
		"aborted":       {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "failed to report to the dead man's switch"},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				requests.Add(1)
				if _, password, _ := r.BasicAuth(); r.Method != http.MethodGet || r.URL.String() != "/hidden?create=1" || password != "hidden" {
					t.Errorf("got %s %s with the password %q, want a GET of the configured URL", r.Method, r.URL, password)
				}
				c.serve(w, r)
			}))
			defer service.Close()
			file := secretFile(t, strings.Replace(service.URL, "//", "//user:hidden@", 1)+"/hidden?create=1\n")
			n := start(t, "- {name: unused, kind: Webhook, url: '"+service.URL+"'}\n", func(s *notify.Settings) {
				s.AttemptTimeout = time.Minute
				s.Heartbeat = func() config.Heartbeat { return config.Heartbeat{From: config.CredentialSource{File: file}} }
			})
			n.SendHeartbeat(t.Context())
			log := n.diagnostics()
			if requests.Load() != 1 || (log == "") != (c.wantLog == "") || !strings.Contains(log, c.wantLog) || strings.Contains(log, "hidden") || strings.Contains(log, "127.0.0.1") {
				t.Errorf("got %d requests and the log %q, want 1, and %q without the URL", requests.Load(), log, c.wantLog)
			}
		})
	}
}

// switchBench is a leader with a dead man's switch and two channels, in virtual time.
type switchBench struct {
	*testNotifier
	t                      *testing.T
	first, second, deadman *fakeService
	heartbeat              config.Heartbeat
	restart                func()
}

// withSwitch runs a test. The second channel is a webhook with the given filter.
func withSwitch(t *testing.T, first *serviceSpec, filter string, test func(*switchBench)) {
	t.Helper()
	x := &fakeInternet{fakes: map[string]*fakeService{}, plain: &httptest.Server{URL: "http://service.test"}}
	before := http.DefaultTransport
	http.DefaultTransport = inMemory{x}
	defer func() { http.DefaultTransport = before }()
	synctest.Test(t, func(t *testing.T) {
		ping := &serviceSpec{handle: func(http.ResponseWriter, *http.Request, []byte) []delivery { return []delivery{{}} }}
		b := &switchBench{t: t, first: x.addService("FIRST0001", first), second: x.addService("second", cloudEvents()), deadman: x.addService("deadman", ping)}
		b.heartbeat.URL = "http://deadman.test/ping"
		channels := channelTo(t, x, first, "FIRST0001") + fmt.Sprintf("- {name: second, kind: Webhook, url: 'http://second.test', %s}\n", filter)
		b.restart = func() {
			var record []byte
			if b.testNotifier != nil {
				record = b.Record()
				b.end()
			}
			b.testNotifier = start(t, channels, func(s *notify.Settings) {
				s.Connect = func(*tls.Config) notify.Connection { return inMemory{x} }
				s.Heartbeat = func() config.Heartbeat { return b.heartbeat }
			})
			b.Resume(record)
		}
		b.restart()
		test(b)
	})
}

// beats calls SendHeartbeat once a minute, and returns how many heartbeats arrived.
func (b *switchBench) beats(minutes int) int {
	before := len(b.deadman.all())
	for range minutes {
		advance(time.Minute)
		b.SendHeartbeat(b.t.Context())
	}
	advance(time.Second)
	return len(b.deadman.all()) - before
}

func (b *switchBench) wantBeats(when string, minutes, want int) {
	b.t.Helper()
	if got := b.beats(minutes); got != want {
		b.t.Errorf("%s: got %d heartbeats in %d minutes, want %d", when, got, minutes, want)
	}
}

const onlyCritical = "severity: Critical"

func TestHeartbeatIsWithheldWhileAPageIsStuck(t *testing.T) {
	for _, s := range []*serviceSpec{alertmanagerAPI(), pagerDuty(), telegram()} {
		t.Run(s.name, func(t *testing.T) {
			withSwitch(t, s, onlyCritical, func(b *switchBench) {
				b.first.behave(returns500)
				dec := b.decided(heldCase("node-1", time.Now()))
				b.wantBeats("until after the queued page has expired", 70, 0)
				b.restart()
				b.Notify(message.OfResumed(dec.Case, time.Now())...)
				b.wantBeats("under the next leader", 3, 0)
				b.first.behave(accepts)
				b.beats(4)
				b.wantBeats("after the recovery", 3, 3)
			})
		})
	}
}

func TestHeartbeatIsWithheldAfterAPageIsRejected(t *testing.T) {
	withSwitch(t, pagerDuty(), onlyCritical, func(b *switchBench) {
		b.first.behave(rejectsPermanently)
		dec := b.decided(heldCase("node-1", time.Now()))
		b.wantBeats("during the hold", 3, 0)
		b.first.behave(accepts)
		b.decided(closeCase(dec, time.Now()))
		b.wantBeats("after the case has closed", 3, 3)
	})
}

// An Alertmanager that stops within its group_wait loses the page.
func TestHeartbeatIsWithheldIfAlertmanagerStopsAtOnce(t *testing.T) {
	withSwitch(t, alertmanagerAPI(), onlyCritical, func(b *switchBench) {
		b.decided(heldCase("node-1", time.Now()))
		advance(10 * time.Second)
		b.first.behave(returns500)
		b.wantBeats("without Alertmanager", 3, 0)
	})
}

func TestHeartbeatContinuesWithoutAStuckPage(t *testing.T) {
	held := func(b *switchBench) { b.decided(heldCase("node-1", time.Now())) }
	failing := func(b *switchBench) { b.first.behave(returns500) }
	for name, c := range map[string]struct {
		filter string
		steps  []func(*switchBench)
	}{
		"another channel accepts the page": {"", []func(*switchBench){failing, held}},
		"the page arrived earlier":         {onlyCritical, []func(*switchBench){held, func(b *switchBench) { b.beats(3) }, failing, reportFailover}},
		"the problem has ended": {onlyCritical, []func(*switchBench){failing, func(b *switchBench) {
			dec := b.decided(heldCase("node-1", time.Now()))
			advance(10 * time.Second)
			b.decided(closeCase(dec, time.Now()))
		}}},
		"only information is lost": {onlyCritical, []func(*switchBench){failing, reportFailover}},
		"the owners' channel fails": {"namespaces: [shop]", []func(*switchBench){func(b *switchBench) {
			b.second.behave(returns500)
			e := fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: message.Moves, Message: "db-0 is failing over"}
			b.Notify(message.Notice{Kind: message.Workload, Namespace: "shop", Workload: "StatefulSet db", Entry: e})
		}}},
	} {
		for _, s := range []*serviceSpec{alertmanagerAPI(), pagerDuty(), telegram()} {
			t.Run(name+"/"+s.name, func(t *testing.T) {
				withSwitch(t, s, c.filter, func(b *switchBench) {
					for _, step := range c.steps {
						step(b)
					}
					b.wantBeats("afterwards", 10, 10)
				})
			})
		}
	}
}

// reportFailover sends the information that another node is fenced.
func reportFailover(b *switchBench) {
	kase := message.SampleCase(time.Now())
	kase.Hold = fencing.Hold{}
	kase.Timeline = []fencing.Entry{{At: time.Now(), Reason: fencing.ReasonTaintApplied}}
	b.decided(fencing.Decision{Case: kase, Entries: kase.Timeline})
}

func TestFailingHeartbeatIsReportedLikeAChannel(t *testing.T) {
	for name, end := range map[string]func(*switchBench){
		"it recovers":   func(b *switchBench) { b.deadman.behave(accepts) },
		"it is removed": func(b *switchBench) { b.heartbeat = config.Heartbeat{} },
	} {
		for _, s := range []*serviceSpec{alertmanagerAPI(), pagerDuty()} {
			t.Run(name+"/"+s.name, func(t *testing.T) {
				withSwitch(t, s, onlyCritical, func(b *switchBench) {
					b.deadman.behave(returns500)
					b.beats(4)
					outages := notify.ChannelOutages(b.Record())
					if len(outages) != 1 || outages[0].Channel != "Heartbeat" || b.count(b.t, "Heartbeat", "") != 4 || len(b.first.all()) > 0 {
						b.t.Errorf("after 4 minutes: got the outages %v and the alerts %v, want one outage, 4 failures and no alert", outages, b.first.all())
					}
					b.beats(3)
					b.restart()
					requests := b.first.acceptedRequests()
					b.beats(3)
					if got := b.first.notifications(); len(got) != 1 || !strings.Contains(got[0], "Heartbeats to the dead man's switch are failing") {
						b.t.Errorf("got %q, want one warning", got)
					}
					if resent := b.first.acceptedRequests() > requests; resent == isPager(s) {
						b.t.Errorf("the next leader resent the alert: %t; only Alertmanager needs that", resent)
					}
					end(b)
					b.beats(1)
					b.first.wantAllResolved(b.t)
					if outages := notify.ChannelOutages(b.Record()); len(outages) > 0 {
						b.t.Errorf("got %v at the end, want no outage", outages)
					}
				})
			})
		}
	}
}
