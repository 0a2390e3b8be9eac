package peers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// want describes a required program, its Debian package and how to find it.
type want struct {
	name, pkg string
	find      func(context.Context) (string, error)
}

// stateDir returns the directory in which test processes share the installation lock and record failures.
var stateDir = func() (string, error) {
	base, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(base, "nodefence-peers")
	return dir, os.MkdirAll(dir, 0o700)
}

// run executes a program of the package manager; tests replace it.
//
// If ctx ends or this process exits, the program finishes in the background, because an interrupted
// dpkg refuses every later installation until it is repaired manually. The program therefore shares
// no process group, pipe or temporary directory with the tests.
var run = func(ctx context.Context, args ...string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	log, err := os.CreateTemp("", "apt-")
	if err != nil {
		return err
	}
	defer os.Remove(log.Name())
	defer log.Close()
	cmd := exec.CommandContext(context.WithoutCancel(ctx), args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive", "SYSTEMD_OFFLINE=1", "TMPDIR=/tmp")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Stdout = log
	cmd.Stderr = log
	err = cmd.Start()
	if err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	select {
	case <-ctx.Done():
		return fmt.Errorf("%s is still running as process %d: %w", args[0], cmd.Process.Pid, ctx.Err())
	case err = <-exited:
	}
	if err != nil {
		out, _ := os.ReadFile(log.Name()) // The exit status is reported in any case.
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, lastLine(out))
	}
	return nil
}

// mayInstall returns an error if packages must not or cannot be installed on this host.
var mayInstall = func() error {
	if os.Getenv("NODEFENCE_INSTALL") == "no" {
		return errors.New("automatic installation is disabled by NODEFENCE_INSTALL=no")
	}
	if os.Geteuid() != 0 {
		return errors.New("automatic installation requires root")
	}
	if _, err := os.Stat("/etc/debian_version"); err != nil {
		return errors.New("automatic installation requires Debian")
	}
	if _, err := exec.LookPath("apt-get"); err != nil {
		return errors.New("automatic installation requires apt-get")
	}
	return nil
}

// get returns the path of a program, which it installs if necessary.
func get(ctx context.Context, w want) (string, error) {
	path, err := w.find(ctx)
	if err == nil {
		return path, nil
	}
	if w.pkg == "" {
		return "", fmt.Errorf("%w, and no Debian package is known to provide it", err)
	}
	if no := mayInstall(); no != nil {
		return "", fmt.Errorf("%w (Debian package %s): %w", err, w.pkg, no)
	}
	ctx, cancel := context.WithTimeout(ctx, installTime)
	defer cancel()
	if err := install(ctx, w); err != nil {
		return "", err
	}
	return w.find(ctx)
}

// install installs a package, one process at a time. It caches a failure for 10 minutes, so that later tests do
// not wait for the same failure.
func install(ctx context.Context, w want) error {
	dir, err := stateDir()
	if err != nil {
		return err
	}
	unlock, err := lock(ctx, filepath.Join(dir, "lock"))
	if err != nil {
		return fmt.Errorf("waiting for another installation: %w", err)
	}
	defer unlock()
	if _, err := w.find(ctx); err == nil {
		return nil // another test process has just installed it
	}
	failed := filepath.Join(dir, "failed-"+w.pkg)
	if fresh(failed, 10*time.Minute) {
		why, _ := os.ReadFile(failed)
		return fmt.Errorf("not retrying, because installing %s failed within the last 10 minutes: %s", w.pkg, why)
	}
	updateLists(ctx, dir)
	err = run(ctx, "apt-get", "install", "-y", "--no-install-recommends",
		"-o", "Dpkg::Lock::Timeout=60", w.pkg)
	if err != nil {
		// An interruption says nothing about the next attempt.
		if !errors.Is(ctx.Err(), context.Canceled) {
			_ = os.WriteFile(failed, []byte(err.Error()), 0o600)
		}
		return fmt.Errorf("installing %s: %w", w.pkg, err)
	}
	_ = os.Remove(failed)
	return nil
}

// updateLists updates the package lists once an hour. It ignores a failure, because the existing lists may be sufficient.
func updateLists(ctx context.Context, dir string) {
	updated := filepath.Join(dir, "updated")
	if !fresh(updated, time.Hour) && run(ctx, "apt-get", "update") == nil {
		_ = os.WriteFile(updated, nil, 0o600)
	}
}

func fresh(file string, age time.Duration) bool {
	st, err := os.Stat(file)
	return err == nil && time.Since(st.ModTime()) < age
}

// lock takes a file lock, which the kernel releases if this process exits. It polls, because a blocking flock
// cannot be canceled.
func lock(ctx context.Context, file string) (func(), error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil
		}
		if !errors.Is(err, syscall.EWOULDBLOCK) && !errors.Is(err, syscall.EINTR) {
			_ = f.Close()
			return nil, err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			_ = f.Close()
			return nil, ctx.Err()
		}
	}
}
