package view

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
)

// report writes the report of the case with the given name, or else of the latest case of the node with that name.
func (f *namespaceFlags) report(ctx context.Context, name string, out, errs io.Writer) error {
	if f.namespaced() {
		o, err := f.outages(ctx, errs)
		if err != nil {
			return err
		}
		o = o.Only(inspect.OutageFilter{Case: resolveCaseName(o, name)})
		if len(o.Down)+len(o.Over) == 0 {
			return fmt.Errorf("no workload in namespace %s was affected by a case or node named %s; to list outages, run: nodefence history --namespace %s", o.Namespace, name, o.Namespace)
		}
		return f.Show(out, o.ReportDocument(), o)
	}
	if err := f.Validate(); err != nil {
		return err
	}
	fc, err := f.findCase(ctx, name, errs)
	if err != nil {
		return suggestServer(err)
	}
	r := inspect.ReportOf(fc)
	return f.Show(out, r.Document().WithDiagram(inspect.CaseDiagram(fc, time.Now())), r)
}

// findCase returns the case with the given name, or else the latest case of the node with that name.
func (f *namespaceFlags) findCase(ctx context.Context, name string, errs io.Writer) (*v1alpha1.FencingCase, error) {
	defer cli.ShowWaiting(errs, "reading the case")()
	cl, err := cli.Connect(ctx, &f.Access)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	client := kube.NewCaseClient(cl.Dynamic)
	fc, err := client.Get(ctx, name)
	if apierrors.IsNotFound(err) {
		var past snapshot
		if past, err = readHistory(ctx, cl); err != nil {
			return nil, err
		}
		latest := latestCase(past.cases, name)
		if latest == nil {
			return nil, fmt.Errorf("found no case named %q and no case for a node with that name; to list cases, run nodefence status or nodefence history", name)
		}
		fc, err = client.Get(ctx, latest.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("read case %s: %w", name, err)
	}
	return fc, nil
}

// latestCase returns the open case of a node, or else the one that was opened last. It returns nil if there is none.
func latestCase(all []*v1alpha1.FencingCase, node string) (latest *v1alpha1.FencingCase) {
	open := func(fc *v1alpha1.FencingCase) bool { return fc.Status.State != fencing.Closed.String() }
	opened := func(fc *v1alpha1.FencingCase) time.Time {
		if fc.Status.OpenedAt == nil {
			return time.Time{}
		}
		return fc.Status.OpenedAt.Time
	}
	for _, fc := range all {
		if fc.Spec.NodeName != node {
			continue
		}
		if latest == nil || open(fc) && !open(latest) || open(fc) == open(latest) && opened(fc).After(opened(latest)) {
			latest = fc
		}
	}
	return latest
}

// resolveCaseName resolves the name of a node to its latest case among the outages. Any other name is returned unchanged.
func resolveCaseName(o inspect.Outages, name string) string {
	found := name
	var latest time.Time
	for _, w := range slices.Concat(o.Down, o.Over) {
		if w.Case == name {
			return name
		}
		if w.Node == name && !w.DownSince.Before(latest) {
			found, latest = w.Case, w.DownSince
		}
	}
	return found
}

// NewReportCommand returns the report command.
func NewReportCommand() *cobra.Command {
	f := namespaceFlags{}
	cmd := &cobra.Command{
		Use: "report CASE|NODE", Short: "Write a post-mortem report for a case", Args: cli.OneArg,
		Long: `Write a report for a case, or for the latest case of a node. It contains a timeline, each
workload's downtime and what contributed to it, the machine's readings, who did what, and the
configuration that was in effect. The report names pods, addresses and users, so review it before
you publish it.

In the Markdown report, the timeline is drawn as text, so you can paste it anywhere. With -o svg,
the command writes only the timeline, as an image.` + namespaceHelp + cli.ViewExitHelp,
		Example: `  # Report on the latest case of a node
  nodefence report node-3 > post-mortem.md

  # Report on a specific case
  nodefence report node-3-c9808f3396 -o table
  nodefence report node-3-c9808f3396 -o svg > timeline.svg`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.report(cmd.Context(), args[0], cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
		ValidArgsFunction: cli.Complete(&f.Access, cli.CaseAndNodeNames),
	}
	f.add(cmd, "markdown", "table", "json", "yaml", "svg")
	return cmd
}
