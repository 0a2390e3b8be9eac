package notify_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
)

// TestRunbookLinks checks that every service receives the link, and that a resolution has none.
func TestRunbookLinks(t *testing.T) {
	const link = "runbook.md#nodefencecontradiction"
	eachService(t, anyService, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		dec := b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction))
		advance(time.Second)
		if n := strings.Count(v.requests(), link); n == 0 || n > 1 && notAlertmanager(v.spec) { // Alertmanager gets each alert repeatedly.
			t.Errorf("got %d runbook links, want one per message: %s", n, v.requests())
		}
		b.decided(closeCase(dec, time.Now()))
		advance(time.Second)
		if notAlertmanager(v.spec) && strings.Count(v.requests(), "runbook.md") != 1 {
			t.Errorf("the resolution has a link: %s", v.requests())
		}
	})
	inVirtualTime(t, telegram(), func(t *testing.T, v virtual) {
		v.startLeader(t, "template: '{{.Title}}',").decided(heldCase("node-1", time.Now()))
		advance(time.Second)
		if got := v.requests(); got == "" || strings.Contains(got, "runbook") {
			t.Errorf("a custom template's text was changed: %s", got)
		}
	})
}

// TestSizeLimits sends the longest texts that a template can produce.
func TestSizeLimits(t *testing.T) {
	for _, text := range longTexts {
		eachService(t, anyService, func(t *testing.T, v virtual) {
			b := v.startLeader(t, withText(text))
			b.decided(heldCase("node-1", time.Now()))
			advance(time.Second)
			if v.countAbout("node-1") != 1 || b.count(t, "it", "failed") != 0 {
				t.Errorf("text %.3q: want one delivery and no failure, got: %s", text, b.diagnostics())
			}
		})
	}
}

// TestServiceURLs checks where each form of URL leads and what it adds to the request.
func TestServiceURLs(t *testing.T) {
	const flow = "https://a.b.environment.api.powerplatform.com/powerautomate/automations/direct/workflows/1/triggers/manual/paths/invoke?sig=s"
	const pager = "pagerduty://events.eu.pagerduty.com/0123456789abcdef0123456789abcdef"
	for address, tt := range map[string]struct {
		s        *serviceSpec
		url, has string
	}{
		"https://hooks.slack.com/triggers/T1/2/s":         {slackWorkflow(), "https://hooks.slack.com/triggers/T1/2/s", ""},
		"https://hooks.slack.com/workflows/T1/A2/3/s":     {slackWorkflow(), "https://hooks.slack.com/workflows/T1/A2/3/s", ""},
		"https://hooks.slack-gov.com/triggers/T1/2/s":     {slackWorkflow(), "https://hooks.slack-gov.com/triggers/T1/2/s", ""},
		"teams://?host=" + url.QueryEscape(flow):          {teams(), flow, ""},
		"opsgenie://api.atlassian.com/key":                {opsgenie("", ""), "https://api.atlassian.com/jsm/ops/integration/v2/alerts", ""},
		pager + `?details={"team":"a"}`:                   {pagerDuty(), "https://events.eu.pagerduty.com:443/v2/enqueue", `"custom_details":{"team":"a"}`},
		pager + "?contexts=link:https://example.com/wiki": {pagerDuty(), "https://events.eu.pagerduty.com:443/v2/enqueue", `{"href":"https://example.com/wiki"}`},
	} {
		handle := tt.s.handle
		tt.s.channel = shoutrrrURL(address)
		tt.s.handle = func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			if r.URL.String() != tt.url || !bytes.Contains(body, []byte(tt.has)) {
				t.Errorf("%s: got a request to %s with %s, want %s with %s", address, r.URL, body, tt.url, tt.has)
			}
			return handle(w, r, body)
		}
		inVirtualTime(t, tt.s, func(t *testing.T, v virtual) {
			v.startLeader(t, "").decided(heldCase("node-1", time.Now()))
			advance(time.Hour)
			if len(v.all()) != 1 || len(v.requestTimes()) != 1 {
				t.Errorf("%s: got %d messages in %d requests, want 1 in 1", address, len(v.all()), len(v.requestTimes()))
			}
		})
	}
}

