package notify_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

var criticalReasons = []fencing.Reason{fencing.ReasonDetachAhead, fencing.ReasonDetachedUnproved, fencing.ReasonWordDoubted, fencing.ReasonContradiction, fencing.ReasonSplitBrain}

// escalate returns the case's next decision, which raises a critical alert as package fencing does.
func escalate(dec fencing.Decision, reason fencing.Reason) fencing.Decision {
	kase := dec.Case.Clone()
	alert := fencing.Entry{At: time.Now(), Severity: fencing.Critical, Reason: reason, Message: "data is at risk"}
	entry := alert
	if hold := (fencing.Hold{Reason: reason, Message: alert.Message, Since: alert.At, AlertedAt: alert.At}); hold.Alert(alert.At).Severity == fencing.Critical {
		kase.Hold, entry.StartsHold = hold, true
	}
	if reason == fencing.ReasonDetachAhead {
		kase.Detach.AlertedAt = alert.At
	}
	kase.Timeline = append(kase.Timeline, entry)
	return fencing.Decision{Case: kase, Entries: []fencing.Entry{entry}, Actions: []fencing.Action{{Kind: fencing.ActionAlert, Alert: alert}}}
}

func (n *testNotifier) decided(dec fencing.Decision) fencing.Decision {
	n.Notify(message.OfDecision(dec)...)
	return dec
}

// takeOver starts a leader that finds the record and the cases.
func (v virtual) takeOver(t *testing.T, record []byte, cases ...fencing.Case) *testNotifier {
	t.Helper()
	b := v.startLeader(t, "")
	b.Resume(record)
	for _, kase := range cases {
		b.Notify(message.OfResumed(kase, time.Now())...)
	}
	b.Settle(func(name string) bool {
		return slices.ContainsFunc(cases, func(c fencing.Case) bool { return c.Name == name })
	}, func(string) bool { return true })
	return b
}

// pages counts the notifications that lead with the node and the reason.
func (s *fakeService) pages(node string, reason fencing.Reason) (n int) {
	text, _ := reason.Text()
	for _, got := range s.notifications() {
		if strings.Contains(got, node+": "+text.Sentence[:min(50, len(text.Sentence))]) {
			n++
		}
	}
	return n
}

func (s *fakeService) wantPages(t *testing.T, reason fencing.Reason, want int) {
	t.Helper()
	if n := s.pages("node-1", reason); n != want {
		t.Errorf("%s notified %d times, want %d: %.2000q", reason, n, want, strings.Join(s.notifications(), "\n"))
	}
}

func (s *fakeService) wantAllResolved(t *testing.T) {
	t.Helper()
	if open, _ := s.open(); s.spec.alerts && len(open) > 0 {
		t.Errorf("still open: %v", open)
	}
}

// TestEachCriticalReasonNotifies checks that neither an earlier warning nor another critical reason
// absorbs a critical notice, and that the end of the case resolves all of its alerts.
func TestEachCriticalReasonNotifies(t *testing.T) {
	for _, settings := range []string{"", "severity: Critical,", "repeatEvery: 168h,"} {
		eachService(t, anyService, func(t *testing.T, v virtual) {
			b := v.startLeader(t, settings)
			dec := b.decided(heldCase("node-1", time.Now()))
			for _, reason := range criticalReasons {
				advance(time.Minute)
				dec = b.decided(escalate(dec, reason))
				advance(time.Second)
				v.wantPages(t, reason, 1)
			}
			b.decided(closeCase(dec, time.Now()))
			advance(time.Minute)
			v.wantAllResolved(t)
		})
	}
}

// TestRemindersOpenNoAlert checks that the reminders of a critical hold stay in its alert.
func TestRemindersOpenNoAlert(t *testing.T) {
	eachService(t, isPager, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		dec := b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction))
		advance(2 * time.Hour)
		b.decided(remind(dec))
		advance(time.Minute)
		if _, opened := v.open(); opened != 1 || len(v.all()) != 2 {
			t.Errorf("got %d alerts for %d events, want 1 for 2", opened, len(v.all()))
		}
	})
}

