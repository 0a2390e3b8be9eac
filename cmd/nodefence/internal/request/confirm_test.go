package request

import (
	"bytes"
	"context"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

var rack12 = []string{"-l", "rack=r12", "--reason", "no power", "--kubeconfig"}

// terminalInput is a user's input. It calls before while the prompt is waiting.
type terminalInput struct {
	io.Reader
	before func()
}

func (in terminalInput) Read(b []byte) (int, error) {
	in.before()
	return in.Reader.Read(b)
}

// confirmAtTerminal runs confirm-off for rack r12, with in as the terminal.
func confirmAtTerminal(ctx context.Context, t *testing.T, r *rack, in io.Reader) (out, errs string, err error) {
	t.Helper()
	f := confirmFlags{requestFlags: requestFlags{Access: cli.Access{Kubeconfig: r.kubeconfig}, reason: "no power", timeout: time.Minute}}
	selector, err := labels.Parse("rack=r12")
	if err != nil {
		t.Fatal(err)
	}
	var o, e bytes.Buffer
	err = confirmMany(ctx, f, nodeSelection{selector: selector}, in, &o, &e)
	return o.String(), e.String(), err
}

func matches(pattern, text string) bool {
	return regexp.MustCompile(pattern).MatchString(text)
}

func nodesOf[V any](m map[string]V) string { return strings.Join(slices.Sorted(maps.Keys(m)), " ") }

// TestConfirmRack checks that a selector confirms only the eligible nodes of the rack, and that each resource is read
// once, regardless of the number of nodes.
func TestConfirmRack(t *testing.T) {
	r := newRack(t)
	out, errs, err := clitest.Run(t, newConfirmOffCommand(), append(rack12, r.kubeconfig, "--yes", "--force")...)
	if err != nil {
		t.Fatalf("got error %v, want none\n%s", err, errs)
	}
	submitted := r.submitted()
	if got := nodesOf(submitted); got != "dead-1 dead-2 dead-3" {
		t.Errorf("got requests for %s, want dead-1 dead-2 dead-3", got)
	}
	for node, s := range submitted {
		if s.Action != "ConfirmOff" || s.NodeUID != "uid-"+node || !s.LeaseRenewedAt.Equal(r.leases[node]) || s.RequestedBy != "jane" || s.Reason != "no power" || !s.Force {
			t.Errorf("%s: got %+v, want jane's forced ConfirmOff with the reason, node UID and last renewal", node, s)
		}
	}
	if !strings.Contains(out, "dead-2: granted: the machine counts as off\n") || !strings.HasSuffix(out, "\n3 granted\n") {
		t.Errorf("got the output below, want 3 granted requests:\n%s", out)
	}
	for _, want := range []string{
		`dead-1 +2026-01-01 12:0\d:\d\d +The machine's provider is unreachable\.`,
		`Skipped \(5\)`, `Ready\. +healthy-1`, `already tainted, or is about to be\. +tainted-1`, `unresponsive, but its machine is powered on\. +on-1`,
		`The kubelet is sending heartbeats, or has sent one since the case was opened\. +renewing-1`, `no open case\. .*\n? *.* +new-1`,
	} {
		if !matches(want, errs) {
			t.Errorf("%s is not shown:\n%s", want, errs)
		}
	}
	seen := map[string]int{}
	for _, call := range r.api.Requests() {
		if seen[call]++; seen[call] > 1 && !strings.HasPrefix(call, "POST /apis/nodefence.io/") {
			t.Errorf("got %s %d times, want it once", call, seen[call])
		}
	}
}

// TestConfirmNamed checks that the command fails and explains why if it skips a named node.
func TestConfirmNamed(t *testing.T) {
	r := newRack(t)
	out, errs, err := clitest.Run(t, newConfirmOffCommand(), "dead-1", "other-1", "healthy-1", "lost-1", "--yes", "--reason", "no power", "--kubeconfig", r.kubeconfig)
	if got := nodesOf(r.submitted()); clitest.ExitStatus(err) != cli.ExitFailure || got != "dead-1 other-1" || !strings.HasSuffix(out, "\n2 granted\n") || !matches(`No Node has this name\. +lost-1`, errs) {
		t.Errorf("got error %v and requests for %s, want a failure and requests for dead-1 other-1\n%s%s", err, got, errs, out)
	}
	if _, _, err := clitest.Run(t, newConfirmOffCommand(), "dead-1", "other-1", "--yes", "--reason", "no power", "--kubeconfig", r.kubeconfig); err != nil {
		t.Errorf("all granted: got error %v, want none", err)
	}
	_, _, err = clitest.Run(t, newConfirmOffCommand(), "on-1", "healthy-1", "--yes", "--reason", "no power", "--kubeconfig", r.kubeconfig)
	if clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "none of these nodes can be confirmed off") || len(r.submitted()) != 2 {
		t.Errorf("no eligible node: got error %v, want a failure and no new request", err)
	}
}

