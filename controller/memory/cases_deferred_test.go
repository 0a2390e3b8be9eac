package memory

import (
	"fmt"
	"testing"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

func TestDefer(t *testing.T) {
	now := time.Unix(1000, 0)
	proving := func(node string) fencing.Case {
		off := &fencing.Evidence{Reading: fencing.Reading{Power: fencing.Off}, Match: fencing.IdentityProved}
		return fencing.Case{Node: node, State: fencing.Suspected, Histories: []fencing.PathHistory{{Readings: []*fencing.Evidence{off}, Streak: fencing.Streak{Count: 1}}}}
	}
	stored := &v1alpha1.FencingCase{Status: v1alpha1.FencingCaseStatus{Timeline: make([]v1alpha1.TimelineEntry, 1)}}
	progress := func() (*Cases, fencing.Decision) {
		b := newCases()
		for i := range crowd {
			b.Put(proving(fmt.Sprint(i)), stored)
		}
		dec := fencing.Decision{Case: proving("0"), Entries: []fencing.Entry{{Reason: fencing.ReasonNodeNotReady}}, Actions: []fencing.Action{{Kind: fencing.ActionRead}}}
		dec.Case.NotReadySince, dec.Case.Timeline = now, dec.Entries
		return b, dec
	}
	if b, dec := progress(); !b.Defer(dec, nil, now) || len(b.Deferred("0").Entries) != 1 {
		t.Fatal("the progress of a proof was not deferred")
	}
	for name, change := range map[string]func(*Cases, *fencing.Decision){
		"an intent":             func(_ *Cases, d *fencing.Decision) { d.Case.State = fencing.Tainting },
		"an action":             func(_ *Cases, d *fencing.Decision) { d.Actions[0].Kind = fencing.ActionNotReady },
		"an alert":              func(_ *Cases, d *fencing.Decision) { d.Actions[0].Kind = fencing.ActionAlert },
		"an answer":             func(_ *Cases, d *fencing.Decision) { d.Answers = make([]fencing.Answer, 1) },
		"a hold":                func(_ *Cases, d *fencing.Decision) { d.Case.Hold.Reason = fencing.ReasonPaused },
		"a warning":             func(_ *Cases, d *fencing.Decision) { d.Entries[0].Severity = fencing.Warning },
		"a released pod":        func(_ *Cases, d *fencing.Decision) { d.Case.Exposure.Released = []fencing.Ref{"pod a/b"} },
		"a broken proof":        func(_ *Cases, d *fencing.Decision) { d.Case.Histories = nil },
		"a small outage":        func(b *Cases, _ *fencing.Decision) { b.Put(fencing.Case{Node: "1"}, stored) },
		"an unconfirmed write":  func(b *Cases, d *fencing.Decision) { b.NotStored("0", *d, true, now) },
		"a case without status": func(b *Cases, _ *fencing.Decision) { b.Put(proving("0"), &v1alpha1.FencingCase{}) },
		"an overdue write":      func(b *Cases, d *fencing.Decision) { b.Defer(*d, nil, now.Add(-deferFor)) },
	} {
		b, dec := progress()
		if change(b, &dec); b.Defer(dec, nil, now) {
			t.Errorf("a decision was deferred despite %s", name)
		}
	}
}
