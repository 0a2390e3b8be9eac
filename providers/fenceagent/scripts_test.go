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
	"github.com/nodefence/nodefence/providers/providertest"
)

const password = "pa$s 'w\"ord% 17"

// dirs are where the scripts of the drivers are, and what they leave.
var dirs = map[providers.Driver]string{}

// script makes a driver whose agent is a shell script. It finds the action in $action, and the
// other parameters on its input.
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

func scripted() providers.Machine {
	return providers.Machine{Node: "node-1", Address: "127.0.0.1:1", AllowUnproved: true, Credentials: providers.Credentials{Username: "fencer", Password: password}}
}

func read(t *testing.T, d providers.Driver, m providers.Machine, timeout time.Duration) fencing.Reading {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	return d.Read(ctx, m)
}

// TestLyingAgents: only exit code 2 together with the words for it is off.
func TestLyingAgents(t *testing.T) {
	for name, c := range map[string]struct {
		body  string
		power fencing.PowerState
		kind  fencing.FailureKind
	}{
		"off":                 {"echo Status: OFF; exit 2", fencing.Off, fencing.NoFailure},
		"on":                  {"echo Status: ON", fencing.On, fencing.NoFailure},
		"code 2 alone":        {"exit 2", fencing.Unknown, fencing.Malformed},
		"a syntax error":      {"if then", fencing.Unknown, fencing.Malformed},
		"no such script":      {"exec sh /nowhere/at/all", fencing.Unknown, fencing.Malformed},
		"off that says on":    {"echo Status: ON; exit 2", fencing.Unknown, fencing.Malformed},
		"on that says off":    {"echo Status: OFF; exit 0", fencing.Unknown, fencing.Malformed},
		"success alone":       {"exit 0", fencing.Unknown, fencing.Malformed},
		"another word":        {"echo Status: OFFLINE; exit 2", fencing.Unknown, fencing.Malformed},
		"both words":          {"echo Status: ON; echo Status: OFF; exit 2", fencing.Unknown, fencing.Malformed},
		"off with an error":   {"echo Status: OFF; exit 1", fencing.Unknown, fencing.Failed},
		"off with code 3":     {"echo Status: OFF; exit 3", fencing.Unknown, fencing.Failed},
		"killed":              {"echo Status: OFF; kill -9 $$", fencing.Unknown, fencing.Failed},
		"terminated":          {"echo Status: OFF; kill $$", fencing.Unknown, fencing.Failed},
		"a missing privilege": {"echo 'ERROR: Failed: The user does not have the correct privileges to do the requested action.' >&2; exit 1", fencing.Unknown, fencing.Forbidden},
	} {
		t.Run(name, func(t *testing.T) {
			r := read(t, script(t, c.body), scripted(), 10*time.Second)
			if r.Power != c.power || r.Failure.Kind != c.kind {
				t.Errorf("%v, failure %v: %s", r.Power, r.Failure.Kind, r.Failure.Message)
			}
		})
	}
}

// TestNothingIsLeft: what an agent has started ends with the call, wherever it has gone, and keeps
// nobody waiting.
func TestNothingIsLeft(t *testing.T) {
	const child = `sh -c 'echo $$ >> "$0/pids"; exec sleep 60' "$dir"`
	for name, c := range map[string]struct {
		body string
		kind fencing.FailureKind
	}{
		"hangs":                          {child, fencing.TimedOut},
		"ignores signals":                {"trap '' TERM INT HUP; " + child + "; " + child, fencing.TimedOut},
		"forks, and hangs":               {child + " & " + child + " & wait", fencing.TimedOut},
		"hangs in another session":       {"setsid " + child + " & wait", fencing.TimedOut},
		"answers, and leaves a child":    {child + " & sleep 0.1; echo Status: OFF; exit 2", fencing.NoFailure},
		"answers, and leaves a daemon":   {"setsid " + child + " >/dev/null 2>&1 & sleep 0.1; echo Status: OFF; exit 2", fencing.NoFailure},
		"writes without end":             {child + " & yes", fencing.Malformed},
		"writes errors without end":      {child + " & yes >&2", fencing.Malformed},
		"takes Off back, as it is ended": {"echo Status: OFF; " + child + "; exit 2", fencing.TimedOut},
	} {
		t.Run(name, func(t *testing.T) {
			d := script(t, c.body)
			began := time.Now()
			enough := providertest.Patient(time.Second)
			r := read(t, d, scripted(), enough)
			if took := time.Since(began); took > 3*enough {
				t.Errorf("it took %v", took)
			}
			if r.Failure.Kind != c.kind || r.Failed() != (r.Power == fencing.Unknown) {
				t.Errorf("%v, failure %v: %s", r.Power, r.Failure.Kind, r.Failure.Message)
			}
			pids, err := os.ReadFile(filepath.Join(dirs[d], "pids"))
			if err != nil || len(pids) == 0 {
				t.Fatalf("the script started nothing: %v", err)
			}
			for _, text := range strings.Fields(string(pids)) {
				if pid, _ := strconv.Atoi(text); runs(pid) {
					t.Errorf("process %d is left", pid)
				}
			}
		})
	}
}

