//go:build integration

package stacked

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/peers"
)

var (
	trials = flag.String("trials", "disk+main,partition+all,rolling+api,main+return,lease,all-but-leader,all,leader+dns1,defaults+dns2,balancer,outage,leader+outage",
		"comma-separated trials, each of which joins words from trial.go with +")
	binary = flag.String("program", "", "absolute path of the nodefence binary to test (default: built from this tree)")
	logs   = flag.String("logs", "", "absolute path of a directory that keeps the logs")
)

func TestMain(m *testing.M) {
	Serve()
	m.Run()
}

// TestTrials checks the outcome of each trial. The benchmark compares the times with their targets.
func TestTrials(t *testing.T) {
	for _, tool := range Tools {
		peers.Require(t, tool)
	}
	binaries, err := controlplane.EnsureBinaries(t.Context(), t.Output())
	if err != nil {
		t.Fatal(err)
	}
	program := *binary
	if program == "" {
		program, err = controlplane.BuildNodefence(t.Context(), t.TempDir(), t.Output())
		if err != nil {
			t.Fatal(err)
		}
	}
	for name := range strings.SplitSeq(*trials, ",") {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if *logs != "" {
				dir = filepath.Join(*logs, filepath.Base(t.Name()))
			}
			r, err := Run(t.Context(), Options{Trial: name, Binaries: binaries, Nodefence: program, Logs: dir})
			if err != nil {
				timeline, _ := os.ReadFile(filepath.Join(dir, "timeline.log")) // A trial that did not start has none.
				t.Fatalf("%v\n%s", err, timeline)
			}
			if r.Tainted > 0 {
				t.Logf("tainted after %.1f s, running after %.1f s", r.Tainted.Seconds(), r.Running.Seconds())
			}
		})
	}
}
