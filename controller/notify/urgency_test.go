package notify_test

import (
	"crypto/tls"
	"regexp"
	"testing"
	"time"

	"github.com/nodefence/nodefence/controller/notify"
	"github.com/nodefence/nodefence/fencing"
)

// sentField returns the first value of a JSON field in the requests that a service accepts during send.
func sentField(t *testing.T, s *serviceSpec, field string, send func(*testing.T, virtual)) (value string) {
	t.Helper()
	inVirtualTime(t, s, func(t *testing.T, v virtual) {
		send(t, v)
		advance(time.Minute)
		found := regexp.MustCompile(`"` + field + `": ?"?(\w+)`).FindStringSubmatch(v.requests())
		if found == nil {
			t.Fatalf("no request has the field %s: %s", field, v.requests())
		}
		value = found[1]
	})
	return value
}

func pageAboutHungNode(t *testing.T, v virtual) {
	t.Helper()
	v.startLeader(t, "severity: Warning,").decided(heldCase("node-1", time.Now()))
}

// With dynamic notifications, PagerDuty gives the severity warning a low urgency, and never escalates it.
func TestHungNodeIsUrgentInPagerDuty(t *testing.T) {
	if got := sentField(t, pagerDuty(), "severity", pageAboutHungNode); got != "error" && got != "critical" {
		t.Errorf("a node that needs an operator has the severity %s, want one of high urgency", got)
	}
}

// A test that rings the phone must show that an ordinary page would ring it too.
func TestTestAlertIsAsUrgentAsAPage(t *testing.T) {
	page := sentField(t, pagerDuty(), "severity", pageAboutHungNode)
	test := sentField(t, pagerDuty(), "severity", func(t *testing.T, v virtual) {
		s := notify.Settings{Connect: func(*tls.Config) notify.Connection { return inMemory{v.x} }}
		if err := notify.Test(t.Context(), s, &parse(t, v.channel).Notifications[0]); err != nil {
			t.Fatal(err)
		}
	})
	if test != page {
		t.Errorf("the test alert has the severity %s, but the page about a hung node has %s", test, page)
	}
}

// A risk to data must still stand out from an ordinary page.
func TestCriticalAlertStandsOut(t *testing.T) {
	page := sentField(t, pagerDuty(), "severity", pageAboutHungNode)
	critical := sentField(t, pagerDuty(), "severity", func(t *testing.T, v virtual) {
		v.startLeader(t, "").decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction))
	})
	if critical != "critical" || page == critical {
		t.Errorf("got %s for a contradiction and %s for a hung node, want critical only for the first", critical, page)
	}
}
