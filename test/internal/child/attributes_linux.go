package child

import (
	"os/exec"
	"syscall"
)

// Attributes returns the attributes of a process that the kernel kills when the thread that started it ends.
func Attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// IsolateNetwork gives cmd those attributes and a new network namespace.
func IsolateNetwork(cmd *exec.Cmd) {
	cmd.SysProcAttr = Attributes()
	cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWNET
}
