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

// typing is a person at a terminal; before is what happens while they think.
type typing struct {
	io.Reader
	before func()
}

func (p typing) Read(b []byte) (int, error) {
	p.before()
	return p.Reader.Read(b)
}

// confirmAs runs the command for the rack with a person at a terminal.
func confirmAs(ctx context.Context, t *testing.T, r *rack, in io.Reader) (out, errs string, err error) {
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

// TestConfirmRack: one word for the silent nodes of a rack, and for no other; each kind is read
// once, however many there are.
func TestConfirmRack(t *testing.T) {
	r := newRack(t)
	out, errs, err := clitest.Run(t, newConfirmOffCommand(), append(rack12, r.kubeconfig, "--yes", "--force")...)
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	made := r.made()
	if got := nodesOf(made); got != "dead-1 dead-2 dead-3" {
		t.Errorf("vouched for %s", got)
	}
	for node, s := range made {
		if s.Action != "ConfirmOff" || s.NodeUID != "uid-"+node || !s.LeaseRenewedAt.Equal(r.leases[node]) || s.RequestedBy != "jane" || s.Reason != "no power" || !s.Force {
			t.Errorf("%s: %+v", node, s)
		}
	}
	if !strings.Contains(out, "dead-2: granted: the machine counts as off\n") || !strings.HasSuffix(out, "\n3 granted\n") {
		t.Errorf("answers:\n%s", out)
	}
	for _, want := range []string{
		`dead-1 +2026-01-01 12:0\d:\d\d +The machine's provider is unreachable\.`,
		`Skipped \(5\)`, `Ready\. +well-1`, `already tainted, or is about to be\. +tainted-1`, `unresponsive, but its machine is powered on\. +on-1`,
		`The kubelet is sending heartbeats, or has sent one since the case was opened\. +speaks-1`, `no open case\. .*\n? *.* +new-1`,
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

// TestConfirmNamed: who names a node is told when it was left out.
func TestConfirmNamed(t *testing.T) {
	r := newRack(t)
	out, errs, err := clitest.Run(t, newConfirmOffCommand(), "dead-1", "other-1", "well-1", "lost-1", "--yes", "--reason", "no power", "--kubeconfig", r.kubeconfig)
	if got := nodesOf(r.made()); clitest.ExitStatus(err) != cli.ExitFailure || got != "dead-1 other-1" || !strings.HasSuffix(out, "\n2 granted\n") || !matches(`No Node has this name\. +lost-1`, errs) {
		t.Errorf("%v: vouched for %s\n%s%s", err, got, errs, out)
	}
	if _, _, err := clitest.Run(t, newConfirmOffCommand(), "dead-1", "other-1", "--yes", "--reason", "no power", "--kubeconfig", r.kubeconfig); err != nil {
		t.Errorf("all granted: %v", err)
	}
	_, _, err = clitest.Run(t, newConfirmOffCommand(), "on-1", "well-1", "--yes", "--reason", "no power", "--kubeconfig", r.kubeconfig)
	if clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "none of these nodes can be confirmed off") || len(r.made()) != 2 {
		t.Errorf("nothing to vouch for: %v", err)
	}
}

// TestConfirmAsks: without a yes nothing is changed, and what is piped in is no person's.
func TestConfirmAsks(t *testing.T) {
	r := newRack(t)
	for typed, want := range map[string]string{"no\n": "did not answer yes", "\n": "did not answer yes", "": "did not answer yes", "y\n": "did not answer yes"} {
		if out, errs, err := confirmAs(t.Context(), t, r, strings.NewReader(typed)); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), want) || out != "" || !strings.Contains(errs, "Are these 3 machines off?") {
			t.Errorf("%q: %v\n%s%s", typed, err, errs, out)
		}
	}
	root := newConfirmOffCommand()
	root.SetArgs(append(rack12, r.kubeconfig))
	root.SetIn(strings.NewReader("yes\n"))
	var errs bytes.Buffer
	root.SetErr(&errs)
	root.SetOut(io.Discard)
	if err := root.ExecuteContext(t.Context()); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "--yes") || !strings.Contains(errs.String(), "dead-1") {
		t.Errorf("without a terminal: %v\n%s", err, &errs)
	}
	stopped, stop := context.WithCancel(t.Context())
	hand, _ := io.Pipe() // which types nothing
	if _, _, err := confirmAs(stopped, t, r, typing{hand, stop}); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "no request was submitted") {
		t.Errorf("stopped at the question: %v", err)
	}
	if made := r.made(); len(made) > 0 {
		t.Errorf("vouched for %s", nodesOf(made))
	}
	if out, _, err := confirmAs(t.Context(), t, r, strings.NewReader("Yes\n")); err != nil || len(r.made()) != 3 {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestConfirmOutdated: a kubelet that speaks while the person thinks makes their word void.
func TestConfirmOutdated(t *testing.T) {
	r := newRack(t)
	out, _, err := confirmAs(t.Context(), t, r, typing{strings.NewReader("yes\n"), func() { r.renew("dead-2") }})
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(out, "dead-2: refused: the kubelet has renewed its Lease\n") || !strings.HasSuffix(out, "\n2 granted, 1 refused\n") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestConfirmFails: one that cannot be asked for, or gets no answer, keeps no other from it.
func TestConfirmFails(t *testing.T) {
	r := newRack(t)
	r.forbidden["dead-1"], r.mute["dead-2"] = true, true
	out, _, err := clitest.Run(t, newConfirmOffCommand(), append(rack12, r.kubeconfig, "--yes", "--timeout", "2s")...)
	if clitest.ExitStatus(err) != cli.ExitFailure || !matches(`dead-1: not submitted: create the request: .*\n`, out) || !matches(`dead-2: no response: request confirmoff-\d is still pending`, out) ||
		!strings.Contains(out, "dead-3: granted") || !strings.HasSuffix(out, "\n1 granted, 1 pending, 1 not submitted\n") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestConfirmStopped names the requests that were made already, also those that were under way.
func TestConfirmStopped(t *testing.T) {
	r := newRack(t)
	ctx, stop := context.WithCancel(t.Context())
	r.heard = stop
	out, _, err := confirmAs(ctx, t, r, strings.NewReader("yes\n"))
	if clitest.ExitStatus(err) != cli.ExitFailure || len(r.made()) == 0 {
		t.Errorf("%v\n%s", err, out)
	}
	for node := range r.made() {
		if !matches(node+`: no response: request confirmoff-\d is still pending`, out) {
			t.Errorf("the request for %s is not named:\n%s", node, out)
		}
	}
}

// TestConfirmWithoutLeases: the role for operators may not list them. The word rests on the
// renewal that the case has.
func TestConfirmWithoutLeases(t *testing.T) {
	r := newRack(t)
	r.api.Set(nodeLeases, clitest.Forbidden)
	out, errs, err := clitest.Run(t, newConfirmOffCommand(), append(rack12, r.kubeconfig, "--yes")...)
	if clitest.ExitStatus(err) != cli.ExitFindings || !strings.Contains(errs, "not allowed to list Leases") || !strings.Contains(out, "speaks-1: refused") || !strings.HasSuffix(out, "\n3 granted, 1 refused\n") {
		t.Errorf("%v\n%s%s", err, errs, out)
	}
}

// TestConfirmOne: one node is asked for at once, whatever is known of it: nodefence answers.
func TestConfirmOne(t *testing.T) {
	r := newRack(t)
	for _, node := range []string{"dead-1", "well-1"} {
		out, errs, err := clitest.Run(t, newConfirmOffCommand(), node, "--reason", "no power", "--kubeconfig", r.kubeconfig)
		if err != nil || out != "granted: the machine counts as off\n" || !matches(`^submitted fencingrequest confirmoff-\d as jane; waiting for nodefence \.\.\.\n$`, errs) {
			t.Errorf("%s: %v\n%s%s", node, err, errs, out)
		}
	}
	if s := r.made()["dead-1"]; s.NodeUID != "uid-dead-1" || !s.LeaseRenewedAt.Equal(r.leases["dead-1"]) || s.Force {
		t.Errorf("%+v", s)
	}
	r.mute["dead-2"] = true
	if _, _, err := clitest.Run(t, newConfirmOffCommand(), "dead-2", "--timeout", "10ms", "--reason", "no power", "--kubeconfig", r.kubeconfig); clitest.ExitStatus(err) != cli.ExitFailure || !strings.Contains(err.Error(), "did not respond within 10ms") {
		t.Errorf("no answer: %v", err)
	}
}

// TestConfirmDeletedNode checks that a confirmation reaches the open case of a deleted Node, as that case's alert advises.
func TestConfirmDeletedNode(t *testing.T) {
	r := newRack(t)
	r.nodes = nil
	if _, errs, err := clitest.Run(t, newConfirmOffCommand(), "dead-1", "--reason", "no power", "--kubeconfig", r.kubeconfig); err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	_, _, err := clitest.Run(t, newConfirmOffCommand(), "well-1", "--reason", "no power", "--kubeconfig", r.kubeconfig)
	if err == nil || !strings.Contains(err.Error(), "read node well-1") {
		t.Errorf("a deleted Node without a case: %v", err)
	}
	if made := r.made(); len(made) != 1 || made["dead-1"].NodeUID != "uid-dead-1" {
		t.Errorf("%+v", made)
	}
}
