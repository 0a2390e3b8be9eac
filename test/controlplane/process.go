package controlplane

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/internal/child"
	"github.com/nodefence/nodefence/test/internal/programs"
)

// Process is a child process that cannot outlive its parent.
type Process struct {
	Name string
	Log  string
	cmd  *exec.Cmd
	done chan struct{}
	err  error
}

// spawn runs on one operating-system thread for the life of the process: the
// kernel ends a child when the thread that started it ends (PR_SET_PDEATHSIG).
var spawn = func() chan func() {
	work := make(chan func())
	go func() {
		runtime.LockOSThread()
		for f := range work {
			f()
		}
	}()
	return work
}()

// StartProcess starts a child in its own process group, so that Ctrl-C reaches only the parent,
// which stops its children in order. Output is appended to dir/name.log.
func StartProcess(dir, name string, env []string, path string, args ...string) (*Process, error) {
	p := &Process{Name: name, Log: filepath.Join(dir, name+".log"), done: make(chan struct{})}
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	p.cmd = exec.Command(path, args...) //nolint:noctx // it is ended by Stop, in order
	p.cmd.Dir = dir
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.SysProcAttr = child.Attributes()
	p.cmd.SysProcAttr.Setpgid = true
	started := make(chan error)
	spawn <- func() { started <- p.cmd.Start() }
	err = <-started
	_ = log.Close() // The child has its own descriptor.
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	go func() { p.err = p.cmd.Wait(); close(p.done) }()
	return p, nil
}

// Pid returns the child's process ID.
func (p *Process) Pid() int { return p.cmd.Process.Pid }

// Exited reports whether the child has exited.
func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Done returns a channel that is closed when the child exits.
func (p *Process) Done() <-chan struct{} { return p.done }

// Signal sends a signal to the child's whole group.
func (p *Process) Signal(s syscall.Signal) error {
	err := syscall.Kill(-p.Pid(), s)
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

// signalLeader sends a signal to the child, but not to the rest of its group.
func (p *Process) signalLeader(s syscall.Signal) error { return syscall.Kill(p.Pid(), s) }

// Kill kills the child and waits for it to exit.
func (p *Process) Kill() {
	_ = p.Signal(syscall.SIGKILL) // It may have exited already.
	<-p.done
}

// Stop sends SIGTERM, and kills the child if it has not exited after grace.
func (p *Process) Stop(grace time.Duration) {
	if p.Exited() {
		return
	}
	_ = p.Signal(syscall.SIGCONT) // A stopped process would not handle SIGTERM.
	_ = p.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(grace):
		p.Kill()
	}
}

// Failure returns an error for an unexpected exit, with the end of the child's log.
func (p *Process) Failure() error {
	body, err := os.ReadFile(p.Log)
	if err != nil {
		return fmt.Errorf("%s exited: %w", p.Name, p.err)
	}
	return fmt.Errorf("%s exited (%w); its log ends with:\n%s", p.Name, p.err, programs.Tail(string(body), 12))
}

// ProcessorTime returns the CPU time that the process has used (proc(5)).
func (p *Process) ProcessorTime() (used time.Duration, err error) {
	path := fmt.Sprintf("/proc/%d/stat", p.Pid())
	stat, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	// The name in parentheses may contain spaces. User and system time are the 12th and 13th fields
	// after it, in hundredths of a second.
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("%s has %d fields after the name", path, len(fields))
	}
	for _, field := range fields[11:13] {
		ticks, err := strconv.Atoi(string(field))
		if err != nil {
			return 0, fmt.Errorf("%s: %w", path, err)
		}
		used += time.Duration(ticks) * 10 * time.Millisecond
	}
	return used, nil
}
