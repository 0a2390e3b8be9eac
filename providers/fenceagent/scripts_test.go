package fenceagent_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const password = "pa$s 'w\"ord% 17"

// dirs maps each driver to the directory with its script and the files that the script writes.
var dirs = map[providers.Driver]string{}

// script returns a driver whose agent is a shell script. The script receives the action in $action, and the other
// parameters on standard input.
func script(t *testing.T, body string) providers.Driver {
	t.Helper()
	dir := t.TempDir()
	text := "#!/bin/sh\ndir=" + dir + "\nread -r action\nif [ \"$action\" = action=metadata ]; then cat <<'END'\n" + labMetadata + "\nEND\nexit 0; fi\n" + body + "\n"
	if err := os.WriteFile(filepath.Join(dir, labAgent), []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	d := newDriver(t, fmt.Sprintf(`{"agent": %q, "directory": %q}`, labAgent, dir))
	dirs[d] = dir
	return d
}

func testMachine() providers.Machine {
	return providers.Machine{Node: "node-1", Address: "127.0.0.1:1", AllowUnproved: true, Credentials: providers.Credentials{Username: "fencer", Password: password}}
}

func read(t *testing.T, d providers.Driver, m providers.Machine, timeout time.Duration) fencing.Reading {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return d.Read(ctx, m)
}

// TestExitCodeAndStatusMustAgree checks that a reading is Off only if the agent both exits with code 2 and prints "Status: OFF".
func TestExitCodeAndStatusMustAgree(t *testing.T) {
	for name, c := range map[string]struct {
		body  string
		power fencing.PowerState
		kind  fencing.FailureKind
	}{
		"off":                    {"echo Status: OFF; exit 2", fencing.Off, fencing.NoFailure},
		"on":                     {"echo Status: ON", fencing.On, fencing.NoFailure},
		"code 2 alone":           {"exit 2", fencing.Unknown, fencing.Malformed},
		"a syntax error":         {"if then", fencing.Unknown, fencing.Malformed},
		"no such script":         {"exec sh /nowhere/at/all", fencing.Unknown, fencing.Malformed},
		"code 2 with status ON":  {"echo Status: ON; exit 2", fencing.Unknown, fencing.Malformed},
		"code 0 with status OFF": {"echo Status: OFF; exit 0", fencing.Unknown, fencing.Malformed},
		"success alone":          {"exit 0", fencing.Unknown, fencing.Malformed},
		"unknown status":         {"echo Status: OFFLINE; exit 2", fencing.Unknown, fencing.Malformed},
		"both statuses":          {"echo Status: ON; echo Status: OFF; exit 2", fencing.Unknown, fencing.Malformed},
		"off with an error":      {"echo Status: OFF; exit 1", fencing.Unknown, fencing.Failed},
		"off with code 3":        {"echo Status: OFF; exit 3", fencing.Unknown, fencing.Failed},
		"killed":                 {"echo Status: OFF; kill -9 $$", fencing.Unknown, fencing.Failed},
		"terminated":             {"echo Status: OFF; kill $$", fencing.Unknown, fencing.Failed},
		"a missing privilege":    {"echo 'ERROR: Failed: The user does not have the correct privileges to do the requested action.' >&2; exit 1", fencing.Unknown, fencing.Forbidden},
	} {
		t.Run(name, func(t *testing.T) {
			r := read(t, script(t, c.body), testMachine(), time.Minute)
			if r.Power != c.power || r.Failure.Kind != c.kind {
				t.Errorf("got %v, failure %v (%s); want %v, failure %q", r.Power, r.Failure.Kind, r.Failure.Message, c.power, c.kind)
			}
		})
	}
}

// TestNoProcessIsLeaked checks that an agent's child processes neither outlive nor delay the call, even if they start
// another session.
func TestNoProcessIsLeaked(t *testing.T) {
	const child = `sh -c 'echo $$ >> "$0/pids"; exec sleep 600' "$dir"`
	const started = `until [ -s "$dir/pids" ]; do sleep 0.01; done; `
	for name, c := range map[string]struct {
		body string
		kind fencing.FailureKind
	}{
		"hangs":                        {child, fencing.TimedOut},
		"ignores signals":              {"trap '' TERM INT HUP; " + child + "; " + child, fencing.TimedOut},
		"forks, and hangs":             {child + " & " + child + " & wait", fencing.TimedOut},
		"hangs in another session":     {"setsid " + child + " & wait", fencing.TimedOut},
		"responds and leaves a child":  {child + " & " + started + "echo Status: OFF; exit 2", fencing.NoFailure},
		"responds and leaves a daemon": {"setsid " + child + " >/dev/null 2>&1 & " + started + "echo Status: OFF; exit 2", fencing.NoFailure},
		"endless stdout":               {child + " & " + started + "yes", fencing.Malformed},
		"endless stderr":               {child + " & " + started + "yes >&2", fencing.Malformed},
		"prints OFF and then hangs":    {"echo Status: OFF; " + child + "; exit 2", fencing.TimedOut},
	} {
		t.Run(name, func(t *testing.T) {
			d := script(t, c.body)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if c.kind == fencing.TimedOut {
				go cancelOnceWritten(ctx, cancel, filepath.Join(dirs[d], "pids"))
			}
			began := time.Now()
			r := d.Read(ctx, testMachine())
			if took := time.Since(began); took >= time.Minute {
				t.Errorf("the reading took %v, so it waited for a child", took)
			}
			if r.Failure.Kind != c.kind || r.Failed() != (r.Power == fencing.Unknown) {
				t.Errorf("got %v, failure %v (%s); want failure %q", r.Power, r.Failure.Kind, r.Failure.Message, c.kind)
			}
			pids, err := os.ReadFile(filepath.Join(dirs[d], "pids"))
			if err != nil || len(pids) == 0 {
				t.Fatalf("the script started nothing: %v", err)
			}
			for _, text := range strings.Fields(string(pids)) {
				if pid, _ := strconv.Atoi(text); processExists(pid) {
					t.Errorf("process %d still exists", pid)
				}
			}
		})
	}
}

// A child without the agent's environment and session cannot be found and killed, so it keeps the output open.
func TestUntraceableChildDoesNotBlockTheCall(t *testing.T) {
	const child = `mkfifo "$dir/fifo"; env -i setsid sh -c 'exec 3<> "$0/fifo"; echo $$ > "$0/pids"; read -r end <&3' "$dir" &
until [ -s "$dir/pids" ]; do sleep 0.01; done; `
	for body, kind := range map[string]fencing.FailureKind{"echo Status: OFF; exit 2": fencing.NoFailure, "wait": fencing.TimedOut} {
		d := script(t, child+body)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if kind == fencing.TimedOut {
			go cancelOnceWritten(ctx, cancel, filepath.Join(dirs[d], "pids"))
		}
		if r := d.Read(ctx, testMachine()); r.Failure.Kind != kind {
			t.Errorf("%s: got %v, failure %v (%s); want failure %q", body, r.Power, r.Failure.Kind, r.Failure.Message, kind)
		}
		fifo, err := os.OpenFile(filepath.Join(dirs[d], "fifo"), os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			t.Fatalf("%s: got %v, want a child that is still waiting", body, err)
		}
		if _, err := fifo.WriteString("end\n"); err != nil {
			t.Error(err)
		}
		_ = fifo.Close()
	}
}

// cancelOnceWritten calls cancel as soon as the file has content.
func cancelOnceWritten(ctx context.Context, cancel func(), file string) {
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if info, err := os.Stat(file); err == nil && info.Size() > 0 {
			cancel()
		}
	}
}

