package notify_test

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

var unreachable = fencing.Fenceability{Reason: fencing.ReasonUnreachable, Message: "no connection"}

func storm(reason fencing.Reason) fencing.Entry {
	e := fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: reason, Message: "7 of 9 nodes are silent"}
	if reason == fencing.ReasonStormOver {
		e.Severity = fencing.Info
	}
	return e
}

// eachPager runs a test against each paging service.
func eachPager(t *testing.T, test func(t *testing.T, p *fakeService, channel string)) {
	t.Helper()
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.alerts && s.name != "Alertmanager" }, test)
}

// eachServiceInRealTime runs a test in real time against each service that wanted selects.
func eachServiceInRealTime(t *testing.T, wanted func(*serviceSpec) bool, test func(t *testing.T, p *fakeService, channel string)) {
	t.Helper()
	x := newFakeInternet(t)
	for i, s := range allServices() {
		if !wanted(s) {
			continue
		}
		id := cmp.Or(s.sharedAddress, fmt.Sprintf("LIFE%05d", i))
		t.Run(s.name, func(t *testing.T) { test(t, x.addService(id, s), channelTo(t, x, s, id)) })
	}
}

// awaitResolved waits until no alert is open, and checks that exactly want alerts were opened.
func (s *fakeService) awaitResolved(t *testing.T, want int) {
	t.Helper()
	await(t, "every alert is resolved", func() bool { open, opened := s.open(); return len(open) == 0 && opened >= want })
	if _, opened := s.open(); opened != want {
		t.Errorf("%d alerts were opened, want %d: %v", opened, want, s.all())
	}
}

// TestEveryAlertEnds checks that an alert is resolved when the problem ends, when its case or Node is deleted, when
// its machine is no longer checked, and when its channel is removed.
func TestEveryAlertEnds(t *testing.T) {
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.alerts }, func(t *testing.T, p *fakeService, channel string) {
		b := start(t, channel)
		now := time.Now()
		good, deleted, gone, last := heldCase("node-1", now), heldCase("node-2", now), heldCase("node-3", now), heldCase("node-4", now)
		for _, dec := range []fencing.Decision{good, deleted, gone, last} {
			b.Notify(message.OfDecision(dec)...)
		}
		b.Notify(message.OfMachine("node-5", "workers", unreachable, now), message.OfMachine("node-6", "workers", unreachable, now), message.OfStorm(storm(fencing.ReasonStorm)))
		await(t, "all alerts are open", func() bool { open, _ := p.open(); return len(open) == 7 })

		b.Notify(message.OfDecision(closeCase(good, now))...)
		b.Notify(message.OfDeleted(deleted.Case, now))
		b.Notify(message.OfDecision(nodeDeleted(gone, now))...)
		b.Notify(message.OfForgotten("node-5", now), message.OfMachine("node-6", "workers", fencing.Fenceability{}, now), message.OfStorm(storm(fencing.ReasonStormOver)))
		await(t, "one alert is open", func() bool { open, _ := p.open(); return len(open) == 1 })

		b.store.Set(parse(t, "- {name: other, kind: Webhook, url: 'http://127.0.0.1:1/'}\n"))
		b.Reload()
		p.awaitResolved(t, 7)
	})
}

// TestRenamedCluster checks that renaming the cluster resolves the alerts that have the former name.
func TestRenamedCluster(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		b := start(t, channel)
		b.Notify(message.OfStorm(storm(fencing.ReasonStorm)))
		await(t, "the alert is sent", func() bool { return b.count(t, "it", "sent") == 1 })
		b.store.Set(parse(t, strings.Replace(channel, "prod", "west", 1)))
		b.Reload()
		p.awaitResolved(t, 1)
	})
}

// TestTestAlertStaysOpen checks that a test alert stays open so that a phone can ring, and is resolved even if the test is
// cancelled.
func TestTestAlertStaysOpen(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		ctx, stop := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			result <- notify.Test(ctx, notify.Settings{TestAlertDuration: awaitTimeout}, &parse(t, channel).Notifications[0])
		}()
		await(t, "the test alert is open", func() bool { open, _ := p.open(); return len(open) == 1 })
		stop()
		if err := <-result; err != nil {
			t.Error(err)
		}
		p.awaitResolved(t, 1)
	})
}

