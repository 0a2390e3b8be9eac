package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/internal/child"
	"github.com/nodefence/nodefence/test/internal/programs"
	"github.com/nodefence/nodefence/test/nodes/internal/artifacts"
	"github.com/nodefence/nodefence/test/nodes/internal/testbed"
)

// earlierCommit is the version from which the fault "upgrade" starts.
const earlierCommit = "8f2fe99c"

// launcher runs each job in a process and a network namespace of its own.
type launcher struct {
	out      string
	parallel int
	// template holds what all jobs have in common.
	template  job
	snapshots map[setup]string
}

// newLauncher builds everything that the selected faults need.
func newLauncher(ctx context.Context, o options, selected []fault) (*launcher, error) {
	out, err := filepath.Abs(o.out)
	if err != nil {
		return nil, err
	}
	l := &launcher{out: out, parallel: min(o.parallel, len(selected)), template: job{Random: o.random}, snapshots: map[setup]string{}}
	cache, err := artifacts.OpenCache(os.Stdout)
	if err != nil {
		return nil, err
	}
	var setups []setup
	for _, f := range selected {
		if !slices.Contains(setups, f.setup) {
			setups = append(setups, f.setup)
		}
	}
	if err := l.buildArtifacts(ctx, cache, o.commit, setups); err != nil {
		return nil, err
	}
	return l, l.buildSnapshots(ctx, cache, setups)
}

func (l *launcher) buildArtifacts(ctx context.Context, cache *artifacts.Cache, commit string, setups []setup) (err error) {
	// The control plane must have the kubelet's version.
	if err := os.Setenv(programs.Pinned, "1"); err != nil {
		return err
	}
	j := &l.template
	if j.Testbed.Binaries, err = controlplane.EnsureBinaries(ctx, os.Stdout); err != nil {
		return err
	}
	if j.Testbed.Disk, err = cache.Disk(ctx); err != nil {
		return err
	}
	j.Testbed.KVM = testbed.KVMWorks(ctx, j.Testbed.Disk)
	if !j.Testbed.KVM {
		fmt.Println("KVM does not work here, so the machines are emulated.")
	}
	ledger, err := cache.LedgerImage(ctx)
	if err != nil {
		return err
	}
	j.Testbed.Images = map[string]string{"ledger": ledger}
	if slices.ContainsFunc(setups, func(s setup) bool { return s != withoutNodefence }) {
		if j.Release, err = cache.Release(ctx, commit); err != nil {
			return err
		}
		j.Testbed.Images[currentImage] = j.Release.Image
	}
	if slices.Contains(setups, earlierVersion) {
		if j.Earlier, err = cache.Release(ctx, earlierCommit); err != nil {
			return err
		}
		j.Testbed.Images[earlierImage] = j.Earlier.Image
	}
	return nil
}

// buildSnapshots saves the booted cluster, and from that one snapshot for each setup.
func (l *launcher) buildSnapshots(ctx context.Context, cache *artifacts.Cache, setups []setup) error {
	bed := l.template.Testbed
	inputs, err := testbed.Definition(bed.KVM)
	if err != nil {
		return err
	}
	version, err := exec.CommandContext(ctx, testbed.QEMU, "--version").Output()
	if err != nil {
		return fmt.Errorf("%s --version: %w", testbed.QEMU, err)
	}
	build := func(s setup, from string, inputs ...string) (string, error) {
		return cache.Ensure("snapshot-"+string(s), inputs, func(dir string) error {
			j := l.template
			j.Setup, j.Testbed.Snapshot, j.SaveTo = s, from, dir
			return l.launch(ctx, "setup-"+string(s), j)
		})
	}
	from, err := build(booted, "", append(inputs, string(version), bed.Disk, bed.Images["ledger"])...)
	if err != nil {
		return err
	}
	var group errgroup.Group
	group.SetLimit(l.parallel)
	dirs := make([]string, len(setups))
	for i, s := range setups {
		group.Go(func() (err error) {
			dirs[i], err = build(s, from, from, l.template.release(s).Commit, configTemplate, writerManifest)
			return err
		})
	}
	err = group.Wait()
	for i, s := range setups {
		l.snapshots[s] = dirs[i]
	}
	return err
}

// runFault returns the result of a fault, and saves it.
func (l *launcher) runFault(ctx context.Context, f fault) result {
	j := l.template
	j.Fault, j.Setup, j.Testbed.Snapshot, j.Parallel = f.name, f.setup, l.snapshots[f.setup], l.parallel
	if err := l.launch(ctx, f.name, j); err != nil {
		return result{Fault: f.name, Error: err.Error()}
	}
	var r result
	if err := readJSON(filepath.Join(l.out, f.name, resultFile), &r); err != nil {
		return result{Fault: f.name, Error: err.Error()}
	}
	return r
}

// launch runs a job, and prints its timeline.
func (l *launcher) launch(ctx context.Context, name string, j job) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	j.Testbed.Dir = filepath.Join(l.out, name)
	path := filepath.Join(j.Testbed.Dir, "job.json")
	// Mkdir fails if the directory holds an earlier run.
	if err := errors.Join(os.MkdirAll(l.out, 0o755), os.Mkdir(j.Testbed.Dir, 0o755)); err != nil {
		return err
	}
	if err := writeJSON(path, j); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	// No proxy is reachable from the namespace.
	cmd.Env = append(os.Environ(), jobVariable+"="+path, "NO_PROXY=*", "no_proxy=*")
	child.IsolateNetwork(cmd)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 15 * time.Second
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	// Pdeathsig takes effect when the thread that started the child ends.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewReader(stdout); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		fmt.Printf("%-18s %s", name, line)
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w (the logs are in %s)\n%s", err, j.Testbed.Dir, &stderr)
	}
	return nil
}

func readJSON(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func writeJSON(path string, value any) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}
