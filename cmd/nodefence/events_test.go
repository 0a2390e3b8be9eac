package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// slowEvents is an API server in an outage.
type slowEvents struct {
	typedcorev1.EventInterface
	mu      sync.Mutex
	reasons map[string][]string
}

func (s *slowEvents) CreateWithEventNamespace(e *corev1.Event) (*corev1.Event, error) {
	time.Sleep(250 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reasons[e.InvolvedObject.Name] = append(s.reasons[e.InvolvedObject.Name], e.Reason)
	return e, nil
}

func TestEventsOfAnOutageComeWholeAndInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 500
		story := []string{"CaseOpened", "Verdict", "NodeNotReady", "TaintIntended", "TaintApplied", "WorkloadsGone"}
		server := &slowEvents{reasons: map[string][]string{}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		events := newRecorders(ctx, server)
		for n := range nodes {
			for _, reason := range story {
				events.Event(&corev1.ObjectReference{Kind: "Node", Name: fmt.Sprint("node-", n)}, corev1.EventTypeNormal, reason, "")
			}
			time.Sleep(time.Minute / nodes)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		for n := range nodes {
			if got := server.reasons[fmt.Sprint("node-", n)]; !slices.Equal(got, story) {
				t.Fatalf("node-%d has the Events %v", n, got)
			}
		}
	})
}
