package simulate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/config"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/journal"
	"github.com/nodefence/nodefence/providers/all"
)

// policies maps groups to the policies for a replay. A nil map keeps the recorded policies.
type policies map[string]fencing.Policy

func (f *replayFlags) policies() (policies, error) {
	if f.config == "" {
		return nil, nil
	}
	cfg, err := config.LoadOnWorkstation(f.config, all.Registry())
	if err != nil {
		return nil, fmt.Errorf("configuration %s: %w", f.config, err)
	}
	defer cfg.Close()
	p := policies{}
	for i := range cfg.Groups {
		p[cfg.Groups[i].Name] = cfg.Groups[i].Policy()
	}
	return p, nil
}

// apply replaces the recorded policies. It returns an error for a group that the configuration
// lacks.
func (p policies) apply(decisions []journal.Decision) error {
	for i := range decisions {
		group := decisions[i].Policy.Group
		policy, known := p[group]
		if p != nil && !known {
			return fmt.Errorf("the configuration has no group %q, which the case belongs to", group)
		}
		if known {
			decisions[i].Policy = policy
		}
	}
	return nil
}

// runAll replays all retained cases.
func (f *replayFlags) runAll(ctx context.Context, out, errs io.Writer) error {
	if f.save != "" || f.decision != 0 {
		return errors.New("missing argument CASE: --save and --decision apply to a single case")
	}
	if err := f.Validate(); err != nil {
		return err
	}
	p, err := f.policies()
	if err != nil {
		return err
	}
	defer cli.ShowWaiting(errs, "reading the cases")()
	cl, err := cli.Connect(ctx, &f.Access)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cli.ReadTimeout)
	defer cancel()
	cases, err := kube.NewCaseClient(cl.Dynamic).List(ctx)
	unreadable, err := kube.SplitUnreadable(err)
	if err != nil {
		return cli.ExplainNotInstalled(err)
	}
	replayed := []inspect.Replayed{}
	leftOut := len(unreadable)
	for _, fc := range cases {
		decisions, err := journal.Read(fc.Status.ZippedJournal)
		if err != nil || len(decisions) == 0 || p.apply(decisions) != nil {
			leftOut++
			continue
		}
		replayed = append(replayed, inspect.Replay(fc.Name, decisions)...)
	}
	if err := f.Show(out, inspect.ReplayAllDocument(replayed, leftOut), replayed); err != nil {
		return err
	}
	return replayStatus(replayed)
}

// replayStatus returns exit status 2 if any decision differs.
func replayStatus(replayed []inspect.Replayed) error {
	if slices.ContainsFunc(replayed, func(r inspect.Replayed) bool { return !r.Same }) {
		return cli.ExitStatus(cli.ExitFindings)
	}
	return nil
}
