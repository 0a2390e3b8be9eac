package notify_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// behindProxy is a fake Alertmanager behind a proxy that limits requests to 1 MiB, which is a common default.
type behindProxy struct {
	mu      sync.Mutex
	active  map[string]bool
	refused int
}

func (p *behindProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(body) > 1<<20 {
		p.refused++
		w.WriteHeader(http.StatusRequestEntityTooLarge)
		return
	}
	var alerts []struct {
		Labels map[string]string
		EndsAt time.Time
	}
	_ = json.Unmarshal(body, &alerts)
	for _, x := range alerts {
		p.active[x.Labels["node"]] = x.EndsAt.IsZero()
	}
}

func (p *behindProxy) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, active := range p.active {
		if active {
			n++
		}
	}
	return n
}

// TestManyAlerts checks that no request exceeds a proxy's size limit, however many alerts there are. A machine that
// fails, recovers and fails again has one alert, which the earlier recovery must not resolve.
func TestManyAlerts(t *testing.T) {
	a := &behindProxy{active: map[string]bool{}}
	server := httptest.NewServer(a)
	defer server.Close()
	b := start(t, fmt.Sprintf("- {name: am, kind: Alertmanager, url: '%s'}\n", server.URL))
	now := time.Now().Add(-5 * time.Minute)
	const nodes = 3000
	for i := range nodes {
		node := fmt.Sprintf("ip-10-0-%d-%d.eu-central-1.compute.internal", i/250, i%250)
		b.Notify(message.OfMachine(node, "workers", unreachable, now),
			message.OfMachine(node, "workers", fencing.Fenceability{}, now.Add(time.Minute)),
			message.OfMachine(node, "workers", unreachable, now.Add(3*time.Minute)))
	}
	await(t, "all alerts are active", func() bool { return a.count() == nodes })
	if a.refused > 0 {
		t.Errorf("%d requests were too large", a.refused)
	}
}

// TestEndlessResponseToShoutrrr checks that the response size is also limited for the services that use Shoutrrr's
// clients.
func TestEndlessResponseToShoutrrr(t *testing.T) {
	x := newFakeInternet(t)
	host := strings.TrimPrefix(x.plain.URL, "http://")
	for name, url := range map[string]string{
		"mattermost": "mattermost://" + host + "/ENDLESSmattermost?disabletls=yes",
		"ntfy":       "ntfy://" + host + "/ENDLESSntfy?scheme=http",
		"gotify":     "gotify://" + host + "/ENDLESSgotify/AzyoeNS.D4iJLVa?disabletls=yes",
		"rocketchat": "rocketchat://ENDLESSrocketchat/8eGdRzc9r4YYNyvge/2XYQcX9NBwJBKfQnphpebPcnXZcPEi32Nt4NKJfrnbhsbRfX",
	} {
		t.Run(name, func(t *testing.T) {
			p := x.addService("ENDLESS"+name, &serviceSpec{})
			p.behave(respondsEndlessly)
			c := parse(t, fmt.Sprintf("- {name: chat, kind: Shoutrrr, credentials: {file: %s}}\n", secretFile(t, url)))
			_ = notify.Test(t.Context(), notify.Settings{}, &c.Notifications[0]) // Some clients succeed on the status alone.
			await(t, "the client stops reading", func() bool { p.mu.Lock(); defer p.mu.Unlock(); return p.written > 0 })
			if p.written > 16<<20 {
				t.Errorf("read %d bytes, want at most 16 MiB", p.written)
			}
		})
	}
}

// TestOtherChannelsReportAFailure checks that the other channels report when a channel fails and when it recovers.
func TestOtherChannelsReportAFailure(t *testing.T) {
	x := newFakeInternet(t)
	bad, good := x.addService("BADCHANNEL", cloudEvents()), x.addService("GOODCHANNEL", cloudEvents())
	bad.behave(returns500)
	begin := time.Now()
	var mu sync.Mutex
	ahead := time.Duration(0)
	b := start(t, fmt.Sprintf("- {name: bad, kind: Webhook, url: '%s/BADCHANNEL'}\n- {name: good, kind: Webhook, url: '%s/GOODCHANNEL'}\n", x.plain.URL, x.plain.URL),
		func(s *notify.Settings) {
			s.Now = func() time.Time { mu.Lock(); defer mu.Unlock(); return time.Now().Add(ahead) }
		})
	b.Notify(message.OfDecision(heldCase("node-1", begin))...)
	await(t, "a delivery fails", func() bool { return b.count(t, "bad", "failed") > 0 })
	mu.Lock()
	ahead = time.Minute
	mu.Unlock()
	says := func(p *fakeService, text string) func() bool {
		return func() bool { return strings.Contains(fmt.Sprint(p.all()), text) }
	}
	await(t, "the other channel reports the failure", says(good, `Notifications to channel "bad" are failing.`))
	bad.behave(accepts)
	await(t, "the other channel reports the recovery", says(good, `Notifications to channel "bad" are working again.`))
	if says(bad, `channel "bad" are failing`)() {
		t.Error("the failing channel was notified about itself")
	}
}

