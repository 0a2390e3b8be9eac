//go:build integration

package e2e

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
)

// TestInterrupted checks that the README's commands leave no processes or files when interrupted, and no processes when
// killed.
func TestInterrupted(t *testing.T) {
	if _, err := controlplane.EnsureBinaries(t.Context(), writer{t}); err != nil {
		t.Fatal(err)
	}
	realDemo := []string{"-real"}
	for _, c := range []struct {
		name, command string
		args          []string
		when          string
		signal        syscall.Signal
	}{
		{"demo while it builds", "demo", realDemo, "Building nodefence", syscall.SIGINT},
		{"demo while it starts", "demo", realDemo, "Starting etcd", syscall.SIGINT},
		{"demo during a scenario", "demo", realDemo, "node-1 loses power", syscall.SIGTERM},
		{"demo killed during a scenario", "demo", realDemo, "node-1 loses power", syscall.SIGKILL},
		{"embedded demo during a scenario", "demo", nil, "node-1 loses power", syscall.SIGINT},
		{"tests", "runtests", nil, "Compiling the tests", syscall.SIGINT},
	} {
		t.Run(c.name, func(t *testing.T) {
			interrupt(t, c.command, c.args, c.when, c.signal)
		})
	}
}

// interrupt runs a command until its output contains when, and then signals it.
func interrupt(t *testing.T, command string, args []string, when string, signal syscall.Signal) {
	t.Helper()
	root, err := controlplane.Root()
	if err != nil {
		t.Fatal(err)
	}
	// The path must be short, because the directory contains Unix sockets.
	dir, err := os.MkdirTemp("/tmp", "nfi-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	tmp := filepath.Join(dir, "t")
	if err := os.Mkdir(tmp, 0o755); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, command)
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, filepath.Join(root, "test", command)).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	elsewhere := outsideTMPDIR(t)
	cmd := exec.CommandContext(t.Context(), binary, args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp, controlplane.Built+"=") // Make the command build its own binary.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out := &sharedBuffer{}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.WaitDelay = 20 * time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	waitFor(t, 3*time.Minute, "the output to contain "+when, func() bool { return strings.Contains(out.String(), when) || len(ended) > 0 })
	time.Sleep(2 * time.Second) // Let the announced step get under way.
	if signal != syscall.SIGKILL {
		// Signal the whole process group, as a terminal does.
		if err := syscall.Kill(-cmd.Process.Pid, signal); err != nil {
			t.Fatal(err)
		}
	} else if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			t.Errorf("got error %v, want a non-zero exit:\n%s", err, out)
		}
	case <-time.After(time.Minute):
		_ = cmd.Process.Kill()
		t.Fatalf("the command is still running 1 minute after the signal:\n%s", out)
	}
	waitFor(t, 5*time.Second, "its processes to end", func() bool { return len(processes(t, tmp)) == 0 })
	waitFor(t, 2*time.Second, "files outside TMPDIR to be removed", func() bool { return len(outsideTMPDIR(t)) <= len(elsewhere) })
	if signal == syscall.SIGKILL {
		return
	}
	left, err := os.ReadDir(tmp)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range left {
		t.Errorf("%s is left behind", f.Name())
	}
	if t.Failed() {
		t.Logf("its output:\n%s", out)
	}
}

// outsideTMPDIR lists the files that kubelets create in /tmp regardless of TMPDIR.
func outsideTMPDIR(t *testing.T) []string {
	t.Helper()
	found, err := filepath.Glob("/tmp/hollow-kubelet.*")
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func waitFor(t *testing.T, timeout time.Duration, what string, ok func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited %s for %s", timeout, what)
		}
	}
}

// processes lists the processes whose environment or command line contains dir.
func processes(t *testing.T, dir string) []string {
	t.Helper()
	pids, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, p := range pids {
		environ, _ := os.ReadFile(p + "/environ") // The process may have exited.
		cmdline, _ := os.ReadFile(p + "/cmdline")
		if bytes.Contains(environ, []byte("="+dir)) || bytes.Contains(cmdline, []byte(dir)) {
			found = append(found, string(bytes.ReplaceAll(cmdline, []byte{0}, []byte{' '})))
		}
	}
	return found
}

// sharedBuffer is a buffer that is safe for concurrent use.
type sharedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *sharedBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *sharedBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}
