package openstack_test

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/test/lab/openstackapi"
)

func TestSurveyReportsAServerThatNovaWillNotStop(t *testing.T) {
	for _, c := range []struct {
		server             openstackapi.Server
		inConfirm, inFence fencing.Reason
		says               string
	}{
		{openstackapi.Server{VM: "active"}, "", "", ""},
		{openstackapi.Server{VM: "active", Task: "image_uploading"}, "", "", ""},
		{openstackapi.Server{VM: "resized"}, fencing.ReasonBusy, fencing.ReasonBusy, "resize confirm"},
		{openstackapi.Server{VM: "resized", Task: "image_snapshot"}, fencing.ReasonBusy, fencing.ReasonBusy, "resize confirm"},
		{openstackapi.Server{VM: "active", Task: "migrating"}, fencing.ReasonBusy, fencing.ReasonBusy, "migrating"},
		{openstackapi.Server{VM: "error"}, fencing.ReasonProviderFailed, fencing.ReasonProviderFailed, "state ERROR"}, // A stop would change only its power_state.
		{openstackapi.Server{VM: "resized", Locked: true}, fencing.ReasonBusy, fencing.ReasonForbidden, "openstack server"},
	} {
		cloud := project(t)
		c.server.ID, c.server.Power = one, 1
		cloud.Put(c.server)
		for mode, want := range map[fencing.Mode]fencing.Reason{fencing.Confirm: c.inConfirm, fencing.Fence: c.inFence} {
			p, m := fencing.DefaultPolicy(), machine(one)
			p.Mode = mode
			r, a := providers.Inspect(t.Context(), newDriver(t, cloud, ""), m, mode == fencing.Fence)
			got := fencing.JudgeFenceability(p, fencing.Source{Expected: m.Expected}, r, a)
			if got.Reason != want || got.Obstructed != (want != "" && want != fencing.ReasonForbidden) || !strings.Contains(got.Message, c.says) {
				t.Errorf("%+v in mode %s: got %+v, want the reason %q with %q", c.server, mode, got, want, c.says)
			}
		}
	}
}