// TestAlertsEndWithoutTheTimeline covers a timeline that has dropped the entries that opened the
// alerts, and the other ways in which a case's alerts end.
func TestAlertsEndWithoutTheTimeline(t *testing.T) {
	for name, end := range map[string]func(*testing.T, virtual, *testNotifier, fencing.Decision){
		"closed": func(_ *testing.T, _ virtual, b *testNotifier, dec fencing.Decision) {
			b.decided(closeCase(dec, time.Now()))
		},
		"deleted": func(_ *testing.T, _ virtual, b *testNotifier, dec fencing.Decision) {
			b.Notify(message.OfDeleted(dec.Case, time.Now()))
		},
		"deleted between leaders": func(t *testing.T, v virtual, b *testNotifier, dec fencing.Decision) {
			b.end()
			second := v.takeOver(t, b.Record(), dec.Case)
			second.end()
			v.takeOver(t, second.Record())
		},
		"channel removed": func(t *testing.T, _ virtual, b *testNotifier, _ fencing.Decision) {
			b.store.Set(parse(t, "  []\n"))
			b.Reload()
		},
		"cluster renamed": func(t *testing.T, v virtual, b *testNotifier, _ fencing.Decision) {
			b.store.Set(parse(t, strings.Replace(v.channel, "prod", "west", 1)))
			b.Reload()
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachService(t, isPager, func(t *testing.T, v virtual) {
				b := v.startLeader(t, "")
				dec := b.decided(heldCase("node-1", time.Now()))
				dec = b.decided(escalate(b.decided(escalate(dec, fencing.ReasonDetachAhead)), fencing.ReasonContradiction))
				advance(time.Minute)
				dec.Case.Timeline = nil
				end(t, v, b, dec)
				advance(time.Minute)
				v.awaitResolved(t, 3)
			})
		})
	}
}

// TestCriticalOvertakes checks that a critical notice survives a full queue, does not wait for
// groupWait or behind a backlog, and is not folded into a digest of warnings.
func TestCriticalOvertakes(t *testing.T) {
	eachService(t, notAlertmanager, func(t *testing.T, v virtual) {
		v.behave(returns500) // A webhook has no groupWait.
		b := v.startLeader(t, "groupWait: 5m,")
		for i := range 1200 {
			b.decided(heldCase(fmt.Sprint("other-", i), time.Now()))
		}
		advance(time.Minute)
		v.behave(accepts)
		b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachAhead))
		advance(2 * time.Second)
		v.wantPages(t, fencing.ReasonDetachAhead, 1)
		if got := v.notifications(); len(got) == 0 || !strings.Contains(got[0], "node-1:") || strings.Contains(got[0], "notifications") {
			t.Errorf("the first message is not the critical notice by itself: %.300s", fmt.Sprint(got))
		}
	})
	inVirtualTime(t, pagerDuty(), func(t *testing.T, v virtual) {
		v.behave(returns500)
		b := v.startLeader(t, "")
		b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachAhead))
		for i := range 1200 {
			b.decided(heldCase(fmt.Sprint("other-", i), time.Now()))
		}
		advance(time.Second)
		v.behave(accepts)
		advance(10 * time.Second)
		v.wantPages(t, fencing.ReasonDetachAhead, 1)
	})
}

// TestManyCriticalNotices checks that each of many is named, within the vendor's rate limit.
func TestManyCriticalNotices(t *testing.T) {
	eachService(t, anyService, func(t *testing.T, v virtual) {
		b := v.startLeader(t, "")
		const nodes = 250
		for i := range nodes {
			b.decided(escalate(heldCase(fmt.Sprint("node-", i), time.Now()), fencing.ReasonDetachAhead))
		}
		advance(10 * time.Minute)
		got := v.requests()
		for i := range nodes {
			if !strings.Contains(got, fmt.Sprintf("node-%d: ", i)) {
				t.Fatalf("node-%d is not named", i)
			}
		}
	})
}

