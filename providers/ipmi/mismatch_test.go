package ipmi_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/ipmibmc"
)

func TestMismatchAdviceOmitsTheKeyForARecordedMachine(t *testing.T) {
	r := newRig(t, "")
	r.bmc.SetFaults(ipmibmc.Faults{OtherMachine: true})
	for _, learned := range []fencing.Identity{{}, r.m.Expected.Identity} {
		r.m.Expected.Learned = learned
		_, a := providers.Survey(t.Context(), r.end.Driver, r.m, false)
		if !strings.HasPrefix(a.OffWarning, "check the address") || strings.Contains(a.OffWarning, "reportedUUID") != learned.Empty() {
			t.Errorf("got %q, want the address first, and reportedUUID: %t", a.OffWarning, learned.Empty())
		}
	}
}
