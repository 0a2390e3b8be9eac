package fencing_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// BenchmarkDecide measures the most frequent decision: another Off reading for a held case with a full reading
// history.
func BenchmarkDecide(b *testing.B) {
	p := policy()
	p.Mode = fencing.Observe
	c := feed(p, fencing.Case{}, offReadings(15, 200)...)
	r := reading(205, fencing.Off)
	o := unresponsive(205.1)
	o.Sources[0].Reading = &r
	b.ReportAllocs()
	for b.Loop() {
		if d := fencing.Decide(p, c, o); d.Case.Verdict.Kind != fencing.VerdictOff {
			b.Fatal(d.Case.Verdict.Message)
		}
	}
}

// BenchmarkCheck measures the final safety check before a taint.
func BenchmarkCheck(b *testing.B) {
	p := policy()
	c := feed(p, fencing.Case{}, offReadings(15, 50)...)
	o := unresponsive(50.2)
	b.ReportAllocs()
	for b.Loop() {
		if v := fencing.Check(p, c, o, fencing.ActionTaint); len(v) != 0 {
			b.Fatal(v)
		}
	}
}
