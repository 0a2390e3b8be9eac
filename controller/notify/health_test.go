package notify_test

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing/message"
)

// offsetClock is a clock that runs ahead of real time by an adjustable offset.
type offsetClock struct {
	mu sync.Mutex
	by time.Duration
}

func (c *offsetClock) forward(by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.by += by
}

func (c *offsetClock) use(s *notify.Settings) {
	s.Now = func() time.Time { c.mu.Lock(); defer c.mu.Unlock(); return time.Now().Add(c.by) }
}

// awaitOutage waits until exactly one channel outage is recorded, and returns it.
func awaitOutage(t *testing.T, b *testNotifier) message.ChannelOutage {
	t.Helper()
	await(t, "an outage is recorded", func() bool { return len(notify.ChannelOutages(b.Record())) == 1 })
	return notify.ChannelOutages(b.Record())[0]
}

// TestOutage checks that a failing channel is recorded with the start time, the response and a remedy. The record
// survives a change of leader, and ends when the channel recovers.
func TestOutage(t *testing.T) {
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.name != "Slack by a bot" }, func(t *testing.T, p *fakeService, channel string) {
		t.Parallel()
		p.behave(returns500)
		begin := time.Now()
		first := start(t, channel)
		first.Notify(message.OfDecision(heldCase("node-1", begin))...)
		seen := awaitOutage(t, first)
		if seen.Channel != "it" || seen.Partly || seen.Since.Before(begin) || seen.Tried.Before(seen.Since) || !strings.Contains(seen.Answer, "500") || seen.Remedy == "" {
			t.Errorf("got %+v, want a total outage with its times, status 500 and a remedy", seen)
		}
		record := first.Record()
		first.end()
		second := start(t, channel)
		second.Resume(record)
		if again := awaitOutage(t, second); !again.Since.Equal(seen.Since) {
			t.Errorf("the next leader recorded %+v, want the original start time %s", again, seen.Since)
		}
		p.behave(accepts)
		second.Notify(message.OfDecision(heldCase("node-1", begin))...)
		await(t, "the outage ends", func() bool { return len(notify.ChannelOutages(second.Record())) == 0 })
	})
}

// TestRemedies checks that the remedy matches the failure, and names the setting or file to fix.
func TestRemedies(t *testing.T) {
	x := newFakeInternet(t)
	p := x.addService("REMEDIES1", &serviceSpec{refuse: respond(http.StatusUnauthorized, "")})
	p.behave(rejectsPermanently)
	missing := t.TempDir() + "/missing"
	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	defer untrusted.Close()
	untrusted.Config.ErrorLog = log.New(io.Discard, "", 0) // It would log the aborted handshakes.
	for channel, want := range map[string][]string{
		"kind: Webhook, url: 'http://127.0.0.1:1/'":                                                   {"cannot connect", "NetworkPolicy"},
		"kind: Webhook, url: '" + x.plain.URL + "/REMEDIES1'":                                         {"401 (Unauthorized)", "the URL and the credentials in the configuration"},
		"kind: Shoutrrr, groupWait: 0s, credentials: {file: " + missing + "}":                         {"no such file", "the URL and the credentials in the file " + missing},
		"kind: Webhook, url: '" + untrusted.URL + "'":                                                 {"certificate is not trusted", "the channel's tls"},
		"kind: Shoutrrr, groupWait: 0s, credentials: {file: " + secretFile(t, "nonsense://x/y") + "}": {"not a valid Shoutrrr URL", "the URL and the credentials in the file "},
	} {
		b := start(t, "- {name: it, "+channel+"}\n")
		b.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
		if o := awaitOutage(t, b); !strings.Contains(o.Answer, want[0]) || !strings.Contains(o.Remedy, want[1]) {
			t.Errorf("%s: got %+v, want %q", channel, o, want)
		}
		b.end()
	}
}

// TestPartlyReached checks that a rejected recipient is recorded as a partial outage, which ends with the next full
// delivery.
func TestPartlyReached(t *testing.T) {
	m := &mailbox{codes: map[string]string{"gone@example.com": "550 5.1.1 user unknown"}}
	b := start(t, serveMail(t, m, "gone@example.com,a@example.com"))
	b.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
	if o := awaitOutage(t, b); !o.Partly || !strings.Contains(o.Answer, "550") {
		t.Errorf("got %+v, want a partial outage with code 550", o)
	}
	m.mu.Lock()
	m.codes = nil
	m.mu.Unlock()
	b.Notify(message.OfDecision(heldCase("node-2", time.Now()))...)
	await(t, "the outage ends", func() bool { return len(notify.ChannelOutages(b.Record())) == 0 })
}

// TestRecoveryIsDetectedWithEmptyQueue checks that a channel's recovery is detected even if all of its queued messages have
// expired. A chat is notified of the recovery; a pager opens no alert.
func TestRecoveryIsDetectedWithEmptyQueue(t *testing.T) {
	eachService(t, func(s *serviceSpec) bool { return s.name != "Slack by a bot" }, func(t *testing.T, p virtual) {
		p.behave(returns500)
		clock := &offsetClock{}
		b := start(t, p.channel, clock.use, useDefaultTransport)
		b.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
		awaitOutage(t, b)
		if p.spec.name != "Alertmanager" {
			clock.forward(2 * time.Hour)
			await(t, "the message is dropped", func() bool { return b.count(t, "it", "dropped") == 1 })
		}
		p.behave(accepts)
		await(t, "the outage ends", func() bool { return len(notify.ChannelOutages(b.Record())) == 0 })
		await(t, "the recovery is reported", func() bool {
			return strings.Contains(b.diagnostics(), `true notifications to channel "it" are working again`)
		})
		if _, opened := p.open(); p.spec.alerts && p.spec.name != "Alertmanager" && opened > 0 {
			t.Errorf("got %v, want no alert opened", p.all())
		}
		if all := fmt.Sprint(p.all()); !p.spec.alerts && !strings.Contains(all, `Notifications to channel "it" are working again.`) {
			t.Errorf("got %s, want a message about the recovery", all)
		}
	})
}

