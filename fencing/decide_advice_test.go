package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

func TestConfirmableAgreesWithTheAnswerToTheRequest(t *testing.T) {
	for name, change := range map[string]func(*moment){
		"unreadable": func(*moment) {},
		"on":         func(m *moment) { m.Sources[0].Reading = new(reading(59, fencing.On)) },
		"on, but unidentified": func(m *moment) {
			m.Sources[0].Reading = new(reading(59, fencing.On))
			m.Sources[0].Reading.Identity = fencing.Identity{}
		},
		"heartbeats":   func(m *moment) { m.Lease.RenewedAt, m.Lease.SeenAt = at(59), at(59) },
		"paused":       func(m *moment) { m.Node.Paused = "maintenance" },
		"mode Observe": func(m *moment) { m.policy.Mode = fencing.Observe },
	} {
		m := &moment{policy: policy(), Observation: unresponsive(60)}
		m.Sources[0].Reading = new(reading(59, fencing.Unknown))
		change(m)
		before := fencing.Decide(m.policy, fencing.Case{}, m.Observation)
		m.Requests = []fencing.Request{{ID: "1", Kind: fencing.RequestConfirmOff, At: m.Now}}
		answers := fencing.Decide(m.policy, before.Case, m.Observation).Answers
		granted := len(answers) == 1 && answers[0].Granted
		if want := name == "unreadable"; before.Confirmable != want || granted != want {
			t.Errorf("%s: got confirmable %t and the answers %v, want %t for both", name, before.Confirmable, answers, want)
		}
	}
}