// TestConfirmPrompts checks that no request is submitted unless the user types "yes" at a terminal. Piped input does not
// count.
func TestConfirmPrompts(t *testing.T) {
	r := newRack(t)
	for typed, want := range map[string]string{"no\n": "did not answer yes", "\n": "did not answer yes", "": "did not answer yes", "y\n": "did not answer yes"} {
		if out, errs, err := confirmAtTerminal(t.Context(), t, r, strings.NewReader(typed)); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), want) || out != "" || !strings.Contains(errs, "Are these 3 machines off?") {
			t.Errorf("%q: got error %v, want a prompt and then a failure\n%s%s", typed, err, errs, out)
		}
	}
	root := newConfirmOffCommand()
	root.SetArgs(append(rack12, r.kubeconfig))
	root.SetIn(strings.NewReader("yes\n"))
	var errs bytes.Buffer
	root.SetErr(&errs)
	root.SetOut(io.Discard)
	if err := root.ExecuteContext(t.Context()); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "--yes") || !strings.Contains(errs.String(), "dead-1") {
		t.Errorf("without a terminal: got error %v, want the list of nodes and a failure that names --yes\n%s", err, &errs)
	}
	stopped, stop := context.WithCancel(t.Context())
	idle, _ := io.Pipe() // never receives input
	if _, _, err := confirmAtTerminal(stopped, t, r, terminalInput{idle, stop}); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "no request was submitted") {
		t.Errorf("interrupted at the prompt: got error %v, want a failure without a request", err)
	}
	if submitted := r.submitted(); len(submitted) > 0 {
		t.Errorf("got requests for %s, want none", nodesOf(submitted))
	}
	if out, _, err := confirmAtTerminal(t.Context(), t, r, strings.NewReader("Yes\n")); err != nil || len(r.submitted()) != 3 {
		t.Errorf("got error %v, want 3 requests\n%s", err, out)
	}
}

// TestConfirmOutdated checks that a heartbeat during the prompt invalidates the confirmation of that node.
func TestConfirmOutdated(t *testing.T) {
	r := newRack(t)
	out, _, err := confirmAtTerminal(t.Context(), t, r, terminalInput{strings.NewReader("yes\n"), func() { r.renew("dead-2") }})
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(out, "dead-2: refused: the kubelet has renewed its Lease\n") || !strings.HasSuffix(out, "\n2 granted, 1 refused\n") {
		t.Errorf("got error %v, want dead-2 refused and 2 granted\n%s", err, out)
	}
}

// TestConfirmFails checks that a request that is forbidden or gets no response does not block the others.
func TestConfirmFails(t *testing.T) {
	r := newRack(t)
	r.forbidden["dead-1"], r.unanswered["dead-2"] = true, true
	out, _, err := clitest.Run(t, newConfirmOffCommand(), append(rack12, r.kubeconfig, "--yes", "--timeout", "10s")...)
	if clitest.ExitStatus(err) != cli.ExitFailure || !matches(`dead-1: not submitted: create the request: .*\n`, out) || !matches(`dead-2: no response: request confirmoff-\d is still pending`, out) ||
		!strings.Contains(out, "dead-3: granted") || !strings.HasSuffix(out, "\n1 granted, 1 pending, 1 not submitted\n") {
		t.Errorf("got error %v, want a failure with 1 granted, 1 pending and 1 not submitted\n%s", err, out)
	}
}