// TestCheck checks that Check accepts the URL forms that vendors document, and rejects retired, incomplete and
// placeholder URLs.
func TestCheck(t *testing.T) {
	for url, want := range map[string]string{
		"teams://11111111-4444-4444-8444-cccccccccccc@22222222-4444-4444-8444-cccccccccccc/33333333012222222222333333333344/44444444-4444-4444-8444-cccccccccccc/V2ESyij_gAljSoUQHvZoZYzlpAoAXExyOl26dlf1xHEx05?host=example.webhook.office.com": "retired",
		"https://hooks.slack.com/services/T00000000/B00000000/XXXXXXXXXXXXXXXXXXXXXXXX":                                                          "",
		"https://prod-1.westeurope.logic.azure.com:443/workflows/1/triggers/manual/paths/invoke?sig=x":                                           "",
		"https://default1.2.environment.api.powerplatform.com:443/powerautomate/automations/direct/workflows/1/triggers/manual/paths/invoke?s=x": "",
		"jsm://api.atlassian.com/key":                                                           "",
		"opsgenie://api.opsgenie.com:0/key":                                                     "port 0",
		"https://example.com/":                                                                  "not a valid Shoutrrr URL",
		"pagerduty:///0123456789abcdef0123456789abcdef":                                         "",
		"smtp://127.0.0.1:25/?from=a@b.example&to=@@@@":                                         "mail address",
		"matrix://:token@matrix.example.com/?rooms=!a:b":                                        "",
		"pagerduty://events.pagerduty.com/R0ABCDEFGHIJKLMNOPQRSTUVWXYZ0123":                     "",
		"https://discord.com/api/webhooks/123/abc":                                              "",
		"https://chat.googleapis.com/v1/spaces/A/messages?key=a&token=b":                        "",
		"https://x.webhook.office.com/webhookb2/a@b/IncomingWebhook/c/d":                        "retired",
		"https://hooks.slack.com/services/…":                                                    "a placeholder from the documentation",
		"jsm://api.atlassian.com/API-KEY":                                                       "a placeholder from the documentation",
		"telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaww@telegram?chats=ID,ID":         "a placeholder from the documentation",
		"telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaww@telegram?chats=-1001,@oncall": "",
		"telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaww@telegram?chats=":              "an empty chat ID",
		"opsgenie://api.opsgenie.com/":                                                          "no key",
		"https://hooks.slack.com/services/":                                                     "URL is incomplete",
		"smtp://:587/?from=a@b.example&to=c@d.example":                                          "no host",
		"logger://": "nobody would be notified",
	} {
		c := parse(t, fmt.Sprintf("- {name: chat, kind: Shoutrrr, credentials: {file: %s}}\n", secretFile(t, url)))
		err := notify.Check(t.Context(), &c.Notifications[0], nil)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got error %v, want %q", url, err, want)
		}
	}
	for url, want := range map[string]string{"http://am:9093": "", "http://am:0": "port 0", "http://am:99999": "port 99999", "http://:80/x": "no host"} {
		c := parse(t, "- {name: am, kind: Alertmanager, url: '"+url+"'}\n")
		if err := notify.Check(t.Context(), &c.Notifications[0], nil); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got error %v, want %q", url, err, want)
		}
	}
}

// TestFixableRejectionIsRetried checks that a message that is rejected because of a wrong key or setting is kept until the cause
// is fixed.
func TestFixableRejectionIsRetried(t *testing.T) {
	x := newFakeInternet(t)
	for i, tt := range []struct {
		s      *serviceSpec
		answer func(http.ResponseWriter)
	}{
		{pagerDuty(), respond(http.StatusBadRequest, `{"status":"invalid event","errors":["Invalid routing key"]}`)},
		{opsgenie("Opsgenie", "opsgenie://ID.opsgenie.com/key"), respond(http.StatusUnprocessableEntity, `{"message":"Could not authenticate"}`)},
		{teams(), respond(http.StatusBadRequest, `{"error":{"code":"WorkflowTriggerIsNotEnabled"}}`)},
		{telegram(), respond(http.StatusBadRequest, `{"ok":false,"error_code":400,"description":"Bad Request: message thread not found"}`)},
	} {
		id := fmt.Sprintf("RETRY%04d", i)
		t.Run(tt.s.name, func(t *testing.T) {
			tt.s.refuse = tt.answer
			p := x.addService(id, tt.s)
			p.behave(rejectsPermanently)
			b := start(t, channelTo(t, x, tt.s, id))
			b.Notify(message.OfDecision(heldCase("node-1", time.Now()))...)
			await(t, "the message is rejected", func() bool { return b.count(t, "it", "failed") > 0 })
			p.behave(accepts)
			await(t, "the message arrives", func() bool { return p.countAbout("node-1") == 1 })
		})
	}
}

// TestResolutionsDoNotDisplaceWarnings checks that a new leader's many resolutions do not displace a warning from the queue.
func TestResolutionsDoNotDisplaceWarnings(t *testing.T) {
	x := newFakeInternet(t)
	s := pagerDuty()
	p := x.addService("MANYENDS", s)
	p.behave(returns500)
	b := start(t, channelTo(t, x, s, "MANYENDS"))
	now := time.Now()
	b.Notify(message.OfDecision(heldCase("node-0", now))...)
	for i := range 1500 {
		b.Notify(message.OfResumed(closeCase(heldCase(fmt.Sprintf("old-%d", i), now.Add(-time.Hour)), now.Add(-30*time.Minute)).Case, now)...)
	}
	p.behave(accepts)
	await(t, "the warning arrives first", func() bool { return len(p.all()) > 0 })
	if first := p.all()[0]; !strings.Contains(first.text, "node-0") || b.count(t, "it", "dropped") != 0 {
		t.Errorf("got %v first and %v dropped, want the warning about node-0 and none dropped", first, b.count(t, "it", "dropped"))
	}
}
