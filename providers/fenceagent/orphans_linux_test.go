package fenceagent_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

// adoptOrphans makes this process adopt the orphans among its descendants, as a container's first process does.
func adoptOrphans(t *testing.T) {
	t.Helper()
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0) })
}

// leaveZombie is a script that starts a child with the given prefix. The child records its ID, and ends after its parent. The script
// continues once the child is a zombie, or has been collected.
func leaveZombie(prefix string) string {
	return `mkfifo "$dir/go.$$"; (` + prefix + ` sh -c 'read -r go < "$0"' "$dir/go.$$" & echo $! > "$dir/pid.$$"); echo > "$dir/go.$$"
pid=$(cat "$dir/pid.$$"); while grep -qsv ') Z ' "/proc/$pid/stat"; do sleep 0.01; done
`
}

func TestAgentLeavesNoZombie(t *testing.T) {
	adoptOrphans(t)
	for name, prefix := range map[string]string{"a child": "", "a child in a new session, like telnet": "setsid", "a child without the environment": "env -i"} {
		t.Run(name, func(t *testing.T) {
			d := script(t, leaveZombie(prefix)+"exit 1")
			if r := read(t, d, testMachine(), time.Minute); r.Failure.Kind != fencing.Failed {
				t.Errorf("got %v, failure %v (%s); want the agent's failure", r.Power, r.Failure.Kind, r.Failure.Message)
			}
			files, _ := filepath.Glob(filepath.Join(dirs[d], "pid.*"))
			if len(files) != 1 {
				t.Fatalf("the script started %d children, want 1", len(files))
			}
			pid, err := os.ReadFile(files[0])
			if err != nil {
				t.Fatal(err)
			}
			if stat, err := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/stat"); err == nil {
				t.Errorf("the agent left this process behind: %s", stat)
			}
		})
	}
}

// An agent's exit status carries the power state, so no other reading may collect it, not even one of another provider.
func TestConcurrentAgentsKeepTheirExitStatus(t *testing.T) {
	adoptOrphans(t)
	var readings sync.WaitGroup
	for _, d := range []providers.Driver{script(t, "echo Status: OFF; exit 2"), script(t, "(true &); echo Status: OFF; exit 2")} {
		for range 4 {
			readings.Go(func() {
				for range 25 {
					if r := read(t, d, testMachine(), time.Minute); r.Power != fencing.Off {
						t.Errorf("got %v (%s), want Off", r.Power, r.Failure.Message)
					}
				}
			})
		}
	}
	readings.Wait()
}

// Libraries run programs too, such as a kubeconfig's credential helper.
func TestOtherChildrenKeepTheirExitStatus(t *testing.T) {
	adoptOrphans(t)
	for _, ownGroup := range []bool{false, true} {
		helper := exec.Command("sh", "-c", "exit 7")
		helper.SysProcAttr = &syscall.SysProcAttr{Setpgid: ownGroup}
		if err := helper.Start(); err != nil {
			t.Fatal(err)
		}
		awaitZombie := fmt.Sprintf("until grep -q ') Z ' /proc/%d/stat; do sleep 0.01; done; echo Status: ON", helper.Process.Pid)
		if r := read(t, script(t, awaitZombie), testMachine(), time.Minute); r.Power != fencing.On {
			t.Errorf("got %v (%s), want On", r.Power, r.Failure.Message)
		}
		if err := helper.Wait(); helper.ProcessState.ExitCode() != 7 {
			t.Errorf("with its own process group: %t: got %v, want the exit status 7", ownGroup, err)
		}
	}
}