// TestCriticalOutlastsAnOutage checks that a critical notice arrives after hours without the
// service, even though its case has closed by then.
func TestCriticalOutlastsAnOutage(t *testing.T) {
	eachService(t, anyService, func(t *testing.T, v virtual) {
		v.behave(returns500)
		b := v.startLeader(t, "")
		dec := b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachedUnproved))
		advance(time.Minute)
		b.decided(closeCase(dec, time.Now()))
		advance(3 * time.Hour)
		b.Notify(message.OfForgotten("node-2", time.Now()))
		v.behave(accepts)
		advance(10 * time.Minute)
		v.wantPages(t, fencing.ReasonDetachedUnproved, 1)
		v.wantAllResolved(t)
	})
}

// TestCriticalAsTheLastEntry covers a decision that raises a critical alert and closes the case.
func TestCriticalAsTheLastEntry(t *testing.T) {
	for _, settings := range []string{"", "notices: [Held, Step],", "severity: Critical, notices: [Held, Step, Closed],"} {
		eachService(t, anyService, func(t *testing.T, v virtual) {
			dec := escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachedUnproved)
			closed := closeCase(dec, time.Now())
			closed.Entries, closed.Actions = append(dec.Entries, closed.Entries...), dec.Actions
			v.startLeader(t, settings).decided(closed)
			advance(5 * time.Minute)
			v.wantPages(t, fencing.ReasonDetachedUnproved, 1)
			v.wantAllResolved(t)
		})
	}
}

// TestCriticalAndTheNextLeader checks that a new leader delivers exactly the critical notices that
// the previous leader did not, however long ago they were raised.
func TestCriticalAndTheNextLeader(t *testing.T) {
	for _, tt := range []struct{ service, record, caseName string }{
		{accepts, "current", "open"}, {accepts, "current", "closed"}, {accepts, "current", "deleted"},
		{returns500, "current", "open"}, {returns500, "current", "closed"}, {returns500, "current", "deleted"},
		{returns500, "stale", "open"}, {returns500, "stale", "closed"}, {returns500, "lost", "open"},
	} {
		t.Run(tt.service+" "+tt.record+" "+tt.caseName, func(t *testing.T) {
			eachService(t, notAlertmanager, func(t *testing.T, v virtual) {
				first := v.startLeader(t, "")
				dec := first.decided(heldCase("node-1", time.Now()))
				advance(time.Minute)
				records := map[string][]byte{"stale": first.Record()}
				v.behave(tt.service)
				dec = first.decided(escalate(first.decided(escalate(dec, fencing.ReasonDetachedUnproved)), fencing.ReasonContradiction))
				advance(10 * time.Minute)
				records["current"] = first.Record()
				first.end()
				v.behave(accepts)

				cases := map[string][]fencing.Case{"open": {dec.Case}, "closed": {closeCase(dec, time.Now()).Case}}[tt.caseName]
				second := v.takeOver(t, records[tt.record], cases...)
				advance(10 * time.Minute)
				second.end()
				third := v.takeOver(t, second.Record(), cases...)
				if tt.caseName == "open" {
					third.decided(closeCase(dec, time.Now()))
				}
				advance(time.Minute)
				v.wantPages(t, fencing.ReasonDetachedUnproved, 1)
				v.wantPages(t, fencing.ReasonContradiction, 1)
				v.wantAllResolved(t)
			})
		})
	}
}

// TestAlertsOfThePreviousVersion covers an upgrade from the version that used one key for a whole case.
func TestAlertsOfThePreviousVersion(t *testing.T) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	_, _ = io.WriteString(w, `{"it":{"open":{"node-1-1":"node-1","node-2-1":"node-2"}}}`)
	_ = w.Close()
	for _, record := range [][]byte{[]byte(base64.StdEncoding.EncodeToString(zipped.Bytes())), nil} {
		eachService(t, isPager, func(t *testing.T, v virtual) {
			keys := []string{"nodefence/prod/case/node-1-1", "nodefence/prod/case/node-2-1"}
			if record == nil {
				keys = keys[:1] // Only the record knows the deleted case.
			}
			for _, key := range keys {
				if v.spec.name != "PagerDuty" {
					key = strings.ReplaceAll(key, "/", ":")
				}
				v.got = append(v.got, delivery{key: key})
			}
			dec := escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction)
			advance(time.Hour)
			b := v.takeOver(t, record, dec.Case)
			advance(time.Minute)
			v.wantPages(t, fencing.ReasonContradiction, 1) // The old alert may have absorbed it.
			b.decided(closeCase(dec, time.Now()))
			advance(time.Minute)
			v.wantAllResolved(t)
		})
	}
}