// TestChannelRemovedDuringDelivery checks that an alert is resolved if its channel is removed before the service has
// acknowledged the alert.
func TestChannelRemovedDuringDelivery(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		p.behave(acceptsAndHangs)
		b := start(t, channel)
		b.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
		await(t, "the alert is open", func() bool { open, _ := p.open(); return len(open) == 1 })
		p.behave(accepts)
		b.store.Set(parse(t, "- {name: other, kind: Webhook, url: 'http://127.0.0.1:1/'}\n"))
		b.Reload()
		p.awaitResolved(t, 1)
	})
}

// nodeDeleted returns a decision that closes the case with a warning, because the Node was deleted while its machine
// was running.
func nodeDeleted(dec fencing.Decision, at time.Time) fencing.Decision {
	next := closeCase(dec, at)
	alert := fencing.Entry{At: at, Severity: fencing.Warning, Reason: fencing.ReasonClosedNodeDeleted, Message: "the Node object was deleted while its machine was not off"}
	next.Entries[0].Reason = alert.Reason
	next.Case.Timeline[len(next.Case.Timeline)-1].Reason = alert.Reason
	next.Actions = []fencing.Action{{Kind: fencing.ActionAlert, Alert: alert}}
	return next
}

// TestNextLeader checks that the next leader does not page for closed cases, and resolves the alerts that its
// predecessor left open.
func TestNextLeader(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		first := start(t, channel)
		now := time.Now()
		notified, unnotified := heldCase("node-1", now.Add(-20*time.Second)), heldCase("node-2", now.Add(-20*time.Second))
		first.Notify(message.OfDecision(notified)...)
		first.Notify(message.OfDecision(unnotified)...)
		await(t, "both alerts are open", func() bool { open, _ := p.open(); return len(open) == 2 })
		first.Notify(message.OfDecision(closeCase(notified, now))...)
		await(t, "one alert is resolved", func() bool { open, _ := p.open(); return len(open) == 1 })
		first.end()
		second := start(t, channel)
		refused := fencing.Entry{At: now, Severity: fencing.Warning, Reason: fencing.ReasonPowerOffRefused, Message: "attempt 1"}
		for _, dec := range []fencing.Decision{notified, unnotified} {
			dec.Case = dec.Case.Clone()
			dec.Case.Timeline = append(dec.Case.Timeline, refused)
			second.Notify(message.OfResumed(closeCase(dec, now).Case, time.Now())...)
		}
		p.awaitResolved(t, 2)
	})
}

// TestGoodNewsPagesNobody checks that a successful fence, a machine's recovery and the end of a storm open no alert.
func TestGoodNewsPagesNobody(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		b := start(t, channel)
		dec := heldCase("node-1", time.Now())
		e := fencing.Entry{At: time.Now(), Reason: fencing.ReasonTaintApplied, Message: "the out-of-service taint is on the node"}
		dec.Case.Hold, dec.Case.Timeline, dec.Entries, dec.Actions = fencing.Hold{}, []fencing.Entry{e}, []fencing.Entry{e}, nil
		b.Notify(message.OfDecision(dec)...)
		b.Notify(message.OfDecision(closeCase(dec, time.Now()))...)
		b.Notify(message.OfMachine("node-3", "workers", fencing.Fenceability{}, time.Now()), message.OfStorm(storm(fencing.ReasonStormOver)))
		await(t, "the resolutions arrive", func() bool { return len(p.all()) == 3 })
		p.awaitResolved(t, 0)
	})
}

