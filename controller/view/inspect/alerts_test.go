package inspect_test

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/controller/view/viewtest"
)

func TestAlertWithoutAHoldNeedsAttentionWhileItIsOpen(t *testing.T) {
	const evacuated, recovered = "machine loses-power\nrun 2m", "machine loses-power\nrun 2m\nmachine on\nrun until=Closed"
	for name, tt := range map[string]struct {
		script, severity, reason, message string
		// early and late say whether it needs attention 4 and 6 minutes after the event.
		early, late bool
	}{
		"a final warning outlasts its case":  {recovered, "Warning", "UntaintOverdue", "pods were never deleted", true, false},
		"another warning ends with its case": {recovered, "Warning", "Relapsed", "it is off again", false, false},
		"a warning in an open case":          {evacuated, "Warning", "Relapsed", "it is off again", true, false},
		"a critical event in an open case":   {evacuated, "Critical", "DetachedUnproved", "volume pv-1 was detached", true, true},
		"a critical event in a closed case":  {recovered, "Critical", "DetachedUnproved", "volume pv-1 was detached", false, false},
		"a critical hold that has ended":     {evacuated, "Critical", "PossibleSplitBrain", "held: pods have left", true, true},
		"another hold that has ended":        {evacuated, "Warning", "Unreachable", "held: no route", false, false},
		"an event that pages nobody":         {recovered, "Info", "NodeDeleted", "the Node is gone", false, false},
	} {
		fc := viewtest.Play(t, "node-1", tt.script)
		at := fc.Status.Timeline[len(fc.Status.Timeline)-1].At
		fc.Status.Timeline = append(fc.Status.Timeline, v1alpha1.TimelineEntry{At: at, Severity: tt.severity, Reason: tt.reason, Message: tt.message})
		for after, want := range map[time.Duration]bool{4 * time.Minute: tt.early, 6 * time.Minute: tt.late} {
			c := inspect.Cluster{Now: at.Add(after), Cases: []*v1alpha1.FencingCase{fc}}
			s := c.Status()
			text := s.Document(c.Now).Text(wide)
			if (s.Counts.NeedAttention == 1) != want || want && !strings.Contains(text, strings.TrimPrefix(tt.message, "held: ")) {
				t.Errorf("%s, after %s: got %+v, want attention: %t\n%s", name, after, s.Counts, want, text)
			}
			e, err := c.Explain("node-1")
			if err != nil || strings.Contains(strings.Join(e.Answer, " "), "Open alert") != want {
				t.Errorf("%s, after %s: got the explanation %q and error %v, want the alert: %t", name, after, e.Answer, err, want)
			}
		}
	}
}

func TestPageFromBeforeAStormNeedsAttentionWhileTheNodeIsDown(t *testing.T) {
	held := func(severity, reason string) v1alpha1.TimelineEntry {
		return v1alpha1.TimelineEntry{Severity: severity, Reason: reason, Message: "held: the details"}
	}
	own, storm := held("Warning", "Unreachable"), held("Info", "Storm")
	ended := v1alpha1.TimelineEntry{Severity: "Info", Reason: "HoldReleased"}
	for name, tt := range map[string]struct {
		entries []v1alpha1.TimelineEntry
		want    bool
	}{
		"a page before the storm":            {[]v1alpha1.TimelineEntry{own, storm, ended}, true},
		"a page before two storms":           {[]v1alpha1.TimelineEntry{own, storm, ended, storm, ended}, true},
		"a storm alone":                      {[]v1alpha1.TimelineEntry{storm, ended}, false},
		"a page that ended before the storm": {[]v1alpha1.TimelineEntry{own, ended, storm, ended}, false},
		"a page that ended after the storm":  {[]v1alpha1.TimelineEntry{storm, own, ended}, false},
		"a hold that did not page":           {[]v1alpha1.TimelineEntry{own, held("Info", "NothingToMove"), storm, ended}, false},
	} {
		fc := viewtest.Play(t, "node-1", "kubelet stops\nrun 3m")
		fc.Status.Hold = nil
		fc.Status.Timeline = fc.Status.Timeline[:1]
		for _, e := range tt.entries {
			e.At = metav1.NewMicroTime(viewtest.Now)
			fc.Status.Timeline = append(fc.Status.Timeline, e)
		}
		s := inspect.Cluster{Now: viewtest.Now, Cases: []*v1alpha1.FencingCase{fc}}.Status()
		text := s.Document(viewtest.Now).Text(wide)
		if (s.Counts.NeedAttention == 1) != tt.want || strings.Contains(text, "paged before a storm") != tt.want {
			t.Errorf("%s: got %+v, want attention: %t\n%s", name, s.Counts, tt.want, text)
		}
	}
}

func TestHoldHidesNoCriticalAlert(t *testing.T) {
	fc := viewtest.Play(t, "node-1", "kubelet stops\nrun 3m")
	fc.Status.Timeline = append(fc.Status.Timeline, v1alpha1.TimelineEntry{At: metav1.NewMicroTime(viewtest.Now), Severity: "Critical", Reason: "DetachedUnproved", Message: "volume pv-1 was detached"})
	text := inspect.Cluster{Now: viewtest.Now, Cases: []*v1alpha1.FencingCase{fc}}.Status().Document(viewtest.Now).Text(wide)
	for _, want := range []string{"Critical: node-1 is down", "Volume pv-1 was detached", "nodefence fence node-1"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}
