package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/controller/inspect"
	"github.com/nodefence/nodefence/controller/kube"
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
		fmt.Fprintf(errs, "warning: left out, because it cannot be read: %v\n", why)
	}
	return s.view(time.Now()), hintAtPage(err)
}

func newStatusCommand() *cobra.Command {
	f := ownerFlags{}
	watch := false
	cmd := &cobra.Command{
		Use: "status", Short: "Show the fleet, open cases and what comes next", Args: cobra.NoArgs,
		Long: `Shows how many nodes of each group are Ready and could be fenced, which cases are open,
why they are held and what to do, which machines could not be fenced if they failed now,
which nodes are left alone, and which notifications do not arrive.` + ownersHelp + exits,
		Example: `  nodefence status
  nodefence status --watch
  nodefence status -o json
  nodefence status -n shop --server https://nodefence.example.com`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return watchStatus(cmd.Context(), &f.viewFlags, cmd.OutOrStdout())
			}
			if f.forOwners() {
				o, err := f.outages(cmd.Context(), cmd.ErrOrStderr())
				if err != nil {
					return err
				}
				return f.show(cmd.OutOrStdout(), o.StatusPage(), o)
			}
			c, err := f.look(cmd.Context(), cmd.ErrOrStderr(), (*cluster).readPresent)
			if err != nil {
				return err
			}
			s := c.Status()
			return f.show(cmd.OutOrStdout(), s.Page(c.Now), s)
		},
	}
	f.add(cmd, tables...)
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "show it again whenever something changes, until it is stopped")
	cmd.MarkFlagsMutuallyExclusive("watch", "namespace")
	cmd.MarkFlagsMutuallyExclusive("watch", "server")
	return cmd
}

func newExplainCommand() *cobra.Command {
	f := viewFlags{}
	cmd := &cobra.Command{
		Use: "explain NODE", Short: "Say why a node was fenced, or why not", Args: cobra.ExactArgs(1),
		Long: `Says why a node was fenced or not: what each rule of safety said when that was decided,
and by what evidence (docs/safety.md has the rules). What happened is drawn above that. Of a
node that is well it says what would happen if it failed now.` + exits,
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
		Use: "history", Short: "List closed cases, the newest first", Args: cobra.NoArgs,
		Long: `Lists the closed cases that are kept, as records in the configuration has it: what was
done about which node, and how long it took.` + ownersHelp + exits,
		Example: `  nodefence history --since 168h
  nodefence history --node node-3 -o yaml
  nodefence history -n shop --workload statefulset/db`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if since < 0 {
				return fmt.Errorf("--since: %s lies in the future; give a time such as 24h", since)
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
	fl.StringVar(&filter.Node, "node", "", "only cases of this node")
	fl.StringVar(&filter.Group, "group", "", "only cases of this group of the configuration")
	fl.DurationVar(&since, "since", 0, "only cases that were closed within this time, such as 24h")
	fl.StringVar(&workload, "workload", "", "only outages of this workload of the namespace, such as statefulset/db")
	cmd.MarkFlagsMutuallyExclusive("group", "namespace")
	cmd.MarkFlagsMutuallyExclusive("group", "server")
	cmd.MarkFlagsMutuallyExclusive("group", "workload")
	_ = cmd.RegisterFlagCompletionFunc("node", complete(&f.access, nodeNames)) // the flag is there
	return cmd
}

func newReportCommand() *cobra.Command {
	f := ownerFlags{}
	cmd := &cobra.Command{
		Use: "report CASE", Short: "Write everything about a case, for a post-mortem", Args: cobra.ExactArgs(1),
		Long: `Draws the case on one axis of time and writes what happened and when, how long each workload was
down and where the time went, what the machine said, who did what, and the configuration that was
in force. Pods, addresses and persons are named in it: look before you publish it.

In the document the picture is made of letters, which are shown wherever one is pasted; with
"-o svg" it is a file of its own.` + ownersHelp + exits,
		Example: `  nodefence report node-3-c9808f3396 > post-mortem.md
  nodefence report node-3-c9808f3396 -o svg > picture.svg
  nodefence report node-3-c9808f3396 -o table`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.forOwners() {
				o, err := f.outages(cmd.Context(), cmd.ErrOrStderr())
				if err != nil {
					return err
				}
				o = o.Only(inspect.OutageFilter{Case: args[0]})
				if len(o.Down)+len(o.Over) == 0 {
					return fmt.Errorf("no workload in %s was hit by a case %s (nodefence history --namespace %s lists those that were)", o.Namespace, args[0], o.Namespace)
				}
				return f.show(cmd.OutOrStdout(), o.ReportPage(), o)
			}
			if err := f.validate(); err != nil {
				return err
			}
			defer waiting(cmd.ErrOrStderr(), "reading the case")()
			ctx, cancel := context.WithTimeout(cmd.Context(), lookWithin)
			defer cancel()
			cl, err := connectAs(ctx, &f.access)
			if err != nil {
				return err
			}
			fc, err := kube.NewCaseClient(cl.dynamic).Get(ctx, args[0])
			if err != nil {
				return hintAtPage(fmt.Errorf("read case %s (nodefence history and nodefence status list them): %w", args[0], err))
			}
			r := inspect.ReportOf(fc)
			return f.show(cmd.OutOrStdout(), r.Page().Illustrated(inspect.Picture(fc, time.Now())), r)
		},
		ValidArgsFunction: complete(&f.access, caseNames),
	}
	f.add(cmd, "markdown", "table", "json", "yaml", "svg")
	return cmd
}
