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

// processTree is an agent and all its descendants, identified by a mark in their environment. The
// process group is not enough, because agents start telnet and SSH in a new session.
type processTree struct {
	mark string
	dead []int
}

func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// kill kills the whole tree. A survivor could switch a machine long after the decision has changed.
func (f *processTree) kill(leader *os.Process) error {
	f.killMarked()
	return syscall.Kill(-leader.Pid, syscall.SIGKILL)
}

// reap kills leftover processes and waits for them. Nothing else reaps them if nodefence is the
// container's first process.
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

// killMarked kills the marked processes, repeatedly because they may start others. Without /proc,
// only the process group is killed.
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
