package request

import (
	"encoding/json"
	"regexp"
	"testing"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// fence --power-on sets spec.powerOn. If the controller grants only the power-off, the command says that the machine stays off.
func TestPowerOnFlagThatIsNotGranted(t *testing.T) {
	r := newRack(t)
	r.api.Set("/api/v1/nodes/healthy-1", clitest.Text(`{"metadata":{"uid":"uid-1"}}`))
	root := &cobra.Command{}
	root.AddCommand(Commands()...)
	out, errs, err := clitest.Run(t, root, "fence", "healthy-1", "--power-on", "--reason", "kernel hang", "--kubeconfig", r.kubeconfig)
	spec, _ := json.Marshal(r.submitted()["healthy-1"])
	if !regexp.MustCompile(`"powerOn":true`).Match(spec) {
		t.Fatalf("got the error %v and the request %s, want powerOn", err, spec)
	}
	if !regexp.MustCompile(`(?i)(stays?|remains?) off|will not (start|restart|power)`).MatchString(out + errs) {
		t.Errorf("got %q and %q, want a warning that the machine stays off", out, errs)
	}
}
