package fencing_test

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/nodefence/nodefence/fencing"
)

// ask is a person who asks for something, more often while the node is tainted: that is
// when Nodes are retired.
func (s *stream) ask() {
	if s.seldom("asks") || s.c.State == fencing.Tainted && rapid.IntRange(0, 3).Draw(s.t, "wants") == 3 {
		kinds := []fencing.RequestKind{fencing.RequestConfirmOff, fencing.RequestConfirmOff, fencing.RequestPowerOff, fencing.RequestRelease, fencing.RequestTrust, fencing.RequestRetire}
		s.o.Requests = append(slices.Clone(s.o.Requests), fencing.Request{
			ID: fmt.Sprintf("request-%d", s.granted+len(s.o.Requests)), Kind: pick(s, "kind of request", kinds...), By: "jane", Why: "because", At: s.o.Now,
			Force: pick(s, "by force", false, false, true),
		})
	}
}

// takeAnswers is the API server's part in requests: one that is answered is not shown
// again, unless the answer was lost.
func (s *stream) takeAnswers(d fencing.Decision) {
	if len(d.Answers) != len(s.o.Requests) {
		s.t.Fatalf("(xi) %d requests and %d answers", len(s.o.Requests), len(d.Answers))
	}
	if s.seldom("answer lost") {
		return
	}
	s.granted += len(d.Answers)
	s.o.Requests = nil
}

// trusted tells whether a person has said that the provider may be believed again.
func trusted(c fencing.Case) bool {
	return slices.ContainsFunc(c.Requests, func(r fencing.Granted) bool { return r.Kind == fencing.RequestTrust && r.GrantedAt.After(c.OpenedAt) })
}
