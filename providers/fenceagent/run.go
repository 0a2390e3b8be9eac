package fenceagent

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"os/exec"
	"time"

	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/providers"
)

const (
	// maxKeptOutput bytes of output are parsed, and an agent that exceeds maxOutput is killed.
	// Metadata has about 12 KB.
	maxKeptOutput, maxOutput = 64 << 10, 1 << 20
	// outputWait limits the wait for child processes that keep the agent's output open.
	outputWait = 100 * time.Millisecond
)

// outcome is the result of an agent that exited.
type outcome struct {
	code           int
	stdout, stderr string
	askedAt        time.Time
}

var errTooMuchOutput = errors.New("the agent produced too much output")

// run runs the agent with the given input. It returns after the agent and all its child processes
// have ended.
func (d *driver) run(ctx context.Context, input []byte) (outcome, error) {
	stdin, err := inputPipe(input)
	if err != nil {
		return outcome{}, providers.Refusedf(fencing.Failed, "cannot create a pipe for the agent: %v", err)
	}
	defer func() { _ = stdin.Close() }()
	inner, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	flood := func() { cancel(errTooMuchOutput) }
	stdout := &limitedBuffer{full: flood}
	stderr := &limitedBuffer{full: flood}
	f := &processTree{mark: "NODEFENCE_AGENT_RUN=" + rand.Text()}
	cmd := exec.CommandContext(inner, d.path())
	cmd.Dir = "/"
	// The agent does not inherit nodefence's environment.
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C.UTF-8", "HOME=/", "PYTHONWARNINGS=ignore", "PYTHONDONTWRITEBYTECODE=1", f.mark}
	cmd.Stdin = stdin
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	cmd.WaitDelay = outputWait
	cmd.Cancel = func() error { return f.kill(cmd.Process) }
	out := outcome{askedAt: d.adapter.Now()}
	wait, err := startAgent(cmd)
	if err != nil {
		if ctx.Err() != nil {
			return out, providers.Refusedf(fencing.TimedOut, "nothing was sent: %v", ctx.Err())
		}
		return out, providers.Refusedf(fencing.Misconfigured, "the agent cannot be started: %v", err)
	}
	_ = wait() // the exit code and contexts are checked below
	f.reap()
	out.code, out.stdout, out.stderr = cmd.ProcessState.ExitCode(), stdout.text.String(), stderr.text.String()
	switch {
	case stdout.total > maxOutput, stderr.total > maxOutput:
		return out, providers.Problemf(fencing.Malformed, "the agent wrote more than %d bytes and was killed", maxOutput)
	case ctx.Err() != nil:
		return out, providers.Problemf(fencing.TimedOut, "the agent did not respond within the deadline and was killed")
	case out.code < 0:
		return out, providers.Problemf(fencing.Failed, "the agent was killed by a signal: %s", cmd.ProcessState)
	}
	return out, nil
}

// inputPipe returns a pipe that already contains all of input, followed by EOF.
func inputPipe(input []byte) (*os.File, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	_, err = w.Write(input)
	if closed := w.Close(); err == nil {
		err = closed
	}
	if err != nil {
		_ = r.Close()
		return nil, err
	}
	return r, nil
}

// limitedBuffer keeps the start of what is written to it. The buffer is not embedded, because its
// ReadFrom would bypass the limit.
type limitedBuffer struct {
	text  bytes.Buffer
	total int
	full  func()
}

// Write never fails, so that output does not interrupt the agent.
func (h *limitedBuffer) Write(p []byte) (int, error) {
	if room := maxKeptOutput - h.text.Len(); room > 0 {
		h.text.Write(p[:min(room, len(p))])
	}
	h.total += len(p)
	if h.total > maxOutput {
		h.full()
	}
	return len(p), nil
}
