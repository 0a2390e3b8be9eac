package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/peers"
	"github.com/nodefence/nodefence/test/story"
)

// naive is the baseline script. Do not copy it: one Off reading is no proof, because a restarting
// machine can also report it.
//
//go:embed naive.sh
var naive string

// startScript runs the baseline script until stop is called.
func startScript(ctx context.Context, w *story.World) (stop func(), err error) {
	tool, err := peers.Find("ipmitool")
	if err != nil {
		return nil, err
	}
	var addresses []string
	for name, n := range w.Nodes {
		addresses = append(addresses, name+"="+n.BMC.Address())
	}
	cmd := exec.CommandContext(ctx, "bash", "-c", naive)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+w.Cluster.Kubeconfig(), "KUBECTL="+w.Cluster.Binaries().Kubectl, "IPMITOOL="+tool,
		"IPMI_USER="+user, "IPMI_PASSWORD="+password, "BMCS="+strings.Join(addresses, " "))
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the script: %w", err)
	}
	return func() {
		_ = cmd.Cancel() // It may have exited already.
		_ = cmd.Wait()   // it was terminated
	}, nil
}