// TestRejectedMessagesBlockNothing covers a receiver that rejects some messages, permanently or not.
func TestRejectedMessagesBlockNothing(t *testing.T) {
	for _, status := range []int{http.StatusBadRequest, http.StatusRequestEntityTooLarge} {
		s := cloudEvents()
		handle := s.handle
		s.handle = func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			if bytes.Contains(body, []byte("node-0")) {
				w.WriteHeader(status)
				return nil
			}
			return handle(w, r, body)
		}
		inVirtualTime(t, s, func(t *testing.T, v virtual) {
			b := v.startLeader(t, "")
			b.decided(escalate(heldCase("node-0", time.Now()), fencing.ReasonDetachAhead))
			advance(30 * time.Minute)
			b.decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonDetachAhead))
			advance(2 * time.Second)
			v.wantPages(t, fencing.ReasonDetachAhead, 1)
			b.decided(heldCase("node-2", time.Now()))
			advance(10 * time.Minute)
			if v.countAbout("node-2") != 1 {
				t.Errorf("status %d: the warning is blocked", status)
			}
		})
	}
}

// TestRejectedCriticalIsShortened checks that the headline arrives if the full text is rejected.
func TestRejectedCriticalIsShortened(t *testing.T) {
	for _, s := range []*serviceSpec{pagerDuty(), slackWebhook(), telegram(), teams()} {
		handle := s.handle
		s.handle = func(w http.ResponseWriter, r *http.Request, body []byte) []delivery {
			if bytes.Contains(body, []byte("kubectl describe")) {
				s.refuse(w)
				return nil
			}
			return handle(w, r, body)
		}
		inVirtualTime(t, s, func(t *testing.T, v virtual) {
			v.startLeader(t, "").decided(escalate(heldCase("node-1", time.Now()), fencing.ReasonContradiction))
			advance(time.Minute)
			v.wantPages(t, fencing.ReasonContradiction, 1)
		})
	}
}

// TestStuckRecipientBlocksNobody covers a mail server that keeps deferring one of two recipients.
func TestStuckRecipientBlocksNobody(t *testing.T) {
	m := &mailbox{codes: map[string]string{"full@example.com": "452 4.2.2 mailbox full"}}
	b := start(t, serveMail(t, m, "full@example.com,oncall@example.com"))
	dec := b.decided(heldCase("node-1", time.Now()))
	for i, reason := range criticalReasons[:3] {
		await(t, "the other recipient has every email", func() bool { return len(m.all()) == i+1 })
		dec = b.decided(escalate(dec, reason))
	}
	await(t, "the last email arrives", func() bool { return len(m.all()) == 4 })
	if text := m.all()[1].text; !strings.Contains(text, "runbook.md#nodefencedetachnear") {
		t.Errorf("no runbook link in\n%s", text)
	}
}

