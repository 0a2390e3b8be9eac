package main

import (
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// TestRequestUsageErrors checks that missing or ambiguous arguments are rejected before the cluster is contacted.
func TestRequestUsageErrors(t *testing.T) {
	for args, want := range map[string]string{
		"confirm-off node-1":                                   "reason",
		"confirm-off --reason x":                               "missing argument NODE",
		"confirm-off node-1 -l rack=r12 --reason x":            "either node names or -l",
		"confirm-off -l rack=(r12 --reason x":                  `--selector: "rack=(r12" is not a label selector`,
		"confirm-off --selector= --reason x":                   "--selector: is empty, which would select every node",
		"fence --reason x":                                     "missing argument NODE",
		"trust node-1 --reason x --force":                      "unknown flag: --force",
		"pause --for 1h --reason x":                            "missing argument NODE",
		"pause node-1 --group g --for 1h --reason x":           "only one of NODE, --group and --all",
		"pause --all --group g --for 1h --reason x":            "only one of NODE, --group and --all",
		"pause node-1 --reason x":                              "missing flag --for",
		"pause node-1 --for 0s --reason x":                     "--for: is 0s, but must be between 1m and 30d",
		"pause node-1 --for 10000h --reason x":                 "must be between 1m and 30d",
		"resume":                                               "missing argument NODE",
		"fence node-1 --reason x --kubeconfig /does/not/exist": "/does/not/exist",
	} {
		_, _, err := run(t, strings.Fields(args)...)
		if clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}

func TestPauseOfAnUnknownNodeStopsAScript(t *testing.T) {
	granted := clitest.Text(`{"apiVersion": "nodefence.io/v1alpha1", "kind": "FencingRequest", "metadata": {"name": "pause-1"}, "status": {"answer": "Granted"}}`)
	api := clitest.NewAPIServer(t, clitest.Routes{
		"POST /apis/authentication.k8s.io/v1/selfsubjectreviews": clitest.Text(`{"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview", "status": {"userInfo": {"username": "otto"}}}`),

		"POST " + fencingAPI + "fencingrequests": granted,
		fencingAPI + "fencingrequests/pause-1":   granted,
		"/api/v1/nodes/node-1":                   clitest.Text(`{"apiVersion": "v1", "kind": "Node"}`),
	})
	for node, want := range map[string]int{"node-1": 0, "--all": 0, "nod-1": cli.ExitFindings} {
		if _, _, err := run(t, "pause", node, "--for", "1h", "--reason", "new memory", "--kubeconfig", api.Kubeconfig); clitest.ExitStatus(err) != want {
			t.Errorf("%s: got %v, want the exit status %d", node, err, want)
		}
	}
}
