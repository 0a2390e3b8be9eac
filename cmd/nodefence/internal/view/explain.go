package view

import (
	"github.com/spf13/cobra"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
)

// NewExplainCommand returns the explain command.
func NewExplainCommand() *cobra.Command {
	f := cli.ViewFlags{}
	cmd := &cobra.Command{
		Use: "explain NODE", Short: "Explain why a node was or was not fenced", Args: cli.OneArg,
		Long: `Explain why a node was or was not fenced. The output shows a timeline, followed by the result of
each safety rule at the time of the decision and the evidence for it (see docs/safety.md). For a
healthy node, it shows what would happen if the node failed now.` + cli.ViewExitHelp,
		Example: `  nodefence explain node-3`,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := loadCluster(cmd.Context(), &f, cmd.ErrOrStderr(), readAll)
			if err != nil {
				return err
			}
			e, err := c.Explain(args[0])
			if err != nil {
				return err
			}
			cluster := cli.ClusterOf(cmd.OutOrStdout())
			e.Answer = cluster.AddFlagsToEach(e.Answer)
			e.IfItFailed = cluster.AddFlagsToEach(e.IfItFailed)
			return f.Show(cmd.OutOrStdout(), e.Document(), e)
		},
		ValidArgsFunction: cli.Complete(&f.Access, cli.NodeNames),
	}
	f.AddFlags(cmd, cli.TableFormats...)
	return cmd
}
