package fencing

import (
	"testing"
	"time"
)

// ceph-csi blocks a node when it detaches a volume, whether or not a workload was waiting for that.
func TestIgnoringAVolumeIsNoDetach(t *testing.T) {
	d := decider{c: Case{State: Tainting}, o: Observation{Now: time.Unix(1000, 0), Storage: StorageFacts{DriverFences: true}}}
	for _, step := range []struct {
		what     string
		w        Workloads
		detached bool
	}{
		{"attached", Workloads{Attachments: []string{"a", "b"}, Leftovers: []Ref{"pod upgrade"}}, false},
		{"ignored", Workloads{Attachments: []string{"a"}, Leftovers: []Ref{"volume b"}}, false},
		{"detached", Workloads{Attachments: []string{"a"}}, true},
	} {
		d.o.Workloads = step.w
		d.o.Workloads.Known = true
		d.countDetached()
		if got := !d.c.Storage.DetachedAt.IsZero(); got != step.detached {
			t.Errorf("%s: got a detach: %t, want %t", step.what, got, step.detached)
		}
	}
}
