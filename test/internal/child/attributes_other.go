//go:build !linux

package child

import (
	"errors"
	"os/exec"
	"syscall"
)

// Attributes returns the default attributes. Only Linux can kill a child when its parent ends, so the child survives a crash here.
func Attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

// IsolateNetwork makes cmd fail to start.
func IsolateNetwork(cmd *exec.Cmd) { cmd.Err = errors.New("network namespaces require Linux") }
