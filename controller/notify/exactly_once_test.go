package notify_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// TestExactlyOnceWithFlakyService checks that each case and its resolution are notified once, and that no alert stays open, although the
// service fails at random and the leader changes.
func TestExactlyOnceWithFlakyService(t *testing.T) {
	eachService(t, anyService, func(t *testing.T, v virtual) {
		p := v.fakeService
		const cases = 20
		const seed = 1
		rng := rand.New(rand.NewPCG(seed, 0))
		// withRandomFaults calls its argument for each case, and changes the service's behaviour at random before each call.
		withRandomFaults := func(say func(i int)) {
			behaviours := []string{accepts, accepts, returns500, hangs}
			for i := range cases {
				p.behave(behaviours[rng.IntN(len(behaviours))])
				say(i)
				advance(time.Duration(rng.Int64N(int64(notify.AttemptTimeout / 3))))
			}
			p.behave(accepts)
		}
		v.channel = strings.Replace(v.channel, "cluster: prod, kind: Shoutrrr,", "cluster: prod, kind: Shoutrrr, groupAbove: 1000,", 1)
		first, all := v.startLeader(t, ""), make([]fencing.Decision, cases)
		withRandomFaults(func(i int) {
			all[i] = heldCase(fmt.Sprint("node-", i), time.Now())
			first.Notify(message.OfDecision(all[i])...)
		})
		notified := func(node string) bool { return p.countAbout(node) > 0 }
		for i := range cases {
			await(t, fmt.Sprintf("node-%d is reported (seed %d)", i, seed), func() bool { return notified(fmt.Sprint("node-", i)) })
		}
		await(t, "the channel has recovered", func() bool { return len(notify.ChannelOutages(first.Record())) == 0 })
		advance(time.Minute)
		record := first.Record()
		first.end()

		second := v.startLeader(t, "")
		second.Resume(record)
		for _, dec := range all[1:] { // The first case was deleted.
			second.Notify(message.OfResumed(dec.Case, time.Now())...)
		}
		second.Settle(func(caseName string) bool { return caseName != all[0].Case.Name }, func(string) bool { return true })
		withRandomFaults(func(i int) {
			if i > 0 {
				second.Notify(message.OfDecision(closeCase(all[i], time.Now()))...)
			}
		})
		ended := func(node string) (n int) {
			for _, g := range p.all() {
				if strings.Contains(g.text, node+": The node is back") {
					n++
				}
			}
			return n
		}
		for i := 1; i < cases && !p.spec.alerts; i++ {
			await(t, fmt.Sprintf("the recovery of node-%d is reported (seed %d)", i, seed), func() bool { return ended(fmt.Sprint("node-", i)) > 0 })
		}
		if p.spec.alerts && p.spec.name != "Alertmanager" { // Alertmanager lets a deleted case's alert expire.
			p.awaitResolved(t, cases)
		}
		advance(time.Minute)
		for i := range cases {
			if node := fmt.Sprint("node-", i); p.countAbout(node) != 1 || ended(node) > 1 {
				t.Errorf("seed %d: %s was reported %d times and its recovery %d times, want 1 and at most 1", seed, node, p.countAbout(node), ended(node))
			}
		}
	})
}

// TestMailAndTheNextLeader checks that a change of leader causes neither a duplicate email nor an email about a
// deleted case.
func TestMailAndTheNextLeader(t *testing.T) {
	m := &mailbox{}
	channel := serveMail(t, m, "oncall@example.com")
	first := start(t, channel)
	stays, goes := heldCase("node-1", time.Now()), heldCase("node-2", time.Now())
	first.Notify(append(message.OfDecision(stays), message.OfDecision(goes)...)...)
	await(t, "both emails are sent", func() bool { return first.count(t, "mail", "sent") == 2 })
	record := first.Record()
	first.end()
	second := start(t, channel)
	second.Resume(record)
	second.Notify(message.OfResumed(stays.Case, time.Now())...)
	second.Settle(func(caseName string) bool { return caseName != goes.Case.Name }, func(string) bool { return true })
	second.Notify(message.OfDecision(closeCase(stays, time.Now()))...)
	await(t, "the resolution arrives", func() bool { return len(m.all()) > 2 })
	if all := m.all(); len(all) != 3 || !strings.Contains(all[2].text, "node-1: The node is back") {
		t.Errorf("got %d emails, want 3, ending with the recovery of node-1: %v", len(all), all)
	}
}
