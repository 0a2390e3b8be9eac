//go:build !unix

package fenceagent

import (
	"os"
	"syscall"
)

// processTree is a stub. No agents exist for this platform, but the rest of nodefence runs on it.
type processTree struct{ mark string }

func ownGroup() *syscall.SysProcAttr { return nil }

func (*processTree) kill(leader *os.Process) error { return leader.Kill() }

func (*processTree) reap() {}
