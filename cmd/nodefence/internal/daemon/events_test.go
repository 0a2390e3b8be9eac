package daemon

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	corev1 "k8s.io/api/core/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/record"
)

// slowEvents records Events as slowly as an API server does during an outage.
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

func TestOutageEventsAreCompleteAndOrdered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nodes = 500
		reasons := []string{"CaseOpened", "Verdict", "NodeNotReady", "TaintIntended", "TaintApplied", "WorkloadsGone"}
		server := &slowEvents{reasons: map[string][]string{}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		events := newRecorders(ctx, server)
		for n := range nodes {
			for _, reason := range reasons {
				events.Event(&corev1.ObjectReference{Kind: "Node", Name: fmt.Sprint("node-", n)}, corev1.EventTypeNormal, reason, "")
			}
			time.Sleep(time.Minute / nodes)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		for n := range nodes {
			if got := server.reasons[fmt.Sprint("node-", n)]; !slices.Equal(got, reasons) {
				t.Fatalf("node-%d has the Events %v, want %v", n, got, reasons)
			}
		}
	})
}

// TestEventText checks that a message has at most 1,024 bytes, and is cut between two characters.
func TestEventText(t *testing.T) {
	recorded := func(message string) string {
		events := record.NewFakeRecorder(1)
		recordInNamespace(events, "nodefence", corev1.EventTypeNormal, "Test", message)
		return strings.TrimPrefix(<-events.Events, "Normal Test ")
	}
	for pad := range 4 {
		long := strings.Repeat("x", pad) + strings.Repeat("é", 1000)
		if got := recorded(long); !utf8.ValidString(got) || len(got) > 1024 || !strings.HasPrefix(long, strings.TrimSuffix(got, "…")) || len(got) < 900 {
			t.Errorf("got %d bytes, want a valid UTF-8 prefix of 900 to 1024 bytes: %q", len(got), got)
		}
	}
	if got := recorded("short"); got != "short" {
		t.Errorf("got %q, want the message unchanged", got)
	}
}

func (s *slowEvents) PatchWithEventNamespace(e *corev1.Event, _ []byte) (*corev1.Event, error) {
	return s.CreateWithEventNamespace(e)
}

// A flapping BMC causes an Event for each change of the verdict. Those are throttled, but no step is ever dropped, however
// often it recurs.
func TestStepEventsAreNotThrottled(t *testing.T) {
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
			t.Errorf("got %d Verdict Events, want at most 30", written["Verdict"])
		}
	})
}
