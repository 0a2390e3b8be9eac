//go:build unix

package fenceagent

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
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

// kill kills the whole tree. A survivor could switch a machine long after the decision has changed.
func (f *processTree) kill(leader *os.Process) error {
	f.killMarked()
	return syscall.Kill(-leader.Pid, syscall.SIGKILL)
}

// reapWait limits the wait for killed processes to end. The next agent's reap collects any that take longer.
const reapWait = 250 * time.Millisecond

// reap kills the tree's leftover processes, and collects them together with any that had already ended.
func (f *processTree) reap() {
	f.killMarked()
	for end := time.Now().Add(reapWait); slices.ContainsFunc(f.dead, isRunning) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	children.collectOrphans()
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
