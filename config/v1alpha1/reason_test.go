package v1alpha1_test

import (
	"testing"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
)

// TestNewReason checks that a newer reason is stored with a fallback that the first versions know, and is read back
// exactly. An unknown reason from a later version is read as its fallback.
func TestNewReason(t *testing.T) {
	kase := fencing.Case{
		Hold:     fencing.Hold{Reason: fencing.ReasonVolumeKept},
		Timeline: []fencing.Entry{{Severity: fencing.Warning, Reason: fencing.ReasonVolumeKept}},
	}
	o := v1alpha1.FencingCase{}
	o.Spec, o.Status = v1alpha1.FromCase(kase)
	hold, entry := o.Status.Hold, &o.Status.Timeline[0]
	if hold.Reason != "WorkloadsStuck" || entry.Reason != "WorkloadsStuck" || hold.Why() != "VolumeKept" || entry.Why() != "VolumeKept" {
		t.Errorf("stored as %+v, %+v; want WorkloadsStuck with the exact reason VolumeKept", hold, entry)
	}
	if read, err := o.ToCase(); err != nil || read.Hold.Reason != fencing.ReasonVolumeKept || read.Timeline[0].Reason != fencing.ReasonVolumeKept {
		t.Errorf("read as %+v, %v; want VolumeKept", read, err)
	}
	hold.ExactReason, entry.ExactReason = "MoonIsFull", "MoonIsFull"
	if read, err := o.ToCase(); err != nil || read.Hold.Reason != fencing.ReasonWorkloadsStuck || read.Timeline[0].Reason != fencing.ReasonWorkloadsStuck {
		t.Errorf("a later version's reason is read as %+v, %v; want WorkloadsStuck", read, err)
	}
}