// runs tells whether a process is there. A mere entry in the table counts where it is for us to take
// it out: when this test is the first process of a container.
func runs(pid int) bool {
	for range 50 {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		ours := strings.Contains(string(stat), fmt.Sprintf(") Z %d ", os.Getpid()))
		if err != nil || strings.Contains(string(stat), ") Z ") && !ours || syscall.Kill(pid, 0) != nil {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

// TestSecretsStay: the password is given on standard input, and is nowhere else: not in the
// arguments, not in the environment, and not in what is told of an agent that shows it.
func TestSecretsStay(t *testing.T) {
	t.Setenv("NODEFENCE_TEST_SECRET", password)
	d := script(t, `in=$(cat)
case $in in *"17"*) ;; *) echo "no password came" >&2; exit 1;; esac
if cat /proc/$$/environ /proc/$$/cmdline /proc/$PPID/cmdline | tr '\0' '\n' | grep -qF "w\"ord%"; then echo "it shows" >&2; exit 1; fi
echo Status: OFF; exit 2`)
	if r := read(t, d, scripted(), 10*time.Second); r.Power != fencing.Off {
		t.Errorf("%v: %s", r.Power, r.Failure.Message)
	}
	for name, shown := range map[string]string{
		"as it is":       `cat >&2`,
		"on output":      `cat; exit 2`,
		"in a command":   `echo "ERROR: Unable to open tool -P 'pa\$s '\"'\"'w\"ord% 17'" >&2`,
		"in a URL":       `echo 'ERROR: GET https://fencer:pa%24s%20%27w%22ord%25%2017@h/' >&2`,
		"in a header":    `echo 'ERROR: Authorization: Basic ZmVuY2VyOnBhJHMgJ3cib3JkJSAxNw==' >&2`,
		"in a traceback": `printf 'Traceback:\n  File "x"\nKeyError: "pa$s \\'"'"'w\\"ord%% 1' >&2`,
	} {
		d := script(t, shown+"\nexit 1")
		r := read(t, d, scripted(), 10*time.Second)
		if r.Power != fencing.Unknown {
			t.Errorf("%s: %v", name, r.Power)
		}
		for _, piece := range []string{"pa$s", "pa%24s", "ord%", "w\"or", "w%22", "ZmVuY2Vy", "BhJHMg"} {
			if strings.Contains(fmt.Sprintf("%+v", r), piece) {
				t.Errorf("%s: the reading has a piece of the password: %s", name, r.Failure.Message)
			}
		}
	}
}

// TestCommandsThatFail: a command is given once, to the machine that it is for, and a failure says
// what may have happened.
func TestCommandsThatFail(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	m := scripted()
	d := script(t, `echo "$action" >> "$dir/pids"; echo 'ERROR: Failed: Timed out waiting to power OFF' >&2; exit 1`)
	err := d.PowerOff(ctx, m)
	if err == nil || !strings.Contains(err.Error(), "may still have been executed") {
		t.Errorf("power off: %v", err)
	}
	if err := d.PowerOn(ctx, m); err == nil {
		t.Error("power on that failed is no error")
	}
	m.AllowUnproved = false
	if err := d.PowerOff(ctx, m); err == nil || strings.Contains(err.Error(), "executed") {
		t.Errorf("power off of a machine that is not known: %v", err)
	}
	if got, _ := os.ReadFile(filepath.Join(dirs[d], "pids")); string(got) != "action=off\naction=on\n" {
		t.Errorf("the agent was asked for %q", got)
	}
}
