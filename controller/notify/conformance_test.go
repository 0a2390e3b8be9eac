package notify_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing/message"
	"github.com/nodefence/nodefence/providers/providertest"
)

// channelTo returns the configuration of one channel to the service. The channel is named "it".
func channelTo(t *testing.T, x *world, s *station, id string) string {
	t.Helper()
	settings, secret := s.channel(x, id)
	if secret != "" {
		settings += ", credentials: {file: " + file(t, secret) + "}"
	}
	return "- {name: it, cluster: prod, " + settings + "}\n"
}

// about counts the messages that report a problem with a node. Updates of one alert count once.
func (p *player) about(node string) int {
	seen, n := map[string]bool{}, 0
	for _, g := range p.all() {
		if strings.Contains(g.text, node+":") && !strings.Contains(g.text, "is back") && !g.ends && (!p.station.alerts || !seen[g.key]) {
			seen[g.key] = true
			n++
		}
	}
	return n
}

// TestConformance checks that each message arrives exactly once and no alert stays open, however the service fails at
// first. Only a message that is rejected permanently is dropped.
func TestConformance(t *testing.T) {
	x := newWorld(t)
	number := 0
	for _, s := range stations() {
		for _, how := range []string{takes, refuses, limits, breaks, endless, hangs, dressed} {
			if how == refuses && s.refuse == nil || how == dressed && s.dress == nil {
				continue
			}
			number++
			id := fmt.Sprintf("CASE%05d", number)
			run := func(t *testing.T) {
				if s.sharedAddress == "" {
					t.Parallel()
				} else {
					id = s.sharedAddress
				}
				conform(t, x, s, id, how)
			}
			t.Run(s.name+" "+how, run)
		}
	}
}

func conform(t *testing.T, x *world, s *station, id, how string) {
	p := x.play(id, s)
	p.behave(how)
	b := start(t, channelTo(t, x, s, id), func(s *notify.Settings) {
		// Elsewhere a short deadline could expire after the service took a message, which would then be sent again.
		if how == hangs {
			s.Patience = providertest.Patient(time.Second)
		}
	})
	now := time.Now()
	dec := held("node-1", now)
	b.Tell(message.OfDecision(dec)...)
	await(t, "the service receives a request", func() bool { return len(p.times()) > 0 })
	switch how {
	case refuses:
		await(t, "the rejection is reported", func() bool {
			return strings.Contains(b.said(), "rejected a message") && b.count(t, "it", "dropped") == 1
		})
		p.behave(takes)
		b.Tell(message.OfDecision(held("node-2", now))...)
		await(t, "the next message arrives", func() bool { return p.about("node-2") == 1 })
		if n := p.about("node-1"); n != 0 || len(p.times()) != 2 {
			t.Errorf("the rejected message arrived %d times in %d requests, want 0 in 2", n, len(p.times()))
		}
		return
	case takes:
	default:
		await(t, "the failure is counted", func() bool { return b.count(t, "it", "failed") > 0 })
		p.behave(takes)
	}
	await(t, "the message arrives", func() bool { return p.about("node-1") == 1 })
	if at := p.times(); how == limits && at[1].Sub(at[0]) < pause-100*time.Millisecond {
		t.Errorf("the service requested a delay of %s, but the retry came after %s", pause, at[1].Sub(at[0]))
	}
	b.Tell(message.OfDecision(over(dec, time.Now()))...)
	await(t, "the resolution arrives", func() bool {
		open, _ := p.open()
		all := p.all()
		return s.alerts && len(open) == 0 || !s.alerts && strings.Contains(all[len(all)-1].text, "is back")
	})
	if n := p.about("node-1"); n != 1 {
		t.Errorf("got %d notifications, want 1: %v", n, p.all())
	}
	if p.written > 16<<20 {
		t.Errorf("read %d bytes of an endless response, want at most 16 MiB", p.written)
	}
	if b.count(t, "it", "dropped") != 0 {
		t.Errorf("a message was dropped:\n%s", b.said())
	}
}
