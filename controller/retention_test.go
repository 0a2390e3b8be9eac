package controller

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

func TestSummaryKeepsTheProof(t *testing.T) {
	for provider, want := range map[string]string{"bmc": "proved off", "dog": "proved ended", "": "confirmed off"} {
		s := v1alpha1.FencingCaseStatus{
			State: "Closed", Taint: &v1alpha1.Taint{Provider: provider, IntendedAt: new(metav1.NowMicro())}, Workloads: []v1alpha1.WorkloadOutage{{Name: "db"}},
			Witnesses: []v1alpha1.Witness{
				{Provider: "bmc", Readings: []v1alpha1.Reading{{Power: "Off"}}},
				{Provider: "dog", Readings: []v1alpha1.Reading{{Watchdog: &v1alpha1.Watchdog{}}}},
			},
		}
		for range 2 { // The next leader may summarise it again.
			s = summaryOf(&s, time.Now())
			if got := inspect.OutagesOf(&v1alpha1.FencingCase{Status: s}); len(got) != 1 || got[0].Proof != want {
				t.Errorf("provider %q: want one outage with the proof %s, got %+v", provider, want, got)
			}
		}
	}
}

func TestSummaryKeepsWhatObserveWouldHaveDone(t *testing.T) {
	s := v1alpha1.FencingCaseStatus{State: "Closed", Timeline: []v1alpha1.TimelineEntry{{Reason: "CaseOpened"}, {Reason: "ObserveOnly"}, {Reason: "Restarted"}, {Reason: "NodeRecovered"}}}
	for range 2 {
		s = summaryOf(&s, time.Now())
		got := inspect.Cluster{Cases: []*v1alpha1.FencingCase{{Status: s}}}.History(inspect.Filter{})[0].Outcome
		if want := "would have been tainted (Observe mode); the node is back"; got != want || len(s.Timeline) != 2 {
			t.Errorf("got %q from %d entries, want %q from 2", got, len(s.Timeline), want)
		}
	}
}
