// Command runtests implements `make test` and, with -nightly [PART], `make nightly`. It prepares the tests'
// dependencies, runs the tests and reports their progress. Its summary names every test that did not run.
// In CI, such a test is a failure.
//
// It must not import client-go, even indirectly, or the first run would show no progress for minutes.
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
	if err := useTestFlags(); err != nil {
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
	notRun := filepath.Join(dir, "not-run")
	p, tools, err := choose(ctx, args)
	if err != nil {
		return err
	}
	if err := prepare(ctx, p, tools, dir); err != nil {
		return err
	}
	fmt.Println("Running the tests ...")
	r := newReport(os.Stdout)
	stop := r.showProgress(20 * time.Second)
	testErr := p.run(ctx, r, notRun)
	stop()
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

// choose returns the plan for the command line, and the tools to install for it in advance.
func choose(ctx context.Context, args []string) (p plan, tools []string, err error) {
	switch {
	case len(args) > 0 && args[0] == "-nightly":
		p, err = nightly(strings.Join(args[1:], " "))
		return p, nil, errors.Join(err, os.Setenv(programs.Pinned, "1"))
	case len(args) > 0:
		return plan{{{flags: "-p 1 " + strings.Join(args, " ")}}}, nil, nil
	}
	fmt.Println("Run `make nightly` for the slow tests: longer scenarios and simulations, upgrades, measurements, browser tests, the image build, a real Ceph cluster, watchdog tests on QEMU, and deeper state searches.")
	packages, err := listPackages(ctx, ".")
	return daily(packages), dailyTools, err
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

func command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	// Use a separate process group, so that the tests receive Ctrl-C only once, from runtests, and can clean up.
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
	_ = pw.Close() // This sends EOF to the reader, and cannot fail.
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
		return nil // The file does not exist if all tests ran.
	}
	return strings.FieldsFunc(string(b), func(c rune) bool { return c == '\n' })
}
