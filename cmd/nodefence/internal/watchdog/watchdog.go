package watchdog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/manifests"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/watchdog/resettest"
	"github.com/nodefence/nodefence/config"
)

// NewCommand returns the watchdog command.
func NewCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "watchdog", Short: "Install, test and inspect the watchdog agents", Args: cobra.NoArgs,
		Example: `  nodefence watchdog manifests --image registry.example.com/nodefence:mine | kubectl apply -f -
  nodefence watchdog status`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(newManifestsCommand(), newStatusCommand(), newTestCommand())
	return cmd
}

func newManifestsCommand() *cobra.Command {
	image := manifests.Image(cli.Build.Version)
	cmd := &cobra.Command{
		Use: "manifests", Short: "Print the manifests that run the watchdog agent on every node", Args: cli.NoArgs,
		Long: `Print the agent's DaemonSet and permissions for kubectl. The agent arms a watchdog only
after the machine has passed this test: nodefence watchdog test NODE`,
		Example: `  nodefence watchdog manifests --image registry.example.com/nodefence:mine | kubectl apply -f -`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := manifests.CheckImage(cmd); err != nil {
				return err
			}
			_, err := io.WriteString(cmd.OutOrStdout(), strings.ReplaceAll(config.Agent, manifests.Image(""), image))
			return err
		},
	}
	cmd.Flags().StringVar(&image, "image", image, "container image of the agent")
	return cmd
}

func newTestCommand() *cobra.Command {
	var a cli.Access
	var t resettest.Runner
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "test NODE", Short: "Reset a node's machine with its watchdog, and measure the reset time", Args: cli.OneArg,
		Long: `THIS COMMAND RESETS THE MACHINE, without a clean shutdown.

It cordons the node and makes the node's agent let the watchdog expire. When the machine is back,
the agent arms the watchdog and the node is uncordoned. The result is valid for this machine
until its kernel, its firmware or the agent's settings change.

The test is refused if pods with volumes are running on the node, or if the control plane cannot
tolerate the loss of the machine. With --drain, it is refused if a pod's node affinity or volumes
bind it to the node. You need the permissions for kubectl drain, and permission to list
VolumeAttachments, to get PersistentVolumes and their claims, and to get and patch Leases.

Exit status: 0 if the watchdog now covers the machine; 2 if the test was refused or failed; 1 if
the outcome is unknown.`,
		Example: `  # Evict the pods from node-3, then reset its machine
  nodefence watchdog test node-3 --drain`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if timeout <= 0 {
				return fmt.Errorf("--timeout: must be positive, but is %s; use a duration such as 30m", timeout)
			}
			cl, err := cli.Connect(cmd.Context(), &a)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			t.Client, t.Node, t.Progress = cl.API, args[0], cmd.ErrOrStderr()
			t.OtherFlags = cli.FlagsWithoutDrain(cmd)
			switch bound, err := t.Run(ctx); {
			case errors.Is(err, resettest.ErrRefused), errors.Is(err, resettest.ErrFailed):
				cli.Printf(cmd.OutOrStdout(), "%s is %v\n", t.Node, err)
				return cli.ExitStatus(cli.ExitFindings)
			case err != nil:
				return fmt.Errorf("node %s: %w", t.Node, err)
			default:
				fmt.Fprintf(cmd.OutOrStdout(), "%s is covered, with a bound of %s\n", t.Node, bound)
				return nil
			}
		},
		ValidArgsFunction: cli.Complete(&a, cli.NodeNames),
	}
	a.AddFlags(cmd.Flags())
	cmd.Flags().BoolVar(&t.Drain, "drain", false, "evict the node's pods first, which deletes their emptyDir data")
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Minute, "how long to wait for the drain and for the machine to boot")
	return cmd
}
