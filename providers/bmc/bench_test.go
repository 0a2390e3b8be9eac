package bmc_test

import (
	"testing"

	"github.com/nodefence/nodefence/fencing"
)

// BenchmarkRead measures a complete reading of the in-process Redfish service.
func BenchmarkRead(b *testing.B) {
	s := newFixture(b, gofish)
	for b.Loop() {
		if r := s.Read(); r.Power != fencing.On {
			b.Fatalf("got failure %+v, want On", r.Failure)
		}
	}
	b.ReportMetric(float64(len(s.Requests()))/float64(b.N), "requests/op")
}