// TestRefusalsNameTheCause covers workflows that an operator has to fix. The message is kept.
func TestRefusalsNameTheCause(t *testing.T) {
	retired := teams()
	retired.channel = shoutrrrURL("https://prod-1.westeurope.logic.azure.com:443/workflows/1/triggers/manual/paths/invoke?sig=s")
	for want, s := range map[string]*serviceSpec{"copy the workflow's current URL": retired, `its only variable is "text"`: slackWorkflow()} {
		s.refuse = respond(http.StatusBadRequest, `{"ok":false}`)
		inVirtualTime(t, s, func(t *testing.T, v virtual) {
			v.behave(rejectsPermanently)
			b := v.startLeader(t, "")
			b.decided(heldCase("node-1", time.Now()))
			advance(time.Second)
			v.behave(accepts)
			advance(time.Minute)
			if !strings.Contains(b.diagnostics(), want) || v.countAbout("node-1") != 1 {
				t.Errorf("want %q and one message: %s", want, b.diagnostics())
			}
		})
	}
}

// TestMatrixKeepsItsLogin checks that Check does not log in, that messages share one login, and that
// a revoked token is replaced. Synapse allows five logins and then one in 333 seconds (rc_login).
func TestMatrixKeepsItsLogin(t *testing.T) {
	s := matrix()
	s.channel = shoutrrrURL("matrix://bot:password@ID.example.com/?rooms=oncall:example.com")
	handle, logins, valid := s.handle, 0, false
	loginLimit := rate.NewLimiter(rate.Every(333*time.Second), 5)
	s.handle = func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
		switch {
		case strings.HasSuffix(r.URL.Path, "/login") && !loginLimit.Allow():
			s.limit(w)
		case strings.HasSuffix(r.URL.Path, "/login"):
			logins, valid = logins+1, true
			respond(http.StatusOK, `{"access_token":"token"}`)(w)
		case !valid:
			respond(http.StatusUnauthorized, `{"errcode":"M_UNKNOWN_TOKEN"}`)(w)
		default:
			return handle(w, r, body)
		}
		return nil
	}
	inVirtualTime(t, s, func(t *testing.T, v virtual) {
		if err := notify.Check(t.Context(), &parse(t, v.channel).Notifications[0], nil); err != nil || len(v.requestTimes()) > 0 {
			t.Errorf("Check returned %v after %d requests, want no error and no request", err, len(v.requestTimes()))
		}
		b := v.startLeader(t, "")
		for i := range 12 {
			valid = valid && i != 6
			b.decided(heldCase(fmt.Sprint("node-", i), time.Now()))
			advance(time.Minute)
		}
		if logins != 2 || len(v.all()) != 12 || b.count(t, "it", "failed") != 0 {
			t.Errorf("got %d logins for %d messages, want 2 for 12 and no failure: %s", logins, len(v.all()), b.diagnostics())
		}
	})
}

// TestPushPriority checks that a page gets a priority that alerts, unless the URL sets one.
func TestPushPriority(t *testing.T) {
	quiet := ntfy()
	quiet.channel = selfHosted("ntfy://HOST/ID?scheme=http&priority=2")
	for _, tt := range []struct {
		s                 *serviceSpec
		warning, critical string
	}{
		{ntfy(), "Priority:[High]", "Priority:[Max]"},
		{quiet, "Priority:[Low]", "Priority:[Low]"},
		{gotify(), `"priority": 7`, `"priority": 8`},
		{pushover(), "priority=1", "priority=1"},
	} {
		handle := tt.s.handle
		tt.s.handle = func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			taken := handle(w, r, body)
			for i := range taken {
				taken[i].text = fmt.Sprint(r.Header, string(body))
			}
			return taken
		}
		inVirtualTime(t, tt.s, func(t *testing.T, v virtual) {
			b := v.startLeader(t, "")
			dec := b.decided(heldCase("node-1", time.Now()))
			advance(time.Second)
			b.decided(escalate(dec, fencing.ReasonContradiction))
			advance(time.Second)
			if all := v.all(); len(all) != 2 || !strings.Contains(all[0].text, tt.warning) || !strings.Contains(all[1].text, tt.critical) {
				t.Errorf("%s: got %v, want two messages with %q and %q", tt.s.name, all, tt.warning, tt.critical)
			}
		})
	}
}

