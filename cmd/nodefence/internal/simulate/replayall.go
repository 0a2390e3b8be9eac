package simulate

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/controller/kube"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/journal"
)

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
	defer p.close()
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
	p.readNodes(ctx, cl)
	replayed := []inspect.Replayed{}
	leftOut := len(unreadable)
	for _, fc := range cases {
		decisions, err := journal.Read(fc.Status.ZippedJournal)
		changed, groupErr := p.apply(fc.Spec.NodeName, decisions)
		if err != nil || len(decisions) == 0 || groupErr != nil {
			leftOut++
			continue
		}
		replayed = append(replayed, inspect.ReplayChanged(fc.Name, decisions, changed)...)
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
