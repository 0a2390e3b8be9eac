package simulate

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/fencing/scenario"
)

type replayFlags struct {
	cli.ViewFlags
	config, save string
	decision     int
}

// NewReplayCommand returns the replay command.
func NewReplayCommand() *cobra.Command {
	f := replayFlags{}
	cmd := &cobra.Command{
		Use: "replay [CASE|FILE]", Short: "Replay a case's recorded decisions and show which would now differ", Args: cli.OptionalArg,
		Long: `Run a case's recorded policy and observations through this version's decision logic. The output
shows each decision that differs, and the rule in docs/safety.md that is responsible. Each
decision starts from the case as it was at that time. With --config, the replay uses the policy
that this configuration sets for the case's group. It then also reports a reboot that a shorter
proof window would have proved off, or would have outlasted by at most one proof.interval.

Without an argument, the command replays all retained cases and shows the first difference in
each. Run it before you change a policy or upgrade nodefence.

The case is read from the cluster, or from a file that kubectl get fencingcase -o yaml prints. The
file name must end in .yaml, .yml or .json. Use - for standard input.

With --save, the decisions are written to a scenario file. Run it with nodefence simulate --verify
to turn a real decision into a test (see docs/scenarios.md).

Exit status: 0 if all decisions are the same; 2 if one differs; 1 if the case could not be read
or has no recorded decisions.`,
		Example: `  nodefence replay node-3-c9808f3396
  nodefence replay node-3-c9808f3396 --config new.yaml
  nodefence replay --config new.yaml
  nodefence replay case.yaml --decision 7 --save taint-too-early.txt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			if len(args) == 0 {
				return f.runAll(ctx, cmd.OutOrStdout(), cmd.ErrOrStderr())
			}
			return cli.Interruptible(ctx, func() error {
				return f.run(ctx, args[0], cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
			})
		},
		ValidArgsFunction: cli.Complete(&f.Access, cli.CaseNames),
	}
	f.AddFlags(cmd, cli.TableFormats...)
	fl := cmd.Flags()
	fl.StringVar(&f.config, "config", "", "replay with the policy in this configuration file")
	fl.StringVar(&f.save, "save", "", "save the decisions to this scenario file, which must not exist yet")
	fl.IntVar(&f.decision, "decision", 0, "replay only the decision with this number (default: all)")
	return cmd
}

func (f *replayFlags) run(ctx context.Context, name string, in io.Reader, out, errs io.Writer) error {
	if err := f.Validate(); err != nil {
		return err
	}
	p, err := f.policies()
	if err != nil {
		return err
	}
	defer p.close()
	fc, err := f.read(ctx, name, p, in, errs)
	if err != nil {
		return err
	}
	decisions, err := journal.Read(fc.Status.ZippedJournal)
	switch {
	case err != nil:
		return fmt.Errorf("case %s: %w", fc.Name, err)
	case len(decisions) == 0:
		return fmt.Errorf("case %s has no journal; an older version wrote it, or only its summary is retained", fc.Name)
	case f.decision < 0 || f.decision > len(decisions):
		return fmt.Errorf("--decision: is %d, but the case has %d decisions", f.decision, len(decisions))
	}
	changed, err := p.apply(fc.Spec.NodeName, decisions)
	if err != nil {
		return err
	}
	replayed := inspect.ReplayChanged(fc.Name, decisions, changed)
	if f.decision > 0 {
		replayed = replayed[f.decision-1 : f.decision]
		changed = changed[f.decision-1 : f.decision]
	}
	if f.save != "" {
		if err := saveScenario(f.save, fc, changed); err != nil {
			return err
		}
	}
	if err := f.Show(out, inspect.ReplayDocument(replayed), replayed); err != nil {
		return err
	}
	return replayStatus(replayed)
}

// read returns the case from a file or from the cluster. In the latter case, p reads the Nodes too.
func (f *replayFlags) read(ctx context.Context, name string, p *policies, in io.Reader, errs io.Writer) (*v1alpha1.FencingCase, error) {
	if name != "-" && !slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name))) {
		defer cli.ShowWaiting(errs, "reading the case")()
		cl, err := cli.Connect(ctx, &f.Access)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
		defer cancel()
		fc, err := kube.NewCaseClient(cl.Dynamic).Get(ctx, name)
		if err != nil {
			return nil, fmt.Errorf("read case %s (to list cases, run nodefence status or nodefence history): %w", name, err)
		}
		p.readNodes(ctx, cl)
		return fc, nil
	}
	body, err := cli.ReadText(name, in, cli.MaxCaseBytes)
	if err != nil {
		return nil, err
	}
	fc := &v1alpha1.FencingCase{}
	if err := yaml.Unmarshal(body, fc); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if fc.Kind != "FencingCase" {
		return nil, fmt.Errorf("%s: has kind %q, but must be one FencingCase; export it with kubectl get fencingcase NAME -o yaml", name, fc.Kind)
	}
	return fc, nil
}

// saveScenario writes decisions to a new scenario file.
func saveScenario(path string, fc *v1alpha1.FencingCase, decisions []journal.Decision) error {
	var b strings.Builder
	for i, d := range decisions {
		if i > 0 {
			b.WriteString("\n")
		}
		text, err := scenario.Recorded(fmt.Sprintf("Case %s of node %s, recorded at %s.", fc.Name, fc.Spec.NodeName, d.Observation.Now.UTC().Format("2006-01-02 15:04:05")), d)
		if err != nil {
			return fmt.Errorf("write a scenario of case %s: %w", fc.Name, err)
		}
		b.WriteString(text)
	}
	return cli.CreateFile(path, []byte(b.String()), 0o600)
}
