package drivertest

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// CheckLocalDisks checks and then powers off a running machine. If kept is set, the driver must report local disks beforehand and in
// every later reading, and send nothing. Otherwise it must send the command. stopped reports whether the fake has received one.
func CheckLocalDisks(t *testing.T, d providers.Driver, m providers.Machine, kept bool, stopped func() bool) {
	t.Helper()
	p := fencing.DefaultPolicy()
	p.Mode, p.AllowUnproved = fencing.Fence, m.AllowUnproved
	r, a := providers.Inspect(t.Context(), d, m, true)
	found := fencing.JudgeFenceability(p, fencing.Source{Expected: m.Expected}, r, a)
	if r.Power != fencing.On || (found.Reason == fencing.ReasonLocalDisks) != kept || (a.PowerOff == fencing.Denied) != kept {
		t.Errorf("the check: got %s, %+v and the permission %q; want On, and LocalDisks with a denial: %t", r.Power, found, a.PowerOff, kept)
	}
	if disks := d.Read(t.Context(), m).Hints.LocalDisks; (disks != "") != kept {
		t.Errorf("a reading: got the local disks %q, want any: %t", disks, kept)
	}
	err := d.PowerOff(t.Context(), m)
	switch {
	case !kept && (err != nil || !stopped()):
		t.Errorf("got the error %v and a stop: %t; want a stop", err, stopped())
	case kept && (stopped() || providers.KindOf(err) != fencing.Forbidden || !strings.Contains(err.Error(), "discardLocalDisks")):
		t.Errorf("got the error %v and a stop: %t; want a final refusal that names the option", err, stopped())
	}
}