// TestConfirmStopped checks that an interrupted command names the requests that it submitted, including those in flight.
func TestConfirmStopped(t *testing.T) {
	r := newRack(t)
	ctx, stop := context.WithCancel(t.Context())
	r.onCreate = stop
	out, _, err := confirmAtTerminal(ctx, t, r, strings.NewReader("yes\n"))
	if clitest.ExitStatus(err) != cli.ExitFailure || len(r.submitted()) == 0 {
		t.Errorf("got error %v, want a failure after at least one request\n%s", err, out)
	}
	for node := range r.submitted() {
		if !matches(node+`: no response: request confirmoff-\d is still pending`, out) {
			t.Errorf("the request for %s is not named:\n%s", node, out)
		}
	}
}

// TestConfirmWithoutLeases checks that a user who may not list Leases, as with the operator role, can still confirm. The
// request then uses the renewal that the case has recorded.
func TestConfirmWithoutLeases(t *testing.T) {
	r := newRack(t)
	r.api.Set(nodeLeases, clitest.Forbidden)
	out, errs, err := clitest.Run(t, newConfirmOffCommand(), append(rack12, r.kubeconfig, "--yes")...)
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, "not allowed to list Leases") || !strings.Contains(out, "renewing-1: refused") || !strings.HasSuffix(out, "\n3 granted, 1 refused\n") {
		t.Errorf("got error %v, want a note about Leases, 3 granted and 1 refused\n%s%s", err, errs, out)
	}
}

// TestConfirmOne checks that the request for a single node is submitted without a prompt, whatever the node's state. The
// controller decides.
func TestConfirmOne(t *testing.T) {
	r := newRack(t)
	for _, node := range []string{"dead-1", "healthy-1"} {
		out, errs, err := clitest.Run(t, newConfirmOffCommand(), node, "--reason", "no power", "--kubeconfig", r.kubeconfig)
		if err != nil || out != "granted: the machine counts as off\n" || !matches(`^submitted fencingrequest confirmoff-\d as jane; waiting for nodefence \.\.\.\n$`, errs) {
			t.Errorf("%s: got error %v, want a granted request\n%s%s", node, err, errs, out)
		}
	}
	if s := r.submitted()["dead-1"]; s.NodeUID != "uid-dead-1" || !s.LeaseRenewedAt.Equal(r.leases["dead-1"]) || s.Force {
		t.Errorf("got %+v, want an unforced request with the UID and last renewal of dead-1", s)
	}
	r.unanswered["dead-2"] = true
	if _, _, err := clitest.Run(t, newConfirmOffCommand(), "dead-2", "--timeout", "10ms", "--reason", "no power", "--kubeconfig", r.kubeconfig); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "did not respond within 10ms") {
		t.Errorf("no response: got error %v, want a timeout", err)
	}
}

// TestConfirmDeletedNode checks that a confirmation reaches the open case of a deleted Node, as that case's alert advises.
func TestConfirmDeletedNode(t *testing.T) {
	r := newRack(t)
	r.nodes = nil
	if _, errs, err := clitest.Run(t, newConfirmOffCommand(), "dead-1", "--reason", "no power", "--kubeconfig", r.kubeconfig); err != nil {
		t.Fatalf("got error %v, want none\n%s", err, errs)
	}
	_, _, err := clitest.Run(t, newConfirmOffCommand(), "healthy-1", "--reason", "no power", "--kubeconfig", r.kubeconfig)
	if err == nil || !strings.Contains(err.Error(), "read node healthy-1") {
		t.Errorf("a deleted Node without a case: got error %v, want a failure to read the Node", err)
	}
	if submitted := r.submitted(); len(submitted) != 1 || submitted["dead-1"].NodeUID != "uid-dead-1" {
		t.Errorf("got %+v, want one request with the UID of dead-1", submitted)
	}
}
