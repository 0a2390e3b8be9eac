package scenario

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
)

// TestManyWaiting checks that a decision with 1,000 waiting cases can be saved and replayed.
func TestManyWaiting(t *testing.T) {
	in := journal.Input{Policy: fencing.DefaultPolicy(), Observation: fencing.Observation{Now: start}}
	for i := range 1000 {
		in.Observation.Cluster.Waiting = append(in.Observation.Cluster.Waiting, fencing.BudgetWaiter{
			Node: fmt.Sprintf("ip-10-0-%d-%d.eu-central-1.compute.internal", i/256, i%256), Since: start.Add(time.Duration(i) * time.Second), Terminating: i, Domain: "eu-central-1a",
		})
	}
	file, err := Recorded("An outage.", journal.Decision{Input: in, Outcome: journal.OutcomeOf(in.Decide())})
	if err != nil || len(file) < 100_000 {
		t.Fatalf("got %d bytes and error %v, want at least 100,000 bytes", len(file), err)
	}
	if same, err := Run(strings.NewReader(file), io.Discard); !same || err != nil {
		t.Errorf("got same = %t and error %v, want the same transcript", same, err)
	}
}
