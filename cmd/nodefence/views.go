package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/controller/inspect"
)

// lookWithin bounds what a command that looks waits for: the API server may be what is ill.
const lookWithin = time.Minute

// look takes a snapshot of the cluster, or of a part of it.
func (f *viewFlags) look(ctx context.Context, errs io.Writer, read func(*cluster, context.Context) (snapshot, error)) (inspect.Cluster, error) {
	if err := f.validate(); err != nil {
		return inspect.Cluster{}, err
	}
	defer waiting(errs, "reading the cluster")()
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	cl, err := connectAs(ctx, &f.access)
	if err != nil {
		return inspect.Cluster{}, err
	}
	s, err := read(cl, ctx)
	for _, why := range s.unreadable {
		fmt.Fprintf(errs, "warning: skipped an unreadable object: %v\n", why)
	}
	return s.view(time.Now()), hintAtPage(err)
}

func newStatusCommand() *cobra.Command {
	f := ownerFlags{}
	watch := false
	cmd := &cobra.Command{
		Use: "status", Short: "Show the nodes, open cases and next steps", Args: noArgs,
		Long: `Show the state of fencing in the cluster:

  - a warning, first, if no controller is running
  - how many nodes in each group are Ready and could be fenced
  - the open cases, why any of them is held (blocked), and what to do
  - the machines that could not be fenced if they failed now
  - the paused nodes
  - the notification channels that are failing` + ownersHelp + exits,
		Example: `  nodefence status
  nodefence status --watch
  nodefence status -o json
  nodefence status -n shop --server https://nodefence.example.com`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return watchStatus(cmd.Context(), &f.viewFlags, cmd.OutOrStdout())
			}
			return f.status(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f.add(cmd, tables...)
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "update the output on every change, until interrupted")
	cmd.MarkFlagsMutuallyExclusive("watch", "namespace")
	cmd.MarkFlagsMutuallyExclusive("watch", "server")
	return cmd
}

func newExplainCommand() *cobra.Command {
	f := viewFlags{}
	cmd := &cobra.Command{
		Use: "explain NODE", Short: "Explain why a node was or was not fenced", Args: oneArg,
		Long: `Explain why a node was or was not fenced. The output shows a timeline, followed by the result of
each safety rule at the time of the decision and the evidence for it (see docs/safety.md). For a
healthy node, it shows what would happen if the node failed now.` + exits,
		Example: `  nodefence explain node-3`,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := f.look(cmd.Context(), cmd.ErrOrStderr(), (*cluster).read)
			if err != nil {
				return err
			}
			e, err := c.Explain(args[0])
			if err != nil {
				return err
			}
			return f.show(cmd.OutOrStdout(), e.Page(), e)
		},
		ValidArgsFunction: complete(&f.access, nodeNames),
	}
	f.add(cmd, tables...)
	return cmd
}

func newHistoryCommand() *cobra.Command {
	f := ownerFlags{}
	filter := inspect.Filter{}
	workload := ""
	since := time.Duration(0)
	cmd := &cobra.Command{
		Use: "history", Short: "List closed cases, newest first", Args: noArgs,
		Long: `List the closed cases: what nodefence did about each node, and how long it took. The records
section of the configuration sets how long cases are retained.` + ownersHelp + exits,
		Example: `  nodefence history --since 7d
  nodefence history --node node-3 -o yaml
  nodefence history -n shop --workload statefulset/db`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if since < 0 {
				return fmt.Errorf("--since: %s is negative; use a duration such as 24h or 7d", since)
			}
			if f.forOwners() || workload != "" {
				o, err := f.outages(cmd.Context(), cmd.ErrOrStderr())
				if err != nil {
					return err
				}
				only := inspect.OutageFilter{Workload: workload, Node: filter.Node}
				if since > 0 {
					only.Since = o.AsOf.Add(-since)
				}
				o = o.Only(only)
				return f.show(cmd.OutOrStdout(), o.HistoryPage(), o)
			}
			c, err := f.look(cmd.Context(), cmd.ErrOrStderr(), (*cluster).readPast)
			if err != nil {
				return err
			}
			if since > 0 {
				filter.Since = c.Now.Add(-since)
			}
			past := c.History(filter)
			return f.show(cmd.OutOrStdout(), inspect.HistoryPage(past), past)
		},
	}
	f.add(cmd, tables...)
	fl := cmd.Flags()
	fl.StringVar(&filter.Node, "node", "", "show only cases of this node")
	fl.StringVar(&filter.Group, "group", "", "show only cases of this configuration group")
	fl.DurationVar(&since, "since", 0, "show only cases closed within this duration, such as 24h or 7d")
	fl.StringVar(&workload, "workload", "", "show only outages of this workload in the namespace, such as statefulset/db")
	cmd.MarkFlagsMutuallyExclusive("group", "namespace")
	cmd.MarkFlagsMutuallyExclusive("group", "server")
	cmd.MarkFlagsMutuallyExclusive("group", "workload")
	_ = cmd.RegisterFlagCompletionFunc("node", complete(&f.access, nodeNames)) // the flag is there
	return cmd
}

func newReportCommand() *cobra.Command {
	f := ownerFlags{}
	cmd := &cobra.Command{
		Use: "report CASE|NODE", Short: "Write a post-mortem report for a case", Args: oneArg,
		Long: `Write a report for a case, or for the latest case of a node. It contains a timeline, each
workload's downtime and what contributed to it, the machine's readings, who did what, and the
configuration that was in effect. The report names pods, addresses and users, so review it before
you publish it.

In the Markdown report, the timeline is drawn as text, so you can paste it anywhere. With -o svg,
the command writes only the timeline, as an image.` + ownersHelp + exits,
		Example: `  # Report on the latest case of a node
  nodefence report node-3 > post-mortem.md

  # Report on a specific case
  nodefence report node-3-c9808f3396 -o table
  nodefence report node-3-c9808f3396 -o svg > timeline.svg`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.report(cmd.Context(), args[0], cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
		ValidArgsFunction: complete(&f.access, caseAndNodeNames),
	}
	f.add(cmd, "markdown", "table", "json", "yaml", "svg")
	return cmd
}