// processExists reports whether a process still exists after 30 seconds. A zombie counts only if this process must reap
// it, as it must when it is a container's init process.
func processExists(pid int) bool {
	for range 3000 {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		ours := strings.Contains(string(stat), fmt.Sprintf(") Z %d ", os.Getpid()))
		if err != nil || strings.Contains(string(stat), ") Z ") && !ours || syscall.Kill(pid, 0) != nil {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

// TestPasswordIsNotLeaked checks that the password is passed only on standard input. It must not appear in the arguments,
// the environment or a reading, even if the agent prints it.
func TestPasswordIsNotLeaked(t *testing.T) {
	t.Setenv("NODEFENCE_TEST_SECRET", password)
	d := script(t, `in=$(cat)
case $in in *"17"*) ;; *) echo "no password came" >&2; exit 1;; esac
if cat /proc/$$/environ /proc/$$/cmdline /proc/$PPID/cmdline | tr '\0' '\n' | grep -qF "w\"ord%"; then echo "it shows" >&2; exit 1; fi
echo Status: OFF; exit 2`)
	if r := read(t, d, testMachine(), time.Minute); r.Power != fencing.Off {
		t.Errorf("got %v (%s), want Off", r.Power, r.Failure.Message)
	}
	for name, shown := range map[string]string{
		"on stderr":      `cat >&2`,
		"on stdout":      `cat; exit 2`,
		"in a command":   `echo "ERROR: Unable to open tool -P 'pa\$s '\"'\"'w\"ord% 17'" >&2`,
		"in a URL":       `echo 'ERROR: GET https://fencer:pa%24s%20%27w%22ord%25%2017@h/' >&2`,
		"in a header":    `echo 'ERROR: Authorization: Basic ZmVuY2VyOnBhJHMgJ3cib3JkJSAxNw==' >&2`,
		"in a traceback": `printf 'Traceback:\n  File "x"\nKeyError: "pa$s \\'"'"'w\\"ord%% 1' >&2`,
	} {
		d := script(t, shown+"\nexit 1")
		r := read(t, d, testMachine(), time.Minute)
		if r.Power != fencing.Unknown {
			t.Errorf("%s: got %v, want Unknown", name, r.Power)
		}
		for _, piece := range []string{"pa$s", "pa%24s", "ord%", "w\"or", "w%22", "ZmVuY2Vy", "BhJHMg"} {
			if strings.Contains(fmt.Sprintf("%+v", r), piece) {
				t.Errorf("%s: the reading contains part of the password: %s", name, r.Failure.Message)
			}
		}
	}
}

// TestCommandsThatFail checks that a failed command is not repeated, and that its error says whether it may have
// been executed. An unproved machine receives no command.
func TestCommandsThatFail(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	m := testMachine()
	d := script(t, `echo "$action" >> "$dir/pids"; echo 'ERROR: Failed: Timed out waiting to power OFF' >&2; exit 1`)
	err := d.PowerOff(ctx, m)
	if err == nil || !strings.Contains(err.Error(), "may still have been executed") {
		t.Errorf("power off: got %v, want an error saying that it may have been executed", err)
	}
	if err := d.PowerOn(ctx, m); err == nil {
		t.Error("PowerOn succeeded although the agent failed")
	}
	m.AllowUnproved = false
	if err := d.PowerOff(ctx, m); err == nil || strings.Contains(err.Error(), "executed") {
		t.Errorf("power-off of an unproved machine: got %v, want a refusal before the agent runs", err)
	}
	if got, _ := os.ReadFile(filepath.Join(dirs[d], "pids")); string(got) != "action=off\naction=on\n" {
		t.Errorf("got actions %q, want one off and one on", got)
	}
}