// TestAfterAnOutageOfThePager checks that a pager that recovers gets the most severe notice first. A problem that
// began and ended during the outage pages only if it was critical.
func TestAfterAnOutageOfThePager(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		p.behave(returns500)
		b := start(t, channel)
		now := time.Now()
		dec := heldCase("node-1", now)
		b.Notify(message.OfDecision(dec)...)
		b.Notify(message.OfDecision(closeCase(dec, now))...)
		b.Notify(message.OfMachine("node-2", "workers", unreachable, now))
		severe := heldCase("node-3", now)
		severe.Actions[0].Alert.Severity = fencing.Critical
		b.Notify(message.OfDecision(severe)...)
		b.Notify(message.OfDecision(closeCase(severe, now))...)
		await(t, "a delivery fails", func() bool { return b.count(t, "it", "failed") > 0 })
		p.behave(accepts)
		await(t, "all messages arrive", func() bool { return len(p.all()) == 4 })
		if open, opened := p.open(); opened != 2 || len(open) != 1 || !strings.Contains(p.all()[0].text, "node-3") {
			t.Errorf("got %d alerts opened and %v still open, want 2 and one, with node-3 first: %v", opened, open, p.all())
		}
	})
}

// TestKeys checks that two clusters that share a pager do not resolve each other's alerts, and that a very long node
// name does not make the alert key too long.
func TestKeys(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		east, west := start(t, strings.Replace(channel, "prod", "east", 1)), start(t, strings.Replace(channel, "prod", "west", 1))
		for _, b := range []*testNotifier{east, west} {
			b.Notify(message.OfStorm(storm(fencing.ReasonStorm)))
		}
		await(t, "both storm alerts are open", func() bool { open, _ := p.open(); return len(open) == 2 })
		east.Notify(message.OfStorm(storm(fencing.ReasonStormOver)))
		await(t, "one alert is resolved", func() bool { open, _ := p.open(); return len(open) == 1 })
		long := heldCase(strings.Repeat("n23456789.", 25), time.Now())
		west.Notify(message.OfDecision(long)...)
		await(t, "the alert with the long name is open", func() bool { open, _ := p.open(); return len(open) == 2 })
	})
}

// TestNamelessClusters checks that the installation ID distinguishes the alerts of clusters that have no name.
func TestNamelessClusters(t *testing.T) {
	eachPager(t, func(t *testing.T, p *fakeService, channel string) {
		for _, installation := range []string{"5f1e", "ee70"} {
			b := start(t, strings.Replace(channel, "cluster: prod, ", "", 1), func(s *notify.Settings) { s.Installation = installation })
			b.Notify(message.OfStorm(storm(fencing.ReasonStorm)))
		}
		await(t, "both storm alerts are open", func() bool { open, _ := p.open(); return len(open) == 2 })
	})
}

// TestAfterAnOutageOfTheChat checks that a chat that recovers gets no warning about a case that has since closed.
func TestAfterAnOutageOfTheChat(t *testing.T) {
	x := newFakeInternet(t)
	s := slackWebhook()
	p := x.addService("CHATAWAY1", s)
	p.behave(returns500)
	b := start(t, channelTo(t, x, s, "CHATAWAY1"))
	dec := heldCase("node-1", time.Now())
	b.Notify(message.OfDecision(dec)...)
	await(t, "a delivery fails", func() bool { return b.count(t, "it", "failed") > 0 })
	b.Notify(message.OfDecision(closeCase(dec, time.Now()))...)
	p.behave(accepts)
	await(t, "the resolution arrives", func() bool { return len(p.all()) > 0 })
	if all := p.all(); len(all) != 1 || !strings.Contains(all[0].text, "is back") {
		t.Errorf("got %v, want only the resolution", all)
	}
}

// TestChatsAndTheNextLeader checks that a new leader sends chats only the resolution of a closed case, and nothing
// about a deleted case.
func TestChatsAndTheNextLeader(t *testing.T) {
	x := newFakeInternet(t)
	for i, s := range allServices() {
		if s.alerts || s.name == "Slack by a bot" {
			continue
		}
		id := cmp.Or(s.sharedAddress, fmt.Sprintf("CHAT%05d", i))
		t.Run(s.name, func(t *testing.T) {
			p, channel := x.addService(id, s), channelTo(t, x, s, id)
			b := start(t, channel)
			dec := heldCase("node-1", time.Now())
			refused := fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: fencing.ReasonPowerOffRefused, Message: "attempt 1"}
			dec.Case.Timeline = append(dec.Case.Timeline, refused)
			b.Notify(message.OfResumed(closeCase(dec, time.Now()).Case, time.Now())...)
			b.Notify(message.OfDeleted(heldCase("node-2", time.Now()).Case, time.Now()))
			b.Notify(message.OfDecision(heldCase("node-3", time.Now()))...)
			await(t, "the open case is reported", func() bool { return p.countAbout("node-3") == 1 })
			if all := p.all(); len(all) != 2 || !strings.Contains(all[0].text, "node-1: The node is back.") {
				t.Errorf("got %v, want the resolution of node-1 and the warning about node-3", all)
			}
		})
	}
}

