package peers

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// recorder is a testing.TB that records a skip or a failure.
type recorder struct {
	testing.TB
	skipped, failed string
}

func (r *recorder) Helper()                  {}
func (r *recorder) Name() string             { return "TestOfSomethingReal" }
func (r *recorder) Context() context.Context { return context.Background() }
func (r *recorder) Skip(a ...any)            { r.skipped = a[0].(string); runtime.Goexit() }
func (r *recorder) Fatal(a ...any)           { r.failed = a[0].(string); runtime.Goexit() }
func (r *recorder) Fatalf(f string, _ ...any) {
	r.failed = f
	runtime.Goexit()
}

func require(t *testing.T, name string) *recorder {
	t.Helper()
	r := &recorder{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		Require(r, name)
	}()
	<-done
	return r
}

// fakeApt replaces the package manager, and returns the list in which it records the commands.
func fakeApt(t *testing.T, fail error) *[]string {
	t.Helper()
	dir := t.TempDir()
	var commands []string
	oldRun, oldMay, oldDir := run, mayInstall, stateDir
	run = func(_ context.Context, args ...string) error {
		commands = append(commands, strings.Join(args[:2], " "))
		if args[1] == "install" {
			return fail
		}
		return nil
	}
	mayInstall = func() error { return nil }
	stateDir = func() (string, error) { return dir, nil }
	t.Cleanup(func() { run, mayInstall, stateDir = oldRun, oldMay, oldDir })
	return &commands
}

func TestRequireFindsInstalledProgram(t *testing.T) {
	if path := Require(t, "sh"); !filepath.IsAbs(path) {
		t.Errorf("Require(sh) = %q, want an absolute path", path)
	}
}

func TestMissingPeerIsSkippedAndRecorded(t *testing.T) {
	file := filepath.Join(t.TempDir(), "not-run")
	t.Setenv("NODEFENCE_NOT_RUN", file)
	t.Setenv("CI", "")
	r := require(t, "no_such_peer")
	if !strings.HasPrefix(r.skipped, "NOT RUN: external tool no_such_peer is missing: ") {
		t.Errorf("got the skip message %q, want NOT RUN and the missing program", r.skipped)
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if want := "TestOfSomethingReal\t" + r.skipped + "\n"; string(got) != want {
		t.Errorf("recorded %q, want %q", got, want)
	}
}

func TestMissingPeerFailsInCI(t *testing.T) {
	t.Setenv("CI", "true")
	if r := require(t, "no_such_peer"); r.failed == "" || r.skipped != "" {
		t.Errorf("got failure %q and skip %q, want only a failure", r.failed, r.skipped)
	}
}

func TestUnrecordableSkipFails(t *testing.T) {
	t.Setenv("CI", "")
	t.Setenv("NODEFENCE_NOT_RUN", filepath.Join(t.TempDir(), "no", "such", "folder"))
	if r := require(t, "no_such_peer"); r.failed == "" {
		t.Errorf("skipped with %q, want a failure", r.skipped)
	}
}

func TestInstallation(t *testing.T) {
	installed := false
	w := want{name: "x", pkg: "x-pkg", find: func(context.Context) (string, error) {
		if installed {
			return "/x", nil
		}
		return "", errors.New("x is not installed")
	}}
	t.Run("updates the package lists only once", func(t *testing.T) {
		commands := fakeApt(t, nil)
		for range 2 {
			if err := install(t.Context(), w); err != nil {
				t.Fatal(err)
			}
		}
		want := "apt-get update,apt-get install,apt-get install"
		if got := strings.Join(*commands, ","); got != want {
			t.Errorf("ran %s, want %s", got, want)
		}
	})
	t.Run("remembers a failure", func(t *testing.T) {
		commands := fakeApt(t, errors.New("no such package"))
		for range 3 {
			if _, err := get(t.Context(), w); err == nil || !strings.Contains(err.Error(), "no such package") {
				t.Fatalf("got %v, want the installer's error", err)
			}
		}
		if len(*commands) != 2 {
			t.Errorf("ran %v, want one update and one installation, without a retry", *commands)
		}
	})
	t.Run("does not install an existing program", func(t *testing.T) {
		commands := fakeApt(t, nil)
		installed = true
		if path, err := get(t.Context(), w); err != nil || path != "/x" || len(*commands) != 0 {
			t.Errorf("get returned %q, %v and ran %v; want /x and no commands", path, err, *commands)
		}
	})
}

func TestLockHasADeadline(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lock")
	unlock, err := lock(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 150*time.Millisecond)
	defer cancel()
	if _, err := lock(ctx, file); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("second lock: got %v, want context.DeadlineExceeded", err)
	}
	unlock()
	again, err := lock(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	again()
}
