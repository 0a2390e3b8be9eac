//go:build unix

package fenceagent

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
)

// As a container's first process, nodefence adopts whatever an agent leaves behind, and must collect it once it has ended. A zombie
// has no environment, so the tree's mark cannot identify it.
//
// nodefence must never collect a child that os/exec is waiting for, because an agent's exit status carries the power state. Agents
// are therefore registered. Libraries start children too, such as credential helpers. Those share nodefence's session, whereas
// each agent gets a new one, which its descendants cannot leave for nodefence's.

// agentSet holds the agents that os/exec has yet to wait for.
type agentSet struct {
	// mu is held during a start and during a collection, so that an agent that ends immediately is not taken for an orphan.
	mu sync.Mutex
	// running counts by process ID, because the kernel can reuse one before its former agent is removed.
	running map[int]int
}

// children is shared by all drivers, because any of them can see the others' agents.
var children = agentSet{running: map[int]int{}}

// startAgent starts cmd in a new session and process group. The caller must call wait instead of cmd.Wait.
func startAgent(cmd *exec.Cmd) (wait func() error, _ error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	children.mu.Lock()
	defer children.mu.Unlock()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	pid := cmd.Process.Pid
	children.running[pid]++
	return func() error {
		defer children.remove(pid)
		return cmd.Wait()
	}, nil
}

func (a *agentSet) remove(pid int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running[pid]--; a.running[pid] == 0 {
		delete(a.running, pid)
	}
}

// collectOrphans collects the descendants of agents that nodefence has adopted, and that have ended. Without /proc, it does nothing.
func (a *agentSet) collectOrphans() {
	a.mu.Lock()
	defer a.mu.Unlock()
	self, ok := statusOf(os.Getpid())
	if !ok {
		return
	}
	dirs, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range dirs {
		pid, err := strconv.Atoi(filepath.Base(dir))
		if err != nil || a.running[pid] > 0 {
			continue
		}
		p, _ := statusOf(pid)
		adopted := p.parent == os.Getpid() && p.session != self.session
		if adopted && p.zombie {
			_, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil) // The next collection tries again.
		}
	}
}

// processStatus is the part of /proc/PID/stat that identifies an orphan.
type processStatus struct {
	zombie          bool
	parent, session int
}

// statusOf returns a process's status, and whether it could be read.
func statusOf(pid int) (p processStatus, ok bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return p, false
	}
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:] // The name can contain any character.
	var state string
	var group int
	if _, err := fmt.Sscan(string(afterName), &state, &p.parent, &group, &p.session); err != nil {
		return processStatus{}, false
	}
	p.zombie = state == "Z"
	return p, true
}

func isRunning(pid int) bool {
	p, exists := statusOf(pid)
	return exists && !p.zombie
}
