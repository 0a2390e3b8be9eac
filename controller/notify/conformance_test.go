package notify_test

import (
	"cmp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nodefence/nodefence/fencing/message"
)

// channelTo returns the configuration of one channel to the service. The channel is named "it".
func channelTo(t *testing.T, x *fakeInternet, s *serviceSpec, id string) string {
	t.Helper()
	settings, secret := s.channel(x, id)
	if secret != "" {
		settings += ", credentials: {file: " + secretFile(t, secret) + "}"
	}
	return "- {name: it, cluster: prod, " + settings + "}\n"
}

// countAbout counts the messages that report a problem with a node. Updates of one alert count once.
func (s *fakeService) countAbout(node string) int {
	seen, n := map[string]bool{}, 0
	for _, g := range s.all() {
		if strings.Contains(g.text, node+":") && !strings.Contains(g.text, "is back") && !g.resolves && (!s.spec.alerts || !seen[g.key]) {
			seen[g.key] = true
			n++
		}
	}
	return n
}

// TestConformance checks that each message arrives exactly once and no alert stays open, however the service fails at
// first. Only a message that is rejected permanently is dropped.
func TestConformance(t *testing.T) {
	for i, s := range allServices() {
		for _, behaviour := range []string{accepts, rejectsPermanently, rateLimits, returns500, respondsEndlessly, hangs, errorWith200} {
			if behaviour == rejectsPermanently && s.refuse == nil || behaviour == errorWith200 && s.errorAs200 == nil {
				continue
			}
			t.Run(s.name+" "+behaviour, func(t *testing.T) {
				s := allServices()[i] // Matrix remembers transaction IDs, which repeat in each bubble.
				synctest.Test(t, func(t *testing.T) {
					checkConformance(t, newVirtualInternet(t), s, cmp.Or(s.sharedAddress, "CASE00001"), behaviour)
				})
			})
		}
	}
}

func checkConformance(t *testing.T, x *fakeInternet, s *serviceSpec, id, behaviour string) {
	p := x.addService(id, s)
	p.behave(behaviour)
	b := start(t, channelTo(t, x, s, id), useDefaultTransport)
	now := time.Now()
	dec := heldCase("node-1", now)
	b.Notify(message.OfDecision(dec)...)
	await(t, "the service receives a request", func() bool { return len(p.requestTimes()) > 0 })
	switch behaviour {
	case rejectsPermanently:
		await(t, "the rejection is reported", func() bool {
			return strings.Contains(b.diagnostics(), "rejected a message") && b.count(t, "it", "dropped") == 1
		})
		p.behave(accepts)
		b.Notify(message.OfDecision(heldCase("node-2", now))...)
		await(t, "the next message arrives", func() bool { return p.countAbout("node-2") == 1 })
		if n := p.countAbout("node-1"); n != 0 || len(p.requestTimes()) != 2 {
			t.Errorf("the rejected message arrived %d times in %d requests, want 0 in 2", n, len(p.requestTimes()))
		}
		return
	case accepts:
	default:
		await(t, "the failure is counted", func() bool { return b.count(t, "it", "failed") > 0 })
		p.behave(accepts)
	}
	await(t, "the message arrives", func() bool { return p.countAbout("node-1") == 1 })
	if at := p.requestTimes(); behaviour == rateLimits && at[1].Sub(at[0]) < retryAfter-100*time.Millisecond {
		t.Errorf("the service requested a delay of %s, but the retry came after %s", retryAfter, at[1].Sub(at[0]))
	}
	b.Notify(message.OfDecision(closeCase(dec, time.Now()))...)
	await(t, "the resolution arrives", func() bool {
		open, _ := p.open()
		all := p.all()
		return s.alerts && len(open) == 0 || !s.alerts && strings.Contains(all[len(all)-1].text, "is back")
	})
	if n := p.countAbout("node-1"); n != 1 {
		t.Errorf("got %d notifications, want 1: %v", n, p.all())
	}
	if p.written > 16<<20 {
		t.Errorf("read %d bytes of an endless response, want at most 16 MiB", p.written)
	}
	if b.count(t, "it", "dropped") != 0 {
		t.Errorf("a message was dropped:\n%s", b.diagnostics())
	}
}
