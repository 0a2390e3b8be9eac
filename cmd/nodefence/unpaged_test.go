package main

import (
	"strings"
	"testing"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

const unpagedWarning = "no channel would page you if a failover needed an operator in these groups: servers."

func warnsOfUnpagedServers(output string) bool {
	return strings.Contains(strings.Join(strings.Fields(output), " "), unpagedWarning)
}

func TestCheckWarnsIfNoChannelWouldPage(t *testing.T) {
	shoutrrr := func(url string) string {
		return "notifications: [{name: oncall, kind: Shoutrrr, credentials: {file: " + clitest.File(t, "url", url) + "}}]\n"
	}
	webhook := func(filter string) string {
		return "notifications: [{name: oncall, kind: Webhook, url: 'https://hook.example.com', " + filter + "}]\n"
	}
	for name, c := range map[string]struct {
		added string
		warns bool
	}{
		"no channel":                    {"", true},
		"no channel in Fence mode":      {"  mode: Fence\n", true},
		"no channel in Observe mode":    {"  mode: Observe\n", false},
		"only a chat":                   {shoutrrr("https://hooks.slack.com/services/T0/B0/X"), true},
		"a pager":                       {shoutrrr("pagerduty:///0123456789abcdef0123456789abcdef"), false},
		"a URL in a Secret":             {"notifications: [{name: oncall, kind: Shoutrrr, credentials: {secret: {name: pager}}}]\n", false},
		"a webhook":                     {webhook("severity: Warning"), false},
		"a webhook for critical alerts": {webhook("severity: Critical"), true},
		"a webhook for a namespace":     {webhook("namespaces: [shop]"), true},
	} {
		_, errs, err := run(t, "check", clitest.File(t, "nodefence.yaml", oneServerConfig+c.added), "--file-only", "--strict")
		if err != nil || warnsOfUnpagedServers(errs) != c.warns {
			t.Errorf("%s: got %v and the output below, want success and the warning: %t\n%s", name, err, c.warns, errs)
		}
	}
}

func TestCheckWarnsAfterItsQueriesIfNoChannelWouldPage(t *testing.T) {
	h := newRehearsalCluster(t, "Confirm")
	if _, errs, err := run(t, "check", "--config", h.config, "--kubeconfig", h.kubeconfig); err != nil || !strings.Contains(errs, "warning: no channel would page") {
		t.Errorf("got %v and the output below, want success and the warning\n%s", err, errs)
	}
}

func TestStatusWarnsIfNoChannelWouldPage(t *testing.T) {
	for record, warns := range map[string]bool{
		`{"leader":"pod-1","unpagedGroups":["servers"]}`:             true,
		`{"leader":"before-a-rollback","unpagedGroups":["servers"]}`: false,
		`{"leader":"pod-1"}`: false,
	} {
		kubeconfig := withLeaderLeases(t, []coordinationv1.Lease{{
			ObjectMeta: metav1.ObjectMeta{Namespace: "fencing", Name: "nodefence", Annotations: map[string]string{"nodefence.io/health": record}},
			Spec:       coordinationv1.LeaseSpec{HolderIdentity: new("pod-1"), RenewTime: new(metav1.NowMicro()), LeaseDurationSeconds: ptr.To[int32](1800)},
		}})
		if out, _, err := run(t, "status", "--kubeconfig", kubeconfig); err != nil || warnsOfUnpagedServers(out) != warns {
			t.Errorf("%s: got %v and the output below, want success and the warning: %t\n%s", record, err, warns, out)
		}
	}
}
