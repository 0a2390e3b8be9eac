package request

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/v1alpha1"
)

type confirmFlags struct {
	requestFlags
	selector string
	yes      bool
}

const confirmOff = "ConfirmOff"

func newConfirmOffCommand() *cobra.Command {
	f := confirmFlags{}
	cmd := &cobra.Command{
		Use:   "confirm-off NODE... | confirm-off -l SELECTOR",
		Short: "Confirm manually that the machines of one or more nodes are off",
		Long: `Confirm that you have verified that a node's machine is off and will stay off, for example at
the power strip or in the cloud console. nodefence then taints the node, and its workloads fail
over. Use this when no provider can prove that the machine is off.

Check the machine's power state first. If it is still running, two copies of a workload can
write to the same volume (split brain).

A manual confirmation is valid for 15 minutes, and is recorded in the node's case with your
name. It is always refused while the node's kubelet is sending heartbeats.

With several nodes or a selector, the command lists the unresponsive nodes with their last
readings, and prompts once. It skips nodes that are Ready, are already tainted or have no open
case. It also skips machines that a provider reports as on, even with --force. Confirm those
one at a time.

--force overrides all of the following:

  - a provider that reports the machine as on, or contradicts the confirmation
  - a host that still answers on its kubelet's port
  - the refusal on the node that runs nodefence's leader` + forceOverrides + `

--force never overrides a kubelet or a watchdog agent that is renewing its Lease, a pause, or a
distrusted case.

Exit status: 0 if every request was granted (one for each named node, or for each unresponsive
node that matches the selector); 2 if a request was refused; 1 if a request could not be
submitted, a named node was skipped, or nodefence did not respond in time.`,
		Example: `  # Only after you have verified that the machine is off
  nodefence confirm-off node-3 --reason "rack 7 has no power, checked at the strip"

  # Confirm all unresponsive nodes in a rack
  nodefence confirm-off -l rack=r12 --reason "rack 12 has no power, checked at the strip"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			selects := cmd.Flags().Changed("selector")
			if len(args) == 1 && !selects {
				return submitForNode(cmd.Context(), f.requestFlags, f.spec(args[0]), cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			which, err := parseSelection(args, f.selector, selects)
			if err != nil {
				return err
			}
			return confirmMany(cmd.Context(), f, which, cli.TerminalInput(cmd.InOrStdin()), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
		Args: cobra.ArbitraryArgs,
	}
	f.add(cmd)
	cmd.ValidArgsFunction = cli.CompleteEach(&f.Access, cli.NodeNames)
	fl := cmd.Flags()
	fl.BoolVar(&f.force, "force", false, forceSummary+"a host that answers or runs the leader, and a provider that reports the machine as on")
	fl.StringVarP(&f.selector, "selector", "l", "", "select unresponsive nodes by label, such as rack=r12, instead of by name")
	fl.BoolVar(&f.yes, "yes", false, "confirm that the machines are off without a prompt, for scripts")
	return cmd
}

func (f confirmFlags) spec(node string) v1alpha1.FencingRequestSpec {
	return v1alpha1.FencingRequestSpec{Action: confirmOff, NodeName: node, Reason: f.reason, Force: f.force}
}

// parseSelection validates the node names or the selector. selects is true if --selector was given.
func parseSelection(names []string, selector string, selects bool) (nodeSelection, error) {
	if !selects && len(names) == 0 {
		return nodeSelection{}, errors.New("missing argument NODE: specify node names, or select nodes by label with -l")
	}
	if selects && len(names) > 0 {
		return nodeSelection{}, errors.New("specify either node names or -l, not both")
	}
	if !selects {
		return nodeSelection{names: names}, nil
	}
	s, err := labels.Parse(selector)
	switch {
	case err != nil:
		return nodeSelection{}, fmt.Errorf("--selector: %q is not a label selector such as rack=r12: %w", selector, err)
	case s.Empty(): // for example, from an unset shell variable
		return nodeSelection{}, errors.New("--selector: is empty, which would select every node")
	}
	return nodeSelection{selector: s}, nil
}

// confirmMany confirms all selected nodes that are unresponsive. in is the terminal for the prompt,
// or nil.
func confirmMany(ctx context.Context, f confirmFlags, which nodeSelection, in io.Reader, out, errs io.Writer) error {
	cl, found, err := connectAndFindCandidates(ctx, f, which, errs)
	if err != nil {
		return err
	}
	fmt.Fprintln(errs, cli.DocumentText(errs, found.document()))
	if len(found.eligible) == 0 {
		return errors.New("none of these nodes can be confirmed off; no request was submitted")
	}
	if !f.yes {
		if err := promptOff(ctx, len(found.eligible), in, errs); err != nil {
			return err
		}
	}
	confirmations, err := submitConfirmations(ctx, cl, f, found.eligible, errs)
	if err != nil {
		return err
	}
	n := awaitResponses(ctx, cl, confirmations, f.timeout, out)
	fmt.Fprintln(out, n)
	namedButSkipped := which.selector == nil && len(found.skipped) > 0
	switch {
	case n.notSubmitted > 0, n.pending > 0, namedButSkipped:
		return cli.ExitStatus(cli.ExitFailure)
	case n.refused > 0:
		return cli.ExitStatus(cli.ExitFindings)
	}
	return nil
}

func connectAndFindCandidates(ctx context.Context, f confirmFlags, which nodeSelection, errs io.Writer) (*cli.Cluster, candidates, error) {
	defer cli.ShowWaiting(errs, "reading the cluster")()
	cl, err := cli.Connect(ctx, &f.Access)
	if err != nil {
		return nil, candidates{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	found, err := findCandidates(ctx, cl, which)
	return cl, found, err
}

// promptOff asks the user whether the machines are off. Any answer but "yes" is an error.
func promptOff(ctx context.Context, n int, in io.Reader, errs io.Writer) error {
	if in == nil {
		return errors.New("cannot prompt without a terminal; no request was submitted. Only if the machines of all these unresponsive nodes are off, run the command again with --yes")
	}
	question := fmt.Sprintf("Are these %d machines off?", n)
	if n == 1 {
		question = "Is this machine off?"
	}
	fmt.Fprintf(errs, "If a machine is still running, two copies of its workloads can write to the same volume. %s [yes/no] ", question)
	typed := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in).ReadString('\n') // a read error leaves no answer
		typed <- line
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(errs)
		return errors.New("interrupted; no request was submitted")
	case line := <-typed:
		if !strings.EqualFold(strings.TrimSpace(line), "yes") {
			return errors.New("you did not answer yes; no request was submitted")
		}
	}
	return nil
}
