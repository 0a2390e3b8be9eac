package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/nodes/internal/artifacts"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// stepTimeout limits each command and each wait.
const stepTimeout = 10 * time.Minute

// run is a job in progress. The first failure cancels ctx, and all later steps then do nothing, so
// setups and faults are written without error handling.
type run struct {
	job
	ctx     context.Context
	fail    context.CancelCauseFunc
	log     *log.Logger
	bed     *testbed.Testbed
	dynamic dynamic.Interface
	seen    observations

	// began is the time of the fault, and writer the writer at that time.
	began  time.Time
	writer string
}

func (r *run) logf(format string, args ...any) { r.log.Printf(format, args...) }

// do performs a step.
func (r *run) do(what string, step func(context.Context) error) { r.doWithin(stepTimeout, what, step) }

func (r *run) doWithin(limit time.Duration, what string, step func(context.Context) error) {
	if r.ctx.Err() != nil {
		return
	}
	r.logf("* %s", what)
	ctx, cancel := context.WithTimeout(r.ctx, limit)
	defer cancel()
	if err := step(ctx); err != nil {
		r.fail(fmt.Errorf("%s: %w", what, err))
	}
}

// await waits until condition returns nil.
func (r *run) await(what string, condition func(context.Context) error) {
	r.do("wait until "+what, func(ctx context.Context) error {
		return testbed.Await(ctx, func() error { return condition(ctx) })
	})
}

// watchFor waits for d, while the observer checks for unsafe taints.
func (r *run) watchFor(d time.Duration) {
	if r.ctx.Err() != nil {
		return
	}
	r.logf("* watch for %s", d)
	select {
	case <-r.ctx.Done():
	case <-time.After(d):
	}
}

// command returns a shell command that runs as the cluster's administrator, with a release's
// nodefence in its PATH.
func (r *run) command(ctx context.Context, release artifacts.Release, line string) *exec.Cmd {
	path := []string{r.Testbed.Binaries.Dir, os.Getenv("PATH")}
	if release.Binary != "" {
		path = append([]string{filepath.Dir(release.Binary)}, path...)
	}
	cmd := exec.CommandContext(ctx, "bash", "-o", "pipefail", "-ec", line)
	cmd.Dir = r.Testbed.Dir
	cmd.Env = append(os.Environ(), "PATH="+strings.Join(path, ":"), "KUBECONFIG="+r.bed.Kubeconfig, "HOME="+filepath.Dir(r.bed.Kubeconfig))
	controlplane.OwnGroup(cmd)
	return cmd
}

// shell runs a command line with the nodefence under test.
func (r *run) shell(line string) { r.shellWith(r.Release, line) }

// shellWith runs a command line, and appends its output to commands.log.
func (r *run) shellWith(release artifacts.Release, line string) {
	r.do("$ "+line, func(ctx context.Context) error {
		out, err := r.command(ctx, release, line).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w\n%s", err, out)
		}
		file, err := os.OpenFile(filepath.Join(r.Testbed.Dir, "commands.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(file, "$ %s\n%s\n", line, out)
		return errors.Join(err, file.Close())
	})
}
