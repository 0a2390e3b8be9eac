package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/trial"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

func newWatchdogCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "watchdog", Short: "Install, test and inspect the watchdog agents", Args: cobra.NoArgs,
		Example: `  nodefence watchdog manifests | kubectl apply -f -
  nodefence watchdog status`,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	cmd.AddCommand(newAgentManifestsCommand(), newWatchdogStatusCommand(), newWatchdogTestCommand())
	return cmd
}

func newAgentManifestsCommand() *cobra.Command {
	image := imageOf(thisBuild().Version)
	cmd := &cobra.Command{
		Use: "manifests", Short: "Print the manifests that run the watchdog agent on every node", Args: noArgs,
		Long: `Print the agent's DaemonSet and permissions for kubectl apply. The agent arms a watchdog only
after the machine has passed nodefence watchdog test.`,
		Example: `  nodefence watchdog manifests | kubectl apply -f -`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := io.WriteString(cmd.OutOrStdout(), strings.ReplaceAll(config.Agent, imageOf(""), image))
			return err
		},
	}
	cmd.Flags().StringVar(&image, "image", image, "container image of the agent")
	return cmd
}

func newWatchdogTestCommand() *cobra.Command {
	var a access
	var t trial.Trial
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "test NODE", Short: "Reset a node's machine with its watchdog, and measure the reset time", Args: oneArg,
		Long: `THIS COMMAND RESETS THE MACHINE, without a clean shutdown.

It cordons the node and makes the node's agent let the watchdog expire. When the machine is back,
the agent arms the watchdog and the node is uncordoned. The result is valid for this machine
until its kernel, its firmware or the agent's settings change.

The test is refused if pods with volumes are running on the node, or if the control plane cannot
tolerate the loss of the machine. You need the permissions for kubectl drain, and permission to
list VolumeAttachments and to get and patch Leases.

Exit status: 0 if the watchdog now covers the machine; 2 if the test was refused or failed; 1 if
the outcome is unknown.`,
		Example: `  # Evict the pods from node-3, then reset its machine
  nodefence watchdog test node-3 --drain`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if timeout <= 0 {
				return fmt.Errorf("--timeout: must be positive, but is %s; use a duration such as 30m", timeout)
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			cl, err := connectAs(ctx, &a)
			if err != nil {
				return err
			}
			t.Client, t.Node, t.Progress = cl.api, args[0], cmd.ErrOrStderr()
			switch bound, err := t.Run(ctx); {
			case errors.Is(err, trial.ErrRefused), errors.Is(err, trial.ErrFailed):
				fmt.Fprintf(cmd.OutOrStdout(), "%s is %v\n", t.Node, err)
				return exitStatus(exitFindings)
			case err != nil:
				return fmt.Errorf("node %s: %w", t.Node, err)
			default:
				fmt.Fprintf(cmd.OutOrStdout(), "%s is covered, with a bound of %s\n", t.Node, bound)
				return nil
			}
		},
		ValidArgsFunction: complete(&a, nodeNames),
	}
	a.add(cmd.Flags())
	cmd.Flags().BoolVar(&t.Drain, "drain", false, "evict the node's pods first")
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Minute, "how long to wait for the drain and for the machine to boot")
	return cmd
}

// agentStatus is what one agent says.
type agentStatus struct {
	Node         string             `json:"node"`
	BoundSeconds float64            `json:"boundSeconds,omitempty"`
	Why          string             `json:"why,omitempty"`
	Statement    protocol.Statement `json:"statement"`
}

// statusOfAgents returns the status of each Lease. Only an agent whose failure could be proved now has a bound.
func statusOfAgents(leases []coordinationv1.Lease, now time.Time) []agentStatus {
	all := make([]agentStatus, len(leases))
	renewals := map[string]protocol.Renewal{}
	for i := range leases {
		l, a := &leases[i], &all[i]
		s, err := protocol.Parse(l.Annotations[protocol.StatementKey])
		*a = agentStatus{Node: l.Name, Statement: s}
		switch {
		case err != nil:
			a.Why = err.Error()
		case l.Spec.RenewTime == nil:
			a.Why = "the Lease has no renewal time"
		default:
			renewals[l.Name] = protocol.Renewal{Statement: &a.Statement, At: l.Spec.RenewTime.Time}
		}
	}
	for i := range all {
		a := &all[i]
		r, valid := renewals[a.Node]
		if !valid {
			continue
		}
		why := a.Statement.Uncovered(true)
		if now.Sub(r.At) > 2*a.Statement.Limit.Duration() {
			why = strings.TrimSuffix("no renewal since "+r.At.UTC().Format(time.RFC3339)+"; "+why, "; ")
		}
		why = cmp.Or(why, r.Unwitnessed(renewals))
		if why == "" {
			a.BoundSeconds = a.Statement.Bound().Seconds()
		}
		a.Why = providers.CleanRaw(cmp.Or(why, a.Statement.Caution))
	}
	return all
}

func newWatchdogStatusCommand() *cobra.Command {
	var f viewFlags
	cmd := &cobra.Command{
		Use: "status", Short: "Show which watchdogs are armed, and why the others are not", Args: noArgs,
		Long: `Show the status that each node's watchdog agent reports. You need permission to list Leases in
the namespace nodefence-watchdog.` + exits,
		Example: `  nodefence watchdog status`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.validate(); err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), lookWithin)
			defer cancel()
			cl, err := connectAs(ctx, &f.access)
			if err != nil {
				return err
			}
			leases, err := cl.api.CoordinationV1().Leases(protocol.Namespace).List(ctx, metav1.ListOptions{})
			if err != nil {
				return fmt.Errorf("list the agents' Leases: %w", err)
			}
			all := statusOfAgents(leases.Items, time.Now())
			return f.show(cmd.OutOrStdout(), agentsPage(all), all)
		},
	}
	f.add(cmd, tables...)
	return cmd
}

func agentsPage(all []agentStatus) inspect.Page {
	if len(all) == 0 {
		return inspect.Page{{Text: []string{"No watchdog agent has run yet. To install the agents, run: nodefence watchdog manifests | kubectl apply -f -"}}}
	}
	table := inspect.Part{Head: []string{"node", "armed", "bound", "peers", "problem"}}
	for i := range all {
		a := &all[i]
		bound := ""
		if a.BoundSeconds > 0 {
			bound = a.Statement.Bound().String()
		}
		table.Rows = append(table.Rows, inspect.Row{Cells: []string{a.Node, yesNo(a.Statement.Armed), dash(bound), fmt.Sprint(len(a.Statement.Peers)), dash(a.Why)}})
	}
	return inspect.Page{table}
}
