package watchdog

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/providers"
	"github.com/nodefence/nodefence/providers/watchdog/protocol"
)

// agentStatus is one agent's entry in the output of watchdog status.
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
		why = cmp.Or(why, r.WhyTooFewPeers(renewals))
		if why == "" {
			a.BoundSeconds = a.Statement.Bound().Seconds()
		}
		a.Why = providers.Sanitize(cmp.Or(why, a.Statement.Caution))
	}
	return all
}

func newStatusCommand() *cobra.Command {
	var f cli.ViewFlags
	cmd := &cobra.Command{
		Use: "status", Short: "Show which watchdogs are armed, and why the others are not", Args: cli.NoArgs,
		Long: `Show the status that each node's watchdog agent reports. You need permission to list Leases in
the namespace nodefence-watchdog.` + cli.ViewExitHelp,
		Example: `  nodefence watchdog status`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.Validate(); err != nil {
				return err
			}
			cl, err := cli.Connect(cmd.Context(), &f.Access)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), cli.ReadTimeout)
			defer cancel()
			leases, err := cl.API.CoordinationV1().Leases(protocol.Namespace).List(ctx, metav1.ListOptions{})
			if err != nil {
				return fmt.Errorf("list the agents' Leases: %w", err)
			}
			all := statusOfAgents(leases.Items, time.Now())
			return f.Show(cmd.OutOrStdout(), agentsDocument(all), all)
		},
	}
	f.AddFlags(cmd, cli.TableFormats...)
	return cmd
}

func agentsDocument(all []agentStatus) document.Document {
	if len(all) == 0 {
		return document.Document{{Text: []string{"No watchdog agent has run yet. To install the agents, set the Helm value watchdog.enabled or, without Helm, run: nodefence watchdog manifests --image IMAGE | kubectl apply -f -"}}}
	}
	table := document.Section{Head: []string{"node", "armed", "bound", "peers", "problem"}}
	for i := range all {
		a := &all[i]
		bound := ""
		if a.BoundSeconds > 0 {
			bound = a.Statement.Bound().String()
		}
		table.Rows = append(table.Rows, document.Row{Cells: []string{a.Node, cli.YesNo(a.Statement.Armed), cli.OrDash(bound), fmt.Sprint(len(a.Statement.Peers)), cli.OrDash(a.Why)}})
	}
	return document.Document{table}
}
