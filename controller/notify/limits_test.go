package notify_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// rollingWindow admits size requests in any period.
type rollingWindow struct {
	size     int
	period   time.Duration
	admitted []time.Time
}

func (w *rollingWindow) Allow() bool {
	w.admitted = slices.DeleteFunc(w.admitted, func(at time.Time) bool { return time.Since(at) >= w.period })
	if len(w.admitted) == w.size {
		return false
	}
	w.admitted = append(w.admitted, time.Now())
	return true
}

// TestCriticalAfterTheLimitIsReached checks that a critical notice arrives soon, although the warnings of a large outage
// have used up the service's rate limit.
func TestCriticalAfterTheLimitIsReached(t *testing.T) {
	eachService(t, func(s *serviceSpec) bool { return s.perMinute > 0 || s.burst > 0 }, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		for i := range 150 {
			b.decided(heldCase(fmt.Sprint("other-", i), time.Now()))
			advance(10 * time.Millisecond)
		}
		advance(time.Second)
		if len(v.requestTimes()) == len(v.all()) {
			t.Fatal("the service rejected no request")
		}
		b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachAhead))
		advance(2 * time.Minute)
		v.wantPages(t, fencing.ReasonDetachAhead, 1)
	})
}

// longTexts are the longest texts that a template can produce.
var longTexts = []string{strings.Repeat("节", 5000), strings.Repeat("x\n", 7000), strings.Repeat("<", 15000)}

func withText(text string) string { return "template: " + strconv.Quote("{{.Title}}\n"+text) + "," }

// TestFiftyNodesFail checks that no service's rate or size limit loses a notice. Long node names fill a digest sooner.
func TestFiftyNodesFail(t *testing.T) {
	for name, tt := range map[string]struct {
		settings, domain string
		critical         bool
	}{
		"warnings one by one":         {settings: "groupAbove: 50,"},
		"critical one by one":         {settings: "groupAbove: 50,", critical: true},
		"critical":                    {critical: true},
		"critical with cloud names":   {critical: true, domain: "-10-0-100-200.ap-southeast-2.compute.internal"},
		"critical with longest names": {critical: true, domain: strings.Repeat(".subdomain", 24)},
	} {
		t.Run(name, func(t *testing.T) {
			eachService(t, notAlertmanager, func(t *testing.T, v virtual) {
				v.behave(returns500) // All notices are queued before the first is accepted.
				b := v.startLeader(t, tt.settings)
				for i := range 50 {
					dec := heldCase(fmt.Sprintf("node-%02d%s", i, tt.domain), time.Now())
					if tt.critical {
						dec = escalate(dec, criticalReasons[i%len(criticalReasons)])
					}
					b.decided(dec)
				}
				advance(0)
				v.behave(accepts)
				advance(15 * time.Minute)
				got := v.requests()
				for i := range 50 {
					if !strings.Contains(got, fmt.Sprintf("node-%02d", i)) {
						t.Fatalf("node-%02d is not named", i)
					}
				}
				if b.count(t, "it", "dropped") > 0 {
					t.Errorf("messages were dropped:\n%s", b.diagnostics())
				}
			})
		})
	}
}

// TestDigestOfWarningsArrivesWhole checks the first and last lines of a digest that only counts most of its notices.
func TestDigestOfWarningsArrivesWhole(t *testing.T) {
	eachService(t, func(s *serviceSpec) bool { return !s.alerts && s.name != "webhook" }, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "groupWait: 5s,")
		for i := range 50 {
			b.decided(heldCase(fmt.Sprint("node-", i), time.Now()))
		}
		advance(time.Minute)
		if got := v.requests(); len(v.all()) != 1 || !strings.Contains(got, "50 notifications about 50 nodes") || !strings.Contains(got, "and 40 more") {
			t.Errorf("got %d messages, want one complete digest: %s", len(v.all()), got)
		}
	})
}

// TestRateLimitIsReported checks that a channel's failure names the status, so that an operator can raise the limit.
func TestRateLimitIsReported(t *testing.T) {
	eachService(t, anyService, func(t *testing.T, v virtual) {
		v.behave(rateLimitsWithoutDelay)
		b := v.startLeader(t, "")
		b.decided(heldCase("node-1", time.Now()))
		advance(time.Minute)
		if !strings.Contains(b.diagnostics(), "status 429") {
			t.Errorf("want status 429 reported, got:\n%s", b.diagnostics())
		}
	})
}

// TestCriticalOutlastsADailyQuota checks that a critical notice arrives when ntfy.sh accepts messages again.
func TestCriticalOutlastsADailyQuota(t *testing.T) {
	inVirtualTime(t, ntfy(), func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		for i := range v.spec.quota {
			b.decided(heldCase(fmt.Sprint("other-", i), time.Now()))
			advance(time.Minute)
		}
		b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachAhead))
		advance(time.Hour)
		v.wantPages(t, fencing.ReasonDetachAhead, 0)
		advance(20 * time.Hour)
		v.wantPages(t, fencing.ReasonDetachAhead, 1)
	})
}

// TestMailLineLimit sends long lines to a mailbox, which enforces the line length of RFC 5321.
func TestMailLineLimit(t *testing.T) {
	for _, text := range longTexts {
		m := &mailbox{}
		b := start(t, strings.Replace(serveMail(t, m, "a@example.com"), "name: mail,", "name: mail, "+withText(text), 1))
		b.decided(heldCase("node-1", time.Now()))
		await(t, "the message arrives", func() bool { return len(m.all()) == 1 })
		if got := m.all()[0].text; !strings.Contains(got, text[:1]) || len(got) < 2000 {
			t.Errorf("the template was not applied: %s", got)
		}
		b.end()
	}
}
