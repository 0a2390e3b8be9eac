package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// Every kubectl and helm command in the runbook has -n nodefence, so on-call adds it to nodefence's commands too.

func TestEveryClusterCommandAcceptsTheOwnNamespace(t *testing.T) {
	checked := 0
	eachCommand(newRootCommand(), func(cmd *cobra.Command) {
		if cmd.Flag("context") == nil || cmd.Name() == "controller" { // Only its Deployment runs that.
			return
		}
		checked++
		if err := cmd.ParseFlags([]string{"-n", "nodefence"}); err != nil {
			t.Errorf("%s: %v", cmd.CommandPath(), err)
		}
	})
	if checked < 10 {
		t.Errorf("got %d commands that use a cluster, want at least 10", checked)
	}
}

// With kubectl, --all -n shop means only shop. Ignoring the flag would pause the whole cluster instead.
func TestPauseRejectsAnotherNamespace(t *testing.T) {
	for namespace, sends := range map[string]bool{"shop": false, "nodefence": true} {
		api := clitest.NewAPIServer(t, clitest.Routes{"*": clitest.Forbidden, "POST *": clitest.Forbidden})
		_, _, err := run(t, "pause", "--all", "--for", "1h", "--reason", "x", "-n", namespace, "--kubeconfig", api.Kubeconfig)
		if err == nil || len(api.Requests()) > 0 != sends || strings.Contains(err.Error(), "whole cluster") == sends {
			t.Errorf("%s: got error %v and the requests %q, want requests: %t", namespace, err, api.Requests(), sends)
		}
	}
}

func TestViewOfAnInstallationsNamespaceSaysWhatItHides(t *testing.T) {
	const advice, warning = "omit --namespace", "Warning: the cluster has a failed node"
	for _, tt := range []struct {
		args  string
		ready corev1.ConditionStatus
		// says is what standard error must start with, or "" if it must be empty.
		says string
	}{
		{"status -n nodefence", corev1.ConditionTrue, "This shows only"},
		{"history -n nodefence -o json", corev1.ConditionTrue, "This shows only"},
		{"status -n nodefence", corev1.ConditionUnknown, warning},
		{"status -n fencing", corev1.ConditionUnknown, warning},
		{"status -n fencing", corev1.ConditionTrue, ""},
		{"status -n bank", corev1.ConditionUnknown, ""},
	} {
		out, errs, err := run(t, append(strings.Fields(tt.args), "--kubeconfig", clusterWithClosedCase(t, tt.ready, lostShop()))...)
		if err != nil || !strings.HasPrefix(errs, tt.says) || strings.Contains(errs, advice) != (tt.says != "") || strings.Contains(out, "deployment/web") {
			t.Errorf("%s with Ready %s: got error %v, want %q and no workload of shop:\n%s%s", tt.args, tt.ready, err, tt.says, errs, out)
		}
	}
}

func TestUnpauseSuggestsOnlyResume(t *testing.T) {
	for typed, want := range map[string]string{"unpause": "resume", "stauts": "status"} {
		root := newRootCommand()
		setArgs(root, []string{typed, "--all"})
		err := root.ExecuteContext(t.Context())
		if err == nil || !strings.HasSuffix(strings.Join(strings.Fields(err.Error()), " "), "Did you mean this? "+want) {
			t.Errorf("%s: got error %v, want it to suggest only %s", typed, err, want)
		}
	}
}
