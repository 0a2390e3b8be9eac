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

// The volume of a DaemonSet counts as awaited until the one before it has left, and the caches can show each step on its own (S16).
func TestForcedDetachAfterADrainIsNoticedWhileOtherVolumesStay(t *testing.T) {
	both := Workloads{Attachments: []string{"a", "b"}, Volumes: []Volume{{Name: "a"}, {Name: "b"}}}
	second := Workloads{Attachments: []string{"b"}, Volumes: []Volume{{Name: "b"}}}
	ignored := Workloads{Leftovers: []Ref{VolumeRef("b")}}
	for name, c := range map[string]struct {
		steps    []Workloads
		detached bool
	}{
		"both leave together":        {[]Workloads{both, {}}, true},
		"the other stays":            {[]Workloads{both, second}, true},
		"the other is ignored":       {[]Workloads{both, ignored}, true},
		"the other is ignored later": {[]Workloads{both, second, ignored}, true},
		"both stay":                  {[]Workloads{both, both}, false},
		"the only one is ignored":    {[]Workloads{second, ignored}, false},
	} {
		failed := time.Unix(1000, 0)
		d := decider{
			p: Policy{AlertBeforeDetach: 2 * time.Minute},
			c: Case{State: Suspected, NotReadySince: failed, Detach: Detach{UnusedSince: failed}},
			o: Observation{
				Now:   failed.Add(unmountWait - time.Minute),
				Node:  NodeFacts{Exists: true, Ready: ReadyUnknown, Cordoned: true},
				Lease: LeaseFacts{Exists: true, RenewedAt: failed, SeenAt: failed},
			},
		}
		for _, w := range c.steps {
			w.Known, w.VolumesKnown = true, true
			d.o.Workloads = w
			d.watchDrainedVolumes()
			d.watchDetach()
		}
		if d.c.Boot.Detached != c.detached {
			t.Errorf("%s: got a forced detach: %t, want %t", name, d.c.Boot.Detached, c.detached)
		}
	}
}
