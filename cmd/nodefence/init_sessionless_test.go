package main

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
	"github.com/nodefence/nodefence/test/lab"
	"github.com/nodefence/nodefence/test/lab/redfishbmc"
)

const watchedLoginsWarning = "the power watch would send the password"

// The driver reads such a BMC without any setting, but the power watch would then log in every 5 seconds.
func TestBMCWithoutSessionsIsNotWatched(t *testing.T) {
	for _, systems := range []int{1, 2} {
		r := newRoom(t)
		machines := []*lab.Machine{r.node("one")}
		if systems > 1 {
			machines = append(machines, r.node("two"))
		}
		b := r.redfish(machines...)
		b.Set(redfishbmc.RootListsNoSessions, redfishbmc.NotFound.At(redfishbmc.AreaSessions))
		written, errs, err := r.init("--inventory", clitest.File(t, "list", b.Addr()+"\n"), "--account", r.account("bmc"))
		if err != nil || !strings.Contains(written, "basicAuth: true") || r.parsed(written).Groups[0].Policy().WatchEvery != 0 {
			t.Fatalf("got the error %v, want basicAuth and no watch\n%s%s", err, written, errs)
		}
		for _, c := range []struct {
			edits []string
			warns bool
		}{
			{nil, false},
			{[]string{"basicAuth: true", ""}, false},
			{[]string{"basicAuth: true", "", "watch: 0s", "readings: 3"}, true},
			{[]string{"watch: 0s", "watch: 5s"}, true},
		} {
			file := clitest.File(t, "nodefence.yaml", strings.NewReplacer(c.edits...).Replace(written))
			out, errs, err := run(t, "check", "--kubeconfig", r.kubeconfig, "--config", file, "--account", r.account("bmc"), "-o", "json")
			if err != nil || strings.Contains(out, watchedLoginsWarning) != c.warns {
				t.Errorf("%q: got the error %v, want none, and a warning: %t\n%s%s", c.edits, err, c.warns, out, errs)
			}
		}
	}
}

func TestFullSessionsAreNotMissingSessions(t *testing.T) {
	for _, quirks := range [][]redfishbmc.Quirk{nil, {redfishbmc.RootListsNoSessions}} {
		r := newRoom(t)
		b := r.redfish(r.node("one"))
		b.Set(quirks...)
		args := []string{"--inventory", clitest.File(t, "list", b.Addr()+"\n"), "--account", r.account("bmc")}
		written, errs, err := r.init(args...)
		if err != nil || strings.Contains(written, "basicAuth") {
			t.Fatalf("got the error %v, want a file without basicAuth\n%s%s", err, written, errs)
		}
		b.Add(redfishbmc.SessionLimit)
		if out, errs, _ := r.init(args...); strings.Contains(out, "basicAuth") {
			t.Errorf("got basicAuth for full sessions\n%s%s", out, errs)
		}
		out, errs, _ := run(t, "check", "--kubeconfig", r.kubeconfig, "--config", clitest.File(t, "nodefence.yaml", written), "--account", r.account("bmc"), "-o", "json")
		if strings.Contains(out, watchedLoginsWarning) {
			t.Errorf("got a warning about missing sessions\n%s%s", out, errs)
		}
	}
}
