//go:build !unix

package fenceagent

import (
	"os"
	"syscall"
)

// family is an agent. There are none for this system, but the rest of nodefence runs on it.
type processTree struct{ mark string }

func ownGroup() *syscall.SysProcAttr { return nil }

func (*processTree) kill(leader *os.Process) error { return leader.Kill() }

func (*processTree) reap() {}
