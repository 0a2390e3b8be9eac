package view

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/view/inspect"
)

// NewHistoryCommand returns the history command.
func NewHistoryCommand() *cobra.Command {
	f := namespaceFlags{}
	filter := inspect.Filter{}
	workload := ""
	since := time.Duration(0)
	cmd := &cobra.Command{
		Use: "history", Short: "List closed cases, newest first", Args: cli.NoArgs,
		Long: `List the closed cases: what nodefence did about each node, and how long it took. The records
section of the configuration sets how long cases are retained.` + namespaceHelp + cli.ViewExitHelp,
		Example: `  nodefence history --since 7d
  nodefence history --node node-3 -o yaml
  nodefence history -n shop --workload statefulset/db`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if since < 0 {
				return fmt.Errorf("--since: %s is negative; use a duration such as 24h or 7d", since)
			}
			if f.namespaced() || workload != "" {
				o, err := f.outages(cmd.Context(), cmd.ErrOrStderr())
				if err != nil {
					return err
				}
				only := inspect.OutageFilter{Workload: workload, Node: filter.Node}
				if since > 0 {
					only.Since = o.AsOf.Add(-since)
				}
				o = o.Only(only)
				return f.Show(cmd.OutOrStdout(), o.HistoryDocument(), o)
			}
			c, err := loadCluster(cmd.Context(), &f.ViewFlags, cmd.ErrOrStderr(), readHistory)
			if err != nil {
				return err
			}
			if since > 0 {
				filter.Since = c.Now.Add(-since)
			}
			past := c.History(filter)
			return f.Show(cmd.OutOrStdout(), inspect.HistoryDocument(past), past)
		},
	}
	f.add(cmd, cli.TableFormats...)
	fl := cmd.Flags()
	fl.StringVar(&filter.Node, "node", "", "show only cases of this node")
	fl.StringVar(&filter.Group, "group", "", "show only cases of this configuration group")
	fl.DurationVar(&since, "since", 0, "show only cases closed within this duration, such as 24h or 7d")
	fl.StringVar(&workload, "workload", "", "show only outages of this workload in the namespace, such as statefulset/db")
	cmd.MarkFlagsMutuallyExclusive("group", "namespace")
	cmd.MarkFlagsMutuallyExclusive("group", "server")
	cmd.MarkFlagsMutuallyExclusive("group", "workload")
	_ = cmd.RegisterFlagCompletionFunc("node", cli.Complete(&f.Access, cli.NodeNames)) // cannot fail: the flag exists
	return cmd
}
