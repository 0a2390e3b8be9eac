package notify_test

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/notify"
)

// withSwitchAndServices runs a test with a dead man's switch and a channel to each of two services.
func withSwitchAndServices(t *testing.T, first, second *serviceSpec, test func(*switchBench)) {
	x := &fakeInternet{fakes: map[string]*fakeService{}, plain: &httptest.Server{URL: "http://service.test"}}
	before := http.DefaultTransport
	http.DefaultTransport = inMemory{x}
	defer func() { http.DefaultTransport = before }()
	synctest.Test(t, func(t *testing.T) {
		ping := &serviceSpec{handle: func(http.ResponseWriter, *http.Request, []byte) []delivery { return []delivery{{}} }}
		b := &switchBench{t: t, first: x.addService("FIRST0001", first), second: x.addService("OTHER0002", second), deadman: x.addService("deadman", ping)}
		channels := channelTo(t, x, first, "FIRST0001") + strings.Replace(channelTo(t, x, second, "OTHER0002"), "name: it", "name: second", 1)
		b.testNotifier = start(t, channels, func(s *notify.Settings) {
			s.Connect = func(*tls.Config) notify.Connection { return inMemory{x} }
			s.Heartbeat = func() config.Heartbeat { return config.Heartbeat{URL: "http://deadman.test/ping"} }
		})
		b.Resume(nil)
		test(b)
	})
}

// A chat message wakes nobody, so adding a chat must not keep the dead man's switch from replacing a dead Alertmanager.
func TestChatDoesNotHideALostPage(t *testing.T) {
	withSwitchAndServices(t, alertmanagerAPI(), slackWebhook(), func(b *switchBench) {
		b.first.behave(returns500)
		b.decided(heldCase("node-1", time.Now()))
		b.beats(2)
		b.wantBeats("while only the chat has the page", 30, 0)
	})
}

// A failing chat withholds nothing if a pager has the page or, without a pager, another chat.
func TestFailingChatKeepsTheHeartbeat(t *testing.T) {
	for _, working := range []*serviceSpec{pagerDuty(), telegram()} {
		withSwitchAndServices(t, working, slackWebhook(), func(b *switchBench) {
			b.second.behave(returns500)
			b.decided(heldCase("node-1", time.Now()))
			b.wantBeats("while "+working.name+" has the page", 10, 10)
		})
	}
}

func TestRecordShowsOnlyPagesThatAPagingChannelAccepted(t *testing.T) {
	for _, pager := range []func() *serviceSpec{pagerDuty, alertmanagerAPI} {
		for _, want := range []string{"it", ""} {
			withSwitchAndServices(t, pager(), slackWebhook(), func(b *switchBench) {
				if want == "" {
					b.first.behave(returns500)
				}
				held := b.decided(heldCase("node-1", time.Now()))
				b.beats(3)
				if got := notify.PagedBy(b.Record(), held.Case.Name); got != want {
					b.t.Errorf("%s: got the channel %q, want %q", pager().name, got, want)
				}
			})
		}
	}
}
