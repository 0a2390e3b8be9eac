package stacked

import (
	"os/exec"
	"syscall"
)

// isolate gives cmd its own namespaces. When the first process of a PID namespace exits, the kernel kills the others.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID, Setsid: true, Pdeathsig: syscall.SIGKILL}
}

// mountPrivate hides later mounts from the host, and mounts the sandbox's own /proc and /run.
func mountPrivate() {
	must(syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""))
	must(syscall.Mount("proc", "/proc", "proc", 0, ""))
	must(syscall.Mount("tmpfs", "/run", "tmpfs", 0, ""))
}

func bindMount(source, target string) { must(syscall.Mount(source, target, "", syscall.MS_BIND, "")) }
