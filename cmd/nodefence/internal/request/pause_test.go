package request

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// A controller obeys a pause before it answers. During an emergency stop, the timeout must not suggest that nodefence is not stopped.
func TestOnlyAnUnansweredPauseAlreadyApplies(t *testing.T) {
	for command, want := range map[string]string{
		"pause --all --for 1h":     "already applies",
		"pause healthy-1 --for 1h": "already applies",
		"fence healthy-1":          "still pending",
	} {
		r := newRack(t)
		r.unanswered[""], r.unanswered["healthy-1"] = true, true
		r.api.Set("/api/v1/nodes/healthy-1", clitest.Text(`{"metadata":{"uid":"uid-1"}}`))
		root := &cobra.Command{}
		root.AddCommand(Commands()...)
		_, _, err := clitest.Run(t, root, append(strings.Fields(command), "--reason", "a test", "--timeout", "1ms", "--kubeconfig", r.kubeconfig)...)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want one that says %q", command, err, want)
		}
	}
}
