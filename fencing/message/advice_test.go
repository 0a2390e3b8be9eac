package message_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

func TestShortenedOutageMessageHasAWholeCommand(t *testing.T) {
	const room = 1024 - 100 - 110 // The lowest limit of any service, less a heading and the link to the runbook.
	budget := fencing.DefaultPolicy().Budget
	for _, length := range []int{2, 40, 253} {
		seen := fencing.ClusterView{Now: time.Unix(1e9, 0), WaitingFor: strings.Repeat("a long error ", 200)}
		for i := range 99 {
			seen.Waiting = append(seen.Waiting, fmt.Sprintf("%0*d", length, i))
			seen.Confirmable = seen.Waiting
			seen.Nodes = fencing.Counts{Nodes: 500, NotReady: i + 1}
			seen.Domains = map[string]fencing.Counts{"a": seen.Nodes}
			storm, entries := fencing.Storm{}.Next(budget, seen)
			n := message.OfStorm(entries[0])
			n.Remedy = storm.Remedy
			text, err := message.Default().Text(n.View(strings.Repeat("c", 63)))
			text = message.Cut(text, room)
			has := func(nodes string) bool {
				return strings.Contains(text, "nodefence confirm-off "+nodes+" --reason WHY\n")
			}
			refers := i*length > 200 && strings.Contains(text, "nodefence status lists them") && has("-l "+budget.PerDomain.Label+"=a")
			if err != nil || !refers && !has(strings.Join(seen.Waiting, " ")) {
				t.Fatalf("got %q, %v; want all %d names, or how to list them", text, err, i+1)
			}
		}
	}
}

// A pod with a local volume stays Pending after a drain or a graceful shutdown, and nodefence does not see it.
func TestEmptiedNodeIsNotCalledHarmless(t *testing.T) {
	kase := message.SampleCase(time.Unix(1e9, 0))
	kase.Disruption = fencing.Disruption{RecordedAt: kase.OpenedAt}
	kase.Hold.Reason = fencing.ReasonNothingToMove
	for _, reason := range []fencing.Reason{fencing.ReasonNotReturned, fencing.ReasonNothingToMove} {
		v := message.Notice{Kind: message.Held, Entry: fencing.Entry{Reason: reason}, Node: kase.Node, Case: kase}.View("")
		if strings.Contains(v.Affected, "0 pods") || !strings.Contains(v.Remedy, "Pending pods") {
			t.Errorf("%s: got the affected workloads %q and the remedy %q, want no count, and the advice to look for Pending pods", reason, v.Affected, v.Remedy)
		}
	}
}
