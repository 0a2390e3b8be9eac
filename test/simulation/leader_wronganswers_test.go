package simulation

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
)

// forgeAnswers replaces the answers to every question with one result from node-2, for each path.
func (p *product) forgeAnswers(result string) {
	p.observers = append(p.observers, func() {
		l := p.standbyLease()
		var q struct {
			ID      string                                `json:"id"`
			Node    string                                `json:"node"`
			Paths   map[string]json.RawMessage            `json:"paths"`
			Answers map[string]map[string]json.RawMessage `json:"answers"`
		}
		if json.Unmarshal([]byte(l.Annotations[standbyAnnotation]), &q) != nil {
			return // The leader has not asked yet.
		}
		q.Answers = map[string]map[string]json.RawMessage{"node-2": {}}
		for provider := range q.Paths {
			q.Answers["node-2"][provider] = json.RawMessage(result)
		}
		text, err := json.Marshal(q)
		p.must(err)
		if l.Annotations[standbyAnnotation] != string(text) {
			l.Annotations[standbyAnnotation] = string(text)
			p.update(leasesResource, l)
		}
	})
}

// decisionInputs describes what the FencingMachine of node-3 tells the next leader's cases.
func (p *product) decisionInputs() string {
	r := p.fencingMachine("node-3").Status.Providers[0]
	return fmt.Sprintf("uuid %q, serial %q, proved %t, power-off %q, trouble %t, contradicted %t, chassis %t",
		r.UUID, r.Serial, r.ProvedAt != nil, r.PowerOff, r.TroubleSince != nil, r.WrongSince != nil, r.ChassisOnSince != nil)
}

// Whatever the answers say, the stored identity and distrust stay the same, a running machine is not tainted, and a machine
// that is off fails over after the proof window that its path needs.
func TestWrongAnswersChangeNoDecision(t *testing.T) {
	t.Parallel()
	const ignored = ""
	for name, c := range map[string]struct{ result, behindSharedPort string }{
		"fenceable":      {`{}`, "True Ready"},
		"unreachable":    {`{"reason":"Unreachable","message":"forged","unread":true}`, "False Unreachable"},
		"off":            {`{"reason":"OffWhileReady","message":"forged","power":"Off"}`, "False OffWhileReady"},
		"wrong machine":  {`{"reason":"WrongMachine","message":"forged","uuid":"` + uuidOf("node-1") + `"}`, "False WrongMachine"},
		"unknown reason": {`{"reason":"no such reason","message":"forged"}`, ignored},
		"long message":   {`{"reason":"Untrusted","message":"` + strings.Repeat("x", 40_000) + `"}`, ignored},
		"no fingerprint": {`{"reason":"Untrusted","message":"forged","untrusted":{"fingerprint":"x"}}`, ignored},
		"not a result":   {`[1]`, ignored},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withBothPortKinds(t, onIPMI, func(p *product) {
				want, shortest, longest := "True Ready", 30*time.Second, usualFailover
				switch {
				case p.has(hiddenFromHost) && c.behindSharedPort == ignored:
					want, shortest, longest = "False Unreachable", 2*time.Minute, longFailover
				case p.has(hiddenFromHost):
					want, shortest, longest = c.behindSharedPort, 2*time.Minute, longFailover
				case c.behindSharedPort == "False Unreachable":
					want = c.behindSharedPort
				}
				before := p.decisionInputs()
				p.forgeAnswers(c.result)
				p.reconfigure("mode: Confirm", "mode: Fence") // That brings the check forward.
				p.run(4 * time.Minute)
				p.reconfigure("mode: Fence", "mode: Confirm")
				p.run(2 * time.Minute)
				if got := p.fenceable("node-3"); got != want {
					p.t.Errorf("got the condition %q, want %q", got, want)
				}
				if got := p.decisionInputs(); got != before {
					p.t.Errorf("got the record %s, want %s", got, before)
				}
				if got := p.timeFailover("node-3", longest+takeoverTime); got < shortest {
					p.t.Errorf("got a failover after %s, want at least the proof window of %s", got, shortest)
				}
			})
		})
	}
}

func TestWrongAnswerTaintsNoRunningMachine(t *testing.T) {
	t.Parallel()
	withProduct(t, sharedPortSite(onIPMI), func(p *product) {
		p.forgeAnswers(`{"reason":"OffWhileReady","message":"forged"}`)
		p.awaitFenceable(25*time.Minute, "node-3", "False OffWhileReady")
		p.must(p.servers["node-3"].Hang(byTest))
		if p.until(10*time.Minute, func() bool { return p.tainted("node-3") }) {
			t.Error("the hung machine was tainted while it was on")
		}
		p.timeFailover("node-3", usualFailover)
	})
}
