package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/stacked"
)

// stackedTrials describes what else the failed machine ran. The targets apply to the taint.
var stackedTrials = []struct {
	name, what string
	target     time.Duration
}{
	{"plain", "no leader of any component, and no API server that nodefence uses", 51 * time.Second},
	{"main", "the API server of nodefence's main connection", 51 * time.Second},
	{"lease", "the API server of its Lease connection", 51 * time.Second},
	{"dns2", "all DNS replicas", 51 * time.Second},
	{"all-but-leader", "the API server in use, DNS, and every leader but nodefence's", 51 * time.Second},
	{"leader", "nodefence's leader", 60 * time.Second},
	{"all", "all of these", 60 * time.Second},
	{"all+tuned", "all of these, with a tuned CSI attacher", 60 * time.Second},
}

// measureStacked cuts the power of one of three machines that also run the control plane. It keeps the logs of a failed trial.
func measureStacked(ctx context.Context, o options) (r result, err error) {
	if os.Geteuid() != 0 {
		return result{rows: []row{{what: "the stacked cluster needs root", value: "not measured"}}, printOnly: true}, nil
	}
	peers.Prepare(ctx, stacked.Tools...)
	base, err := stackedOptions(ctx, o.Program)
	if err != nil {
		return r, err
	}
	for _, t := range stackedTrials {
		if !strings.Contains(t.name, o.Settings) {
			continue
		}
		base.Trial = t.name
		tainted, running, err := repeatTrial(ctx, base, o)
		if ctx.Err() != nil {
			return r, errors.Join(ctx.Err(), os.RemoveAll(base.Logs))
		}
		if err != nil { // still measure the other trials
			fmt.Fprintln(os.Stderr, "bench:", err)
			r.add(row{what: t.name, value: "failed"})
			r.printOnly = true
			continue
		}
		w := failoverRow(t.name+": "+t.what, tainted, running)
		w.target, w.met = "tainted ≤ "+formatDuration(t.target), median(tainted) <= t.target
		r.add(w)
	}
	if r.printOnly {
		return r, nil
	}
	return r, os.RemoveAll(base.Logs)
}

func stackedOptions(ctx context.Context, program string) (o stacked.Options, err error) {
	o.Binaries, err = controlplane.EnsureBinaries(ctx, os.Stderr)
	if err != nil {
		return o, err
	}
	o.Logs, err = os.MkdirTemp("", "nodefence-stacked-")
	if err != nil {
		return o, err
	}
	if program == "" {
		o.Nodefence, err = controlplane.BuildNodefence(ctx, o.Logs, os.Stderr)
	} else {
		o.Nodefence, err = filepath.Abs(program)
	}
	return o, err
}

// repeatTrial returns the times of each power loss.
func repeatTrial(ctx context.Context, base stacked.Options, o options) (tainted, running []time.Duration, err error) {
	tainted = make([]time.Duration, o.Losses)
	running = make([]time.Duration, o.Losses)
	var g errgroup.Group
	g.SetLimit(max(1, o.Clusters))
	for i := range o.Losses {
		g.Go(func() error {
			one := base
			one.Logs = filepath.Join(base.Logs, fmt.Sprint(base.Trial, "-", i))
			one.Delay = phase(i, o.Losses)
			r, err := stacked.Run(ctx, one)
			if err != nil {
				return err
			}
			fmt.Fprintf(os.Stderr, "  %s: tainted after %s, running after %s\n", base.Trial, formatDuration(r.Tainted), formatDuration(r.Running))
			tainted[i] = r.Tainted
			running[i] = r.Running
			return nil
		})
	}
	return tainted, running, g.Wait()
}