// TestRandomCasesPageAndResolve mixes cases, pager outages and changes of leader. In the end, every
// critical reason has paged and no alert is open.
func TestRandomCasesPageAndResolve(t *testing.T) {
	for seed := range uint64(60) {
		inVirtualTime(t, pagerDuty(), func(t *testing.T, v virtual) {
			rng := rand.New(rand.NewPCG(seed, 0))
			b := v.startLeader(t, "")
			all := make([]fencing.Decision, 4)
			for range 40 {
				i := rng.IntN(len(all))
				switch step, dec := rng.IntN(8), all[i]; {
				case step == 0:
					v.behave([]string{accepts, returns500, rateLimits}[rng.IntN(3)])
				case step == 1:
					b.end()
					var cases []fencing.Case
					for _, dec := range all {
						if dec.Case.Name != "" {
							cases = append(cases, dec.Case)
						}
					}
					b = v.takeOver(t, b.Record(), cases...)
				case dec.Case.Name == "":
					all[i] = b.decided(heldCase(fmt.Sprint("node-", i), time.Now()))
				case !dec.Case.Open():
				case step == 2:
					all[i] = b.decided(closeCase(dec, time.Now()))
				default:
					all[i] = b.decided(escalate(dec, criticalReasons[rng.IntN(len(criticalReasons))]))
				}
				advance([]time.Duration{time.Millisecond, time.Second, 5 * time.Minute}[rng.IntN(3)])
			}
			v.behave(accepts)
			for _, dec := range all {
				if dec.Case.Open() {
					b.decided(closeCase(dec, time.Now()))
				}
			}
			advance(10 * time.Minute)
			for _, dec := range all {
				for _, e := range dec.Case.Timeline {
					if e.Severity == fencing.Critical && v.pages(dec.Case.Node, e.Reason) == 0 {
						t.Errorf("seed %d: %s of %s paged nobody", seed, e.Reason, dec.Case.Node)
					}
				}
			}
			if open, _ := v.open(); len(open) > 0 {
				t.Errorf("seed %d: still open: %v", seed, open)
			}
		})
	}
}

// endHold returns the case's next decision, which ends its hold.
func endHold(dec fencing.Decision) fencing.Decision {
	kase := dec.Case.Clone()
	e := fencing.Entry{At: time.Now(), Reason: fencing.ReasonReleased, Message: "no longer held"}
	kase.Hold, kase.Timeline = fencing.Hold{}, append(kase.Timeline, e)
	return fencing.Decision{Case: kase, Entries: []fencing.Entry{e}}
}

func remind(dec fencing.Decision) fencing.Decision {
	return fencing.Decision{Case: dec.Case, Actions: []fencing.Action{{Kind: fencing.ActionAlert, Alert: dec.Case.Hold.Alert(time.Now())}}}
}

// TestCriticalHoldReturns checks that a critical hold notifies each time that it returns in a case,
// whichever leader announces it, and that its reminders do not.
func TestCriticalHoldReturns(t *testing.T) {
	for _, reason := range []fencing.Reason{fencing.ReasonSplitBrain, fencing.ReasonContradiction} {
		for name, settings := range map[string]string{"all": "", "filtered": "severity: Critical, notices: [Held], reasons: [" + string(reason) + "],"} {
			for _, change := range []string{"none", "before", "undelivered", "unrecorded"} {
				t.Run(string(reason)+" "+name+" "+change, func(t *testing.T) {
					eachService(t, func(s *serviceSpec) bool { return change == "none" || notAlertmanager(s) }, func(t *testing.T, v virtual) {
						v.channel = strings.Replace(v.channel, "name: it,", "name: it, "+settings, 1)
						b := v.startLeader(t, "")
						dec := b.decided(heldCase("node-1", time.Now()))
						for times := 1; times <= 3; times++ {
							advance(time.Minute)
							record := b.Record()
							switch change {
							case "before":
								b.end()
								b = v.takeOver(t, record, dec.Case)
							case "undelivered", "unrecorded":
								v.behave(returns500)
							}
							dec = b.decided(escalate(dec, reason))
							advance(time.Second)
							if change == "undelivered" {
								record = b.Record()
							}
							if change == "undelivered" || change == "unrecorded" {
								b.end()
								v.behave(accepts)
								b = v.takeOver(t, record, dec.Case)
							}
							advance(5 * time.Minute)
							b.decided(remind(dec))
							advance(time.Minute)
							v.wantPages(t, reason, times)
							dec = b.decided(endHold(dec))
						}
						if got := strings.Join(v.notifications(), "\n"); strings.Contains(got, "(reminder)") {
							t.Errorf("a new hold is called a reminder: %.2000s", got)
						}
						b.Notify(message.OfDeleted(dec.Case, time.Now()))
						advance(time.Minute)
						v.wantAllResolved(t)
					})
				})
			}
		}
	}
}
