package notify_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// lossOf returns the outage of a workload on the decision's node.
func lossOf(namespace string, dec fencing.Decision, now time.Time) message.Loss {
	pods := fencing.Names{Total: 1, First: []string{namespace + "-0"}}
	return message.Loss{Case: dec.Case, Outage: fencing.Outage{Namespace: namespace, Kind: "StatefulSet", Name: namespace, DownSince: now.Add(-time.Minute), Pods: pods}}
}

// TestOwnersByEachService checks that each service delivers every stage of an outage to the workload's owners, and
// nothing about machines or other namespaces.
func TestOwnersByEachService(t *testing.T) {
	x := newWorld(t)
	for i, s := range stations() {
		id := fmt.Sprintf("TEAM%05d", i)
		if s.sharedAddress != "" {
			id = s.sharedAddress
		}
		t.Run(s.name, func(t *testing.T) { tellOwners(t, x, s, id) })
	}
}

func tellOwners(t *testing.T, x *world, s *station, id string) {
	p := x.play(id, s)
	p.behave(takes)
	b := start(t, strings.Replace(channelTo(t, x, s, id), "{name: it, cluster: prod,", "{name: it, cluster: prod, namespaces: [shop],", 1))
	now := time.Now()
	dec := held("node-1", now)
	loss := lossOf("shop", dec, now)
	tell := func(l message.Loss) {
		t.Helper()
		n, ok := message.OfWorkload([]message.Loss{l}, time.Now())
		if !ok {
			t.Fatal("OfWorkload returned no notice")
		}
		b.Tell(n)
	}
	b.Tell(message.OfDecision(dec)...)
	tell(lossOf("blog", dec, now))
	tell(loss)
	await(t, "the need for manual action is reported", func() bool { return p.said("Failover needs") })
	loss.ReleasedAt = now
	loss.Case.Verdict = fencing.Verdict{Kind: fencing.VerdictOff, Reason: fencing.ReasonProvedOff}
	tell(loss)
	await(t, "the failover is reported", func() bool { return p.said("the machine is off") })
	loss.RunsSince, loss.RunsOn = now.Add(time.Second), fencing.Names{Total: 1, First: []string{"node-2"}}
	tell(loss)
	if s.alerts {
		await(t, "the alert is resolved", func() bool { open, opened := p.open(); return len(open) == 0 && opened == 1 })
	} else {
		await(t, "the recovery is reported", func() bool { return p.said("on node-2") })
	}
	for _, g := range p.all() {
		if strings.Contains(g.text, "blog") || strings.Contains(g.text, "https://") || !g.ends && !strings.Contains(g.text, "shop") {
			t.Errorf("the owners of shop got a message that is not meant for them: %s", g.text)
		}
	}
}

// said reports whether the service has accepted a message that contains words.
func (p *player) said(words string) bool {
	for _, g := range p.all() {
		if strings.Contains(g.text, words) {
			return true
		}
	}
	return false
}