// TestLeaderChanges checks that the next leader repeats no notification, and resolves the alert of a case that was
// deleted while there was no leader.
func TestLeaderChanges(t *testing.T) {
	eachService(t, notAlertmanager, func(t *testing.T, v virtual) {
		p, first := v.fakeService, v.startLeader(t, "")
		now := time.Now()
		stays, goes, unnotified := heldCase("node-1", now), heldCase("node-2", now), heldCase("node-3", now)
		for _, dec := range []fencing.Decision{stays, goes} {
			first.Notify(message.OfDecision(dec)...)
		}
		await(t, "two cases are reported", func() bool { return p.countAbout("node-1") == 1 && p.countAbout("node-2") == 1 })
		advance(time.Second)
		record := first.Record()
		first.end()

		second := v.startLeader(t, "")
		second.Resume(record)
		for _, kase := range []fencing.Case{stays.Case, unnotified.Case} {
			second.Notify(message.OfResumed(kase, time.Now())...)
		}
		second.Settle(func(caseName string) bool { return caseName != goes.Case.Name }, func(string) bool { return true })
		await(t, "the third case is reported", func() bool { return p.countAbout("node-3") == 1 })
		if p.spec.alerts {
			await(t, "the deleted case's alert is resolved", func() bool { open, _ := p.open(); return len(open) == 2 })
		}
		advance(time.Minute)
		messages := 0
		for _, g := range p.all() {
			if !g.resolves {
				messages++
			}
		}
		if messages != 3 {
			t.Errorf("got %d messages for 3 cases, want 3: %v", messages, p.all())
		}
	})
}

// TestPagerAcceptsNoInfo checks that a pager without a severity filter does not pass for a chat.
func TestPagerAcceptsNoInfo(t *testing.T) {
	eachServiceInRealTime(t, func(s *serviceSpec) bool { return s.alerts }, func(t *testing.T, p *fakeService, channel string) {
		b := start(t, channel)
		b.Notify(message.OfMachine("node-1", "workers", unreachable, time.Now()))
		await(t, "the page arrives", func() bool { return len(p.all()) > 0 })
		for node, want := range map[string]bool{"node-1": true, "node-2": !strings.Contains(channel, "Alertmanager")} {
			info := message.OfMachine(node, "workers", unreachable, time.Now())
			info.Entry.Severity = fencing.Info
			if got := b.MustPage(info); got != want {
				t.Errorf("%s: got a page: %t, want %t", node, got, want)
			}
		}
	})
}

// TestFinalWarningReachesEveryService checks a warning whose case closes before anything has been sent.
func TestFinalWarningReachesEveryService(t *testing.T) {
	eachService(t, anyService, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		dec := heldCase("node-1", time.Now())
		e := fencing.Entry{At: time.Now(), Severity: fencing.Warning, Reason: fencing.ReasonUntaintOverdue, Message: "a pod remains"}
		dec.Case.Hold, dec.Case.Timeline, dec.Entries = fencing.Hold{}, []fencing.Entry{e}, []fencing.Entry{e}
		dec.Actions[0].Alert = e
		b.Notify(message.OfDecision(dec)...)
		b.Notify(message.OfDecision(closeCase(dec, time.Now()))...)
		advance(time.Minute)
		var got strings.Builder
		for _, m := range v.all() {
			got.WriteString(m.text)
		}
		if text := got.String(); !strings.Contains(text, "cleanup is not verified") || strings.Contains(text, "No action") {
			t.Errorf("got %q, want the warning, and nothing that dismisses it", text)
		}
	})
}
