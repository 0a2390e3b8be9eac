// Command runtests implements `make test`, `make test-integration` (-integration) and `make nightly`
// (-nightly [PART]). It runs go test, and prints one line per package, then the failures, then the totals.
// The summary names every test that lacked a third-party program.
//
// It imports no other module, so that the first run shows its progress within seconds.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/internal/programs"
)

func main() { os.Exit(status()) }

func status() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "runtests:", err)
		return 1
	}
	return 0
}

func run(ctx context.Context, args []string) error {
	steps, err := choose(args)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "nft-") // The name is short because Unix socket paths have a length limit.
	if err != nil {
		return err
	}
	defer remove(dir)
	// Some programs run as an unprivileged user, who must be able to reach their files.
	if err := os.Chmod(dir, 0o711); err != nil {
		return err
	}
	// Interrupted tests cannot clean up, so keep all their temporary files in this directory.
	if err := os.Setenv("TMPDIR", dir); err != nil {
		return err
	}
	if slices.ContainsFunc(steps, func(s step) bool { return s.tag == integrationTag }) {
		if err := prepareControlPlane(ctx, dir); err != nil {
			return err
		}
	}
	r := newReport(os.Stdout)
	for _, s := range steps {
		if ctx.Err() == nil {
			err = errors.Join(err, s.execute(ctx, r))
		}
	}
	return errors.Join(err, context.Cause(ctx), r.close())
}

// choose returns the plan for the command line.
func choose(args []string) ([]step, error) {
	if len(args) == 0 {
		return unit, nil
	}
	tests, err := findTests(os.DirFS("."))
	if err != nil {
		return nil, err
	}
	switch args[0] {
	case "-integration":
		return integration(tests), nil
	case "-nightly":
		return nightly(tests, strings.Join(args[1:], " "))
	}
	return nil, errors.New("usage: runtests [-integration | -nightly [PART]]")
}

// prepareControlPlane installs or builds Kubernetes and nodefence, which the first test would otherwise do without
// showing any progress. Each test installs the other programs that it needs.
func prepareControlPlane(ctx context.Context, dir string) error {
	selection, err := programs.Select(ctx, os.Stdout)
	if err != nil {
		return err
	}
	if _, err := selection.Build(ctx, os.Stdout); err != nil {
		return err
	}
	// Tests share this binary, because it takes each one seconds to find that the binary is current.
	fmt.Println("Building nodefence ...")
	binary, err := programs.BuildNodefence(ctx, dir, os.Stdout)
	if err != nil {
		return err
	}
	return os.Setenv(programs.Built, binary)
}

// execute compiles and runs the step's tests, and adds their results to r.
func (s step) execute(ctx context.Context, r *report) error {
	dir := "./" + s.module
	build := append([]string{"-tags=" + s.tag, fmt.Sprint("-race=", s.race)}, s.packages...)
	var env []string
	if s.race {
		env = append(env, "CGO_ENABLED=1")
	}
	// Trade memory for CPU time, except where nodefence must collect garbage as it does for users.
	if os.Getenv("GOGC") == "" && !slices.Contains(s.packages, "./test/e2e") {
		env = append(env, "GOGC=400")
	}
	// Compile first, to show progress, and because a step's -p would start more compilers than there are CPUs.
	fmt.Println("Compiling the tests ...")
	err := programs.Compile(ctx, os.Stdout, dir, env, "list", append([]string{"-export", "-test"}, build...)...)
	if err != nil {
		return fmt.Errorf("compile the tests: %w", err)
	}
	fmt.Println("Running the tests ...")
	args := []string{"test", "-json", "-vet=off", "-timeout=60m", "-run=" + s.run, "-skip=" + s.skip}
	cmd := exec.CommandContext(ctx, "go", slices.Concat(args, build, strings.Fields(s.flags))...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	// The tests receive Ctrl-C only once, from runtests, so that they can clean up.
	programs.OwnGroup(cmd)
	events, output := io.Pipe()
	cmd.Stdout = output
	cmd.Stderr = os.Stderr
	go func() { _ = output.CloseWithError(cmd.Run()) }()
	if err := r.read(events); err != nil {
		return fmt.Errorf("go test: %w", err)
	}
	return nil
}

// remove deletes the tests' files. It retries, because the child processes of an interrupted test
// may keep writing briefly before they exit.
func remove(dir string) {
	for range 20 {
		if os.RemoveAll(dir) == nil {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Fprintln(os.Stderr, "runtests: could not remove", dir)
}