// TestDiscordRetriesEndWithTheAttempt checks that no retry duplicates a message.
func TestDiscordRetriesEndWithTheAttempt(t *testing.T) {
	inVirtualTime(t, discord(), func(t *testing.T, v virtual) {
		v.behave(returns500)
		v.startLeader(t, "").decided(heldCase("node-1", time.Now()))
		advance(20 * time.Second)
		v.behave(accepts)
		advance(10 * time.Minute)
		if n := len(v.all()); n != 1 {
			t.Errorf("got %d messages, want 1", n)
		}
	})
}

// TestDiscordOptions checks that the options of a Shoutrrr URL keep their meaning.
func TestDiscordOptions(t *testing.T) {
	const raw = `template: '{"content":"{{.Node}}"}',`
	for _, tt := range []struct{ options, settings, query, has string }{
		{"", "", "", `{"embeds":[{"description":"[prod] node-1: `},
		{"", "template: '@here {{.Node}}',", "", `{"content":"@here node-1"}`},
		{"?splitLines=no", "", "", `{"content":"[prod] node-1: `},
		{"?title=prod&color=0x000010", "template: 'on {{.Node}}',", "", `{"title":"prod","description":"on node-1","color":16}`},
		{"?username=bot&avatar=https://example.com/a", "", "", `"username":"bot","avatar_url":"https://example.com/a"`},
		{"?thread_id=7", "", "thread_id=7&", ""},
		{"/raw", raw, "", `{"content":"node-1"}`},
		{"?json=yes", raw, "", `{"content":"node-1"}`},
		{"?json=yes", "", "", `"description":"[prod] node-1: `},
	} {
		s := discord()
		handle := s.handle
		s.channel = shoutrrrURL("discord://token@123" + tt.options)
		s.handle = func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			if r.URL.String() != "https://discord.com/api/webhooks/123/token?"+tt.query+"wait=true" {
				t.Errorf("%q: got a request to %s, want the webhook with the query %swait=true", tt.options, r.URL, tt.query)
			}
			return handle(w, r, body)
		}
		inVirtualTime(t, s, func(t *testing.T, v virtual) {
			v.startLeader(t, tt.settings).decided(heldCase("node-1", time.Now()))
			advance(time.Second)
			if got := v.requests(); len(v.all()) != 1 || !strings.Contains(got, tt.has) {
				t.Errorf("%q: got %s, want one message with %s", tt.options, got, tt.has)
			}
		})
	}
}

// TestMailGreeting checks the name in EHLO. Google's relay rejects "localhost".
func TestMailGreeting(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for option, want := range map[string]string{"": "example.com", "&clientHost=mx.example.org": "mx.example.org", "&clienthost=auto": host} {
		m := &mailbox{}
		if err := notify.Test(t.Context(), notify.Settings{}, &parse(t, serveMail(t, m, "a@example.com"+option)).Notifications[0]); err != nil {
			t.Fatal(err)
		}
		if got := m.all()[0].helo; got != want {
			t.Errorf("%q: EHLO %s, want %s", option, got, want)
		}
	}
}

func TestChatsGivenTwiceAreBothReached(t *testing.T) {
	s := telegram()
	s.channel = shoutrrrURL("telegram://110201543:AAHdqTcvCH1vGWJxfSeofSAs0K5ID@telegram?chats=-1001&chats=-1002")
	inVirtualTime(t, s, func(t *testing.T, v virtual) {
		v.startLeader(t, "").decided(heldCase("node-1", time.Now()))
		advance(time.Second)
		if got := v.requests(); !strings.Contains(got, "-1001") || !strings.Contains(got, "-1002") {
			t.Errorf("got %s, want a message to each chat", got)
		}
	})
}
