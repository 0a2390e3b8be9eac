package main

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// measureDecide measures a common decision in an outage: another Off reading for a case that is
// waiting for the budget, alone and with 1,000 others.
func measureDecide(context.Context, options) (r result, err error) {
	var alone testing.BenchmarkResult
	var aloneTook time.Duration
	for _, others := range []int{0, 1000} {
		p, kase, o := heldCase(others)
		if d := fencing.Decide(p, kase, o); d.Case.Verdict.Kind != fencing.VerdictOff {
			return r, errors.New("the case is not proved off: " + d.Case.Verdict.Message)
		}
		var took time.Duration // CPU time, because the host may be busy
		b := testing.Benchmark(func(b *testing.B) {
			b.ReportAllocs()
			before := cpuTime()
			for b.Loop() {
				fencing.Decide(p, kase, o)
			}
			took = (cpuTime() - before) / time.Duration(b.N)
		})
		w := row{what: fmt.Sprintf("CPU time per decision, cases waiting: %d", others+1), value: formatDuration(took), ratio: "1.0",
			details: fmt.Sprintf("%.0f per second on one core; %d allocations, %d bytes", 1/took.Seconds(), b.AllocsPerOp(), b.AllocedBytesPerOp()),
			target:  "< 20 µs", met: took < 20*time.Microsecond}
		if others == 0 {
			alone = b
			aloneTook = took
		} else {
			w.ratio = ratio(took, aloneTook)
			w.target += ", no extra allocations"
			w.met = w.met && b.AllocsPerOp() <= alone.AllocsPerOp()
		}
		r.add(w)
	}
	return r, nil
}

// heldCase returns a case with a full history of readings, and an observation with one more.
func heldCase(others int) (fencing.Policy, fencing.Case, fencing.Observation) {
	const uuid = "4c4c4544-0035-3410-8050-c6c04f314733"
	start := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	p := fencing.DefaultPolicy()
	see := func(second int) fencing.Observation {
		now := start.Add(time.Duration(second) * time.Second)
		reading := fencing.Reading{Provider: "bmc", Driver: "lab", Address: "https://bmc-1", AskedAt: now.Add(-100 * time.Millisecond), AnsweredAt: now, Power: fencing.Off, Identity: fencing.Identity{UUID: uuid}}
		return fencing.Observation{
			Now:       now,
			Node:      fencing.NodeFacts{Name: "n1", Exists: true, UID: "uid-1", Ready: fencing.ReadyUnknown, BootID: "boot-1", SystemUUID: uuid},
			Lease:     fencing.LeaseFacts{Exists: true, RenewedAt: start, SeenAt: start},
			Workloads: fencing.Workloads{Known: true, Leaving: []string{"db-0"}, Attachments: []string{"vol-1"}},
			Cluster:   fencing.ClusterFacts{Counts: fencing.Counts{Nodes: 5000, NotReady: others + 2, InAction: 1}},
			Sources:   []fencing.Source{{Provider: "bmc", Expected: fencing.Expectation{Identity: fencing.Identity{UUID: uuid}}, Reading: &reading}},
		}
	}
	var kase fencing.Case
	for second := 15; second <= 200; second += 5 {
		kase = fencing.Decide(p, kase, see(second)).Case
	}
	o := see(205)
	for i := range others {
		o.Cluster.Waiting = append(o.Cluster.Waiting, fencing.BudgetWaiter{Node: fmt.Sprintf("other-%04d", i)})
	}
	return p, kase, o
}
