// Package child starts processes that must end with the test process.
package child

import (
	"os/exec"
	"runtime"
)

// Start starts cmd, and closes exited when it has ended or has failed to start. The kernel sends a child its Pdeathsig
// when the thread that started it ends, so Start keeps that thread alive for as long as the child runs.
func Start(cmd *exec.Cmd, exited chan<- struct{}) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(exited)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	return <-started
}
