//go:build !unix

package fenceagent

import (
	"os"
	"os/exec"
)

// processTree is a stub. No agents exist for this platform, but the rest of nodefence runs on it.
type processTree struct{ mark string }

func startAgent(cmd *exec.Cmd) (wait func() error, _ error) { return cmd.Wait, cmd.Start() }

func (*processTree) kill(leader *os.Process) error { return leader.Kill() }

func (*processTree) reap() {}
