package main

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func (s *slowEvents) PatchWithEventNamespace(e *corev1.Event, _ []byte) (*corev1.Event, error) {
	return s.CreateWithEventNamespace(e)
}

// A flapping BMC causes an Event for each change of the verdict. Those are throttled, but no step is ever dropped, however
// often it recurs.
func TestEventsOfStepsAreNotTakenForSpam(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &slowEvents{reasons: map[string][]string{}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		events := newRecorders(ctx, server)
		node := &corev1.ObjectReference{Kind: "Node", Name: "node-1"}
		for i := range 100 {
			events.Event(node, corev1.EventTypeNormal, "Verdict", fmt.Sprint("change ", i))
			time.Sleep(5 * time.Second)
		}
		steps := []string{"TaintIntended", "TaintApplied", "WorkloadsGone"}
		const times = 40
		for range times {
			for _, reason := range steps {
				events.Event(node, corev1.EventTypeNormal, reason, "")
			}
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		written := map[string]int{}
		for _, reason := range server.reasons["node-1"] {
			written[reason]++
		}
		for _, reason := range steps {
			if written[reason] != times {
				t.Errorf("the Event %s was written %d of %d times", reason, written[reason], times)
			}
		}
		if written["Verdict"] > 30 {
			t.Errorf("%d changes of the verdict were written", written["Verdict"])
		}
	})
}
