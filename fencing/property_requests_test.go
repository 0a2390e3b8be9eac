package fencing_test

import (
	"fmt"
	"slices"

	"pgregory.net/rapid"

	"github.com/nodefence/nodefence/fencing"
)

// drawRequest sometimes adds an operator's request. It does so more often while the node is tainted, because only then can it
// be retired.
func (s *stream) drawRequest() {
	if s.seldom("asks") || s.c.State == fencing.Tainted && rapid.IntRange(0, 3).Draw(s.t, "wants") == 3 {
		kinds := []fencing.RequestKind{fencing.RequestConfirmOff, fencing.RequestConfirmOff, fencing.RequestPowerOff, fencing.RequestRelease, fencing.RequestTrust, fencing.RequestRetire}
		s.o.Requests = append(slices.Clone(s.o.Requests), fencing.Request{
			ID: fmt.Sprintf("request-%d", s.granted+len(s.o.Requests)), Kind: pick(s, "kind of request", kinds...), By: "jane", Why: "because", At: s.o.Now,
			Force: pick(s, "by force", false, false, true),
		})
	}
}

// takeAnswers simulates the API server: an answered request is not presented again, unless the answer was lost.
func (s *stream) takeAnswers(d fencing.Decision) {
	if len(d.Answers) != len(s.o.Requests) {
		s.t.Fatalf("(xi) %d requests and %d answers, want one answer for each request", len(s.o.Requests), len(d.Answers))
	}
	if s.seldom("answer lost") {
		return
	}
	s.granted += len(d.Answers)
	s.o.Requests = nil
}

// trusted reports whether an operator has restored trust since the case was opened.
func trusted(c fencing.Case) bool {
	return slices.ContainsFunc(c.Requests, func(r fencing.GrantedRequest) bool {
		return r.Kind == fencing.RequestTrust && r.GrantedAt.After(c.OpenedAt)
	})
}
