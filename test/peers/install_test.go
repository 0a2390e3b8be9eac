package peers

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// slowInstaller waits for the file "proceed". It then needs its output and a temporary file, as dpkg does.
const slowInstaller = `touch started
until [ -e proceed ]; do [ -e started ]; sleep 0.01; done
echo configuring
rm "$(mktemp)"
touch finished`

// TestInterruptedInstallationFinishes runs an installer from a copy of this process, and signals
// that copy's process group as a terminal does.
func TestInterruptedInstallationFinishes(t *testing.T) {
	const isChild = "NODEFENCE_TEST_INSTALLER"
	if os.Getenv(isChild) != "" {
		ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		err := run(ctx, "sh", "-ec", slowInstaller)
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v, want a cancellation", err)
		}
		return
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	only := "-test.run=^" + t.Name() + "$"
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL} {
		t.Run(sig.String(), func(t *testing.T) {
			tmp := t.TempDir()
			child := exec.CommandContext(t.Context(), self, only, "-test.timeout=1m")
			child.Dir = t.TempDir()
			child.Env = append(os.Environ(), isChild+"=1", "TMPDIR="+tmp)
			child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			if err := child.Start(); err != nil {
				t.Fatal(err)
			}
			awaitFile(t, child.Dir, "started")
			if err := syscall.Kill(-child.Process.Pid, sig); err != nil {
				t.Fatal(err)
			}
			if err := child.Wait(); err != nil && sig != syscall.SIGKILL {
				t.Fatalf("run did not return a cancellation: %v", err)
			}
			err := errors.Join(os.RemoveAll(tmp), os.WriteFile(filepath.Join(child.Dir, "proceed"), nil, 0o600))
			if err != nil {
				t.Fatal(err)
			}
			awaitFile(t, child.Dir, "finished")
		})
	}
}

func awaitFile(t *testing.T, dir, name string) {
	t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return
		}
	}
	t.Fatalf("the installer did not create the file %q", name)
}

func TestFailedInstallationNamesItsCause(t *testing.T) {
	err := run(t.Context(), "sh", "-c", "echo reading; echo E: no such package >&2; exit 100")
	if err == nil || !strings.HasSuffix(err.Error(), "exit status 100: E: no such package") {
		t.Errorf("got %v, want the exit status and the last line of output", err)
	}
}
