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
	return message.Loss{Case: &dec.Case, WorkloadOutage: fencing.WorkloadOutage{Namespace: namespace, Kind: "StatefulSet", Name: namespace, DownSince: now.Add(-time.Minute), Pods: pods}}
}

// TestOwnersByEachService checks that each service delivers every stage of an outage to the workload's owners, and
// nothing about machines or other namespaces.
func TestOwnersByEachService(t *testing.T) {
	x := newFakeInternet(t)
	for i, s := range allServices() {
		id := fmt.Sprintf("TEAM%05d", i)
		if s.sharedAddress != "" {
			id = s.sharedAddress
		}
		t.Run(s.name, func(t *testing.T) { checkOwnerNotifications(t, x, s, id) })
	}
}

func checkOwnerNotifications(t *testing.T, x *fakeInternet, s *serviceSpec, id string) {
	p := x.addService(id, s)
	p.behave(accepts)
	b := start(t, strings.Replace(channelTo(t, x, s, id), "{name: it, cluster: prod,", "{name: it, cluster: prod, namespaces: [shop],", 1))
	now := time.Now()
	dec := heldCase("node-1", now)
	loss := lossOf("shop", dec, now)
	notifyLoss := func(l message.Loss) {
		t.Helper()
		n, ok := message.OfWorkload([]message.Loss{l}, time.Now())
		if !ok {
			t.Fatal("OfWorkload returned no notice")
		}
		b.Notify(n)
	}
	b.Notify(message.OfDecision(dec)...)
	notifyLoss(lossOf("blog", dec, now))
	notifyLoss(loss)
	await(t, "the need for manual action is reported", func() bool { return p.received("Failover needs") })
	loss.ReleasedAt = now
	loss.Case.Verdict = fencing.Verdict{Kind: fencing.VerdictOff, Reason: fencing.ReasonProvedOff}
	notifyLoss(loss)
	await(t, "the failover is reported", func() bool { return p.received("the machine is off") })
	loss.RunsSince, loss.RunsOn = now.Add(time.Second), fencing.Names{Total: 1, First: []string{"node-2"}}
	notifyLoss(loss)
	if s.alerts {
		await(t, "the alert is resolved", func() bool { open, opened := p.open(); return len(open) == 0 && opened == 1 })
	} else {
		await(t, "the recovery is reported", func() bool { return p.received("on node-2") })
	}
	for _, g := range p.all() {
		if strings.Contains(g.text, "blog") || strings.Contains(g.text, "https://") || !g.resolves && !strings.Contains(g.text, "shop") {
			t.Errorf("the owners of shop got a message that is not meant for them: %s", g.text)
		}
	}
}

// received reports whether the service has accepted a message that contains words.
func (s *fakeService) received(words string) bool {
	for _, g := range s.all() {
		if strings.Contains(g.text, words) {
			return true
		}
	}
	return false
}
