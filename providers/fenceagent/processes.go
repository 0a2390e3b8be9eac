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
func (t *processTree) kill(leader *os.Process) error {
	t.killMarked()
	return syscall.Kill(-leader.Pid, syscall.SIGKILL)
}

// reapWait limits the wait for killed processes to end. The next agent's reap collects any that take longer.
const reapWait = 250 * time.Millisecond

// reap kills the tree's leftover processes, and collects them together with any that had already ended.
func (t *processTree) reap() {
	t.killMarked()
	for end := time.Now().Add(reapWait); slices.ContainsFunc(t.dead, isRunning) && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	children.collectOrphans()
}

// killMarked kills the marked processes, repeatedly because they may start others. Without /proc,
// only the process group is killed.
func (t *processTree) killMarked() {
	for range 10 {
		found := false
		files, _ := filepath.Glob("/proc/[0-9]*/environ")
		for _, file := range files {
			env, err := os.ReadFile(file)
			if err != nil || !bytes.Contains(env, []byte(t.mark)) {
				continue
			}
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			if err == nil && syscall.Kill(pid, syscall.SIGKILL) == nil {
				t.dead = append(t.dead, pid)
				found = true
			}
		}
		if !found {
			return
		}
	}
}
