// Command runtests is `make test`, and with -nightly `make nightly`: it prepares what the tests need, runs
// them with visible progress, and closes with a summary that names every test
// that did not run. Under CI a test that did not run is a failure.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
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
	if err := compileOnce(); err != nil {
		return err
	}
	if err := prepareControlPlane(ctx); err != nil {
		return fmt.Errorf("build the control plane: %w", err)
	}
	dir, err := os.MkdirTemp("", "nft-") // short: unix sockets lie below it
	if err != nil {
		return err
	}
	defer remove(dir)
	// Some programs run as a user without rights, who has to come to what is theirs.
	if err := os.Chmod(dir, 0o711); err != nil {
		return err
	}
	// Tests that are interrupted cannot remove what they wrote: all of it lies here.
	if err := os.Setenv("TMPDIR", dir); err != nil {
		return err
	}
	notRun := filepath.Join(dir, "not-run")
	p, err := choose(ctx, args)
	if err != nil {
		return err
	}
	if err := p.compile(ctx); err != nil {
		return err
	}
	if err := buildOnce(ctx, dir); err != nil {
		return err
	}
	r := newReport(os.Stdout)
	testErr := p.run(ctx, r, notRun)
	missing := readLines(notRun)
	r.close(missing)
	switch {
	case testErr != nil:
		return testErr
	case r.failed > 0:
		return fmt.Errorf("%d tests failed", r.failed)
	case r.passed == 0:
		return errors.New("no tests ran")
	case len(missing) > 0 && os.Getenv("CI") != "":
		return fmt.Errorf("%d tests did not run, which is a failure when CI is set", len(missing))
	}
	return nil
}

// compileOnce has tests compiled as Kubernetes is, also without make: else what they share is compiled twice.
func compileOnce() error {
	flags := os.Getenv("GOFLAGS")
	// Not twice: go matches each pattern against each package of each test, which takes seconds.
	if ours := strings.Join(controlplane.GoFlags(), " "); !strings.Contains(flags, ours) {
		flags = ours + " " + flags
	}
	return errors.Join(os.Setenv("CGO_ENABLED", "0"), os.Setenv("GOFLAGS", flags))
}

// prepareControlPlane fetches the modules of the tests meanwhile: by itself, that would leave the processors idle.
func prepareControlPlane(ctx context.Context) error {
	fmt.Println("Preparing the Kubernetes control plane (built once, then cached) ...")
	var fetching sync.WaitGroup
	defer fetching.Wait()
	meanwhile, stop := context.WithCancel(ctx)
	defer stop()
	fetching.Go(func() {
		_ = command(meanwhile, "list", "-deps", "-test", "./...").Run() // the compiler tries again, and says what fails
	})
	_, err := controlplane.EnsureBinaries(ctx, os.Stdout)
	return err
}

// buildOnce builds the program for all tests that run it: for each to find that it is up to date takes seconds.
func buildOnce(ctx context.Context, dir string) error {
	binary, err := controlplane.BuildNodefence(ctx, dir, os.Stdout)
	if err != nil {
		return err
	}
	return os.Setenv(controlplane.Built, binary)
}

// remove removes the tests' files. Processes that an interrupted test has started
// end with it, and may write for a moment still.
func remove(dir string) {
	for range 20 {
		if os.RemoveAll(dir) == nil {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Fprintln(os.Stderr, "runtests: could not remove", dir)
}

func command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	// Its own group, so that Ctrl-C reaches it once, from here, and tests clean up.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = 20 * time.Second
	return cmd
}

func goTest(ctx context.Context, r *report, env []string, args ...string) error {
	pr, pw := io.Pipe()
	failures := make(chan int)
	go func() { failures <- r.read(pr) }()
	cmd := command(ctx, args...)
	cmd.Env = env
	cmd.Stdout = pw
	cmd.Stderr = os.Stderr
	err := cmd.Run()
	_ = pw.Close() // the reader sees the end; a pipe's close cannot fail
	failed := <-failures
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || failed == 0) {
		return fmt.Errorf("go test: %w", err)
	}
	return nil
}

func readLines(path string) []string {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil // nothing was left out
	}
	return strings.FieldsFunc(string(b), func(c rune) bool { return c == '\n' })
}
