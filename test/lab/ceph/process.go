package ceph

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/nodefence/nodefence/test/internal/child"
)

// process is a child process that cannot outlive the test.
type process struct {
	name  string
	log   string
	cmd   *exec.Cmd
	stdin io.Writer
	done  chan struct{} // closed after the exit, when all output has been handled
	err   error
}

// spawn starts argv and calls onLine for each line of its standard output. Cancelling ctx kills the
// process. Standard error goes to a file in dir.
func spawn(ctx context.Context, dir, name string, onLine func(string), argv []string) (*process, error) {
	log, err := os.CreateTemp(dir, "*.log")
	if err != nil {
		return nil, err
	}
	defer log.Close() // The child has its own descriptor.
	p := &process{name: name, log: log.Name(), cmd: exec.CommandContext(ctx, argv[0], argv[1:]...), done: make(chan struct{})}
	p.cmd.Dir = dir
	// No other variable is inherited, because CEPH_ARGS could select a real cluster.
	p.cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "CEPH_CONF=" + filepath.Join(dir, configFile)}
	p.cmd.Stderr = log
	p.cmd.SysProcAttr = child.Attributes()
	p.cmd.SysProcAttr.Setpgid = true
	if p.stdin, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	started := make(chan error)
	go func() {
		// The kernel sends Pdeathsig when the thread that started the child ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := p.cmd.Start()
		started <- err
		if err != nil {
			return
		}
		for lines := bufio.NewReader(stdout); ; {
			line, err := lines.ReadString('\n')
			if err != nil {
				break
			}
			onLine(line)
		}
		p.err = p.cmd.Wait()
		close(p.done)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return p, nil
}

func (p *process) exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// kill kills the process and waits for it to exit.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // It may have exited already.
	<-p.done
}

// failure describes the exit of the process, with the end of its standard error.
func (p *process) failure() error {
	body, err := os.ReadFile(p.log)
	if err != nil {
		return fmt.Errorf("%s ended with %s", p.name, p.cmd.ProcessState)
	}
	lines := strings.Split(strings.TrimSpace(string(body)), "\n")
	return fmt.Errorf("%s ended with %s: %s", p.name, p.cmd.ProcessState, strings.Join(lines[max(0, len(lines)-12):], "\n"))
}