// TestRemovingAFailingChannelResolvesItsAlert checks that the alert about a failing channel is resolved when that channel is removed
// from the configuration.
func TestRemovingAFailingChannelResolvesItsAlert(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		const bad = "- {name: bad, kind: Webhook, url: 'http://127.0.0.1:1/'}\n"
		clock := &offsetClock{}
		b := start(t, channel+bad, clock.use)
		b.Notify(message.OfMachine("node-1", "workers", unreachable, time.Now()))
		await(t, "a delivery fails", func() bool { return b.count(t, "bad", "failed") > 0 })
		clock.forward(time.Minute)
		await(t, "the pager reports the failing channel", func() bool { open, _ := p.open(); return len(open) == 2 })
		record := b.Record()
		b.store.Set(parse(t, channel))
		b.Reload()
		await(t, "only the machine's alert is open", func() bool { open, _ := p.open(); return len(open) == 1 })
		b.end()

		before := len(p.all())
		next := start(t, channel) // as if the channel was removed while there was no leader
		next.Resume(record)
		await(t, "the next leader resolves the alert", func() bool { return len(p.all()) > before })
		if last := p.all()[len(p.all())-1]; !last.resolves {
			t.Errorf("the next leader sent %v, want a resolution", last)
		}
	})
}

// The leader stops after the channel has recovered, so its record does not show the alert that is still open on the pager.
func TestNextLeaderResolvesAnUnrecordedChannelAlert(t *testing.T) {
	eachService(t, isPager, func(t *testing.T, v virtual) {
		first := v.startLeader(t, "")
		first.Notify(message.OfChannel("other", "no response", time.Now()))
		time.Sleep(time.Minute)
		first.end()
		if open, _ := v.open(); len(open) != 1 {
			t.Fatalf("got the open alerts %v, want one", open)
		}
		v.channel += "- {name: other, kind: Webhook, url: 'http://service.test/other'}\n"
		v.startLeader(t, "").Settle(func(string) bool { return true }, func(string) bool { return true })
		time.Sleep(11 * time.Minute)
		if open, _ := v.open(); len(open) != 0 {
			t.Errorf("got the open alerts %v, want none", open)
		}
	})
}

// TestNextLeaderAndMachines checks that the next leader repeats no notification about a machine, and resolves the
// alerts of machines whose Nodes were deleted.
func TestNextLeaderAndMachines(t *testing.T) {
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.name != "Alertmanager" && s.name != "Slack by a bot" }, func(t *testing.T, p *fakeService, channel string) {
		first := start(t, channel)
		now := time.Now()
		for _, node := range []string{"node-1", "node-2"} {
			first.Notify(message.OfMachine(node, "workers", unreachable, now))
		}
		await(t, "both machines are reported", func() bool { return p.countAbout("node-1") == 1 && p.countAbout("node-2") == 1 })
		await(t, "both messages are counted", func() bool { return first.count(t, "it", "sent") == 2 })
		record := first.Record()
		first.end()
		before := len(p.all())

		second := start(t, channel)
		second.Resume(record)
		second.Settle(func(string) bool { return true }, func(node string) bool { return node != "node-2" })
		second.Notify(message.OfMachine("node-1", "workers", unreachable, now.Add(time.Minute)))
		second.Notify(message.OfMachine("node-3", "workers", unreachable, now.Add(time.Minute)))
		await(t, "the third machine is reported", func() bool { return p.countAbout("node-3") == 1 })
		if p.spec.alerts {
			await(t, "the deleted Node's alert is resolved", func() bool { open, _ := p.open(); return len(open) == 2 })
			before++
		}
		if all := p.all(); len(all) != before+1 {
			t.Errorf("the next leader sent %v, want only one new warning", all[before:])
		}
	})
}

// TestRecordFits checks that the record of 1,500 alerts fits into an annotation, and that the next leader can resolve
// them all. A corrupt record is read as having no outages.
func TestRecordFits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newVirtualInternet(t)
		s := pagerDuty()
		p := x.addService("RECORDFIT", s)
		b := start(t, channelTo(t, x, s, "RECORDFIT"))
		const most = 1500
		for i := range most {
			b.Notify(message.OfDecision(heldCase(fmt.Sprintf("ip-10-%d-%d-%d.eu-central-1.compute.internal", i%7, i/250, i%250), time.Now()))...)
			if i%500 == 499 {
				await(t, "the alerts are open", func() bool { _, opened := p.open(); return opened == i+1 })
			}
		}
		if size := len(b.Record()); size > 200<<10 || size < 5<<10 {
			t.Errorf("the record has %d bytes, want 5 to 200 KiB", size)
		}
		record := b.Record()
		b.end()
		next := start(t, channelTo(t, x, s, "RECORDFIT"))
		next.Resume(record)
		next.Settle(func(string) bool { return false }, func(string) bool { return true })
		await(t, "all alerts are resolved", func() bool { open, _ := p.open(); return len(open) == 0 })
		for _, broken := range []string{"", "{}", "H4sIAAAA", string(record[:len(record)/2]), strings.Repeat("A", 1<<20)} {
			if got := notify.ChannelOutages([]byte(broken)); len(got) > 0 {
				t.Errorf("corrupt record %.20q: got outages %v, want none", broken, got)
			}
		}
	})
}
