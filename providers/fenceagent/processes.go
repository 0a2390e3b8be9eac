//go:build unix

package fenceagent

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// family is an agent and all that it has started. Agents that speak by telnet or SSH start it in
// a session of its own, so that the process group is not enough: what belongs to the family has
// its mark in the environment.
type processTree struct {
	mark string
	dead []int
}

func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// kill ends all of them. What is left could still switch a machine, long after somebody has
// decided otherwise.
func (f *processTree) kill(leader *os.Process) error {
	f.killMarked()
	return syscall.Kill(-leader.Pid, syscall.SIGKILL)
}

// bury ends what the agent has left behind. It also takes the dead out of the table of processes,
// which nobody else does where nodefence is the first process of its container.
func (f *processTree) reap() {
	f.killMarked()
	for _, pid := range f.dead {
		for range 20 {
			if got, err := syscall.Wait4(pid, nil, syscall.WNOHANG, nil); got == pid || err != nil {
				break
			}
			time.Sleep(time.Millisecond)
		}
	}
}

// sweep kills what bears the mark until there is nothing left, since one may start another in the
// meantime. Where there is no /proc, the group has to do.
func (f *processTree) killMarked() {
	for range 10 {
		found := false
		files, _ := filepath.Glob("/proc/[0-9]*/environ")
		for _, file := range files {
			env, err := os.ReadFile(file)
			if err != nil || !bytes.Contains(env, []byte(f.mark)) {
				continue
			}
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			if err == nil && syscall.Kill(pid, syscall.SIGKILL) == nil {
				f.dead = append(f.dead, pid)
				found = true
			}
		}
		if !found {
			return
		}
	}
}
