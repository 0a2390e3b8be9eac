package request

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// TestFenceDespiteHeartbeats checks that only --despite-heartbeats binds a request to the node's current boot, that it
// is independent of --force, and that no request is submitted for a node without a boot ID.
func TestFenceDespiteHeartbeats(t *testing.T) {
	for name, c := range map[string]struct {
		args, bootID          string
		wantBootID, wantError string
		wantForce             bool
	}{
		"with the flag":    {args: "fence --despite-heartbeats", bootID: "boot-7", wantBootID: "boot-7"},
		"without the flag": {args: "fence", bootID: "boot-7"},
		"only --force":     {args: "fence --force", bootID: "boot-7", wantForce: true},
		"no boot ID":       {args: "fence --despite-heartbeats", wantError: "node healthy-1 reports no boot ID"},
		"confirm-off":      {args: "confirm-off --despite-heartbeats", bootID: "boot-7", wantError: "unknown flag"},
		"release":          {args: "release --despite-heartbeats", bootID: "boot-7", wantError: "unknown flag"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t)
			r.api.Set("/api/v1/nodes/healthy-1", clitest.Text(fmt.Sprintf(`{"metadata":{"uid":"uid-1"},"status":{"nodeInfo":{"bootID":%q}}}`, c.bootID)))
			root := &cobra.Command{}
			root.AddCommand(Commands()...)
			out, _, err := clitest.Run(t, root, append(strings.Fields(c.args), "healthy-1", "--reason", "disk failure", "--kubeconfig", r.kubeconfig)...)
			got, exists := r.submitted()["healthy-1"]
			if c.wantError != "" {
				if clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), c.wantError) || exists {
					t.Errorf("got error %v and the requests %+v, want %q and no request", err, r.submitted(), c.wantError)
				}
				return
			}
			if err != nil || !strings.HasPrefix(out, "granted") {
				t.Errorf("got error %v and %q, want a granted request", err, out)
			}
			if got.Action != "PowerOff" || got.NodeUID != "uid-1" || got.LiveBootID != c.wantBootID || got.Force != c.wantForce {
				t.Errorf("got %+v, want a PowerOff of uid-1 with LiveBootID %q and Force %t", got, c.wantBootID, c.wantForce)
			}
		})
	}
}
