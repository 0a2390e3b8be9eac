package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
	"github.com/nodefence/nodefence/test/story"
)

// unattended is the manual's configuration.
var unattended = setting{name: "settings from nodefence init --unattended (powerOff.whenSilent), Redfish", kind: story.Redfish, hangs: true, timing: func(t *story.Timing) {
	fromInit(t)
	t.Unattended = true
}}

const (
	// silentArgument makes the program measure one hang, after the delay in the next argument.
	silentArgument = "silent-hang"
	kubeletPort    = 10250
)

// measureSilentHangs measures each hang in its own cluster, because powerOff.whenSilent applies to one node at a time. Each
// cluster has a network namespace, because nodefence probes only routable addresses.
func measureSilentHangs(ctx context.Context, hangs int) ([]story.Moments, error) {
	if _, err := controlplane.EnsureBinaries(ctx, os.Stderr); err != nil {
		return nil, err
	}
	all := make([]story.Moments, hangs)
	for i := range all {
		cmd, err := isolated(ctx, silentArgument, phase(i, hangs).String())
		if err != nil {
			return nil, err
		}
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("measure in a network namespace, which needs root and iproute2: %w", err)
		}
		if err := json.Unmarshal(out, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// isolated returns a command that runs this program in a new network namespace, where it cannot download anything.
func isolated(ctx context.Context, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "unshare", append([]string{"--net", self}, args...)...)
	controlplane.OwnGroup(cmd)
	cmd.Stderr = os.Stderr
	return cmd, nil
}

// printSilentHang is the main function in the namespace. It prints the result as JSON.
func printSilentHang(delay string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var m story.Moments
	after, err := time.ParseDuration(delay)
	if err == nil {
		m, err = silentHang(ctx, after)
	}
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(m)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		return 1
	}
	return 0
}

// silentHang hangs one of three machines, and removes its address. A kubelet reports its node's name as its address.
func silentHang(ctx context.Context, delay time.Duration) (m story.Moments, err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	const victim = "198.51.100.1"
	nodes := map[string]story.Kind{victim: unattended.kind, "198.51.100.2": unattended.kind, "198.51.100.3": unattended.kind}
	kubelets, err := serveKubeletPorts(ctx, nodes)
	if err != nil {
		return m, err
	}
	defer kubelets.Close()
	w, err := story.New(ctx, story.Options{Timing: unattended.timers(), Out: io.Discard, Progress: io.Discard, Nodes: nodes, KubeletPort: kubeletPort})
	if err != nil {
		return m, err
	}
	defer w.Close()
	if _, err := w.WriteConfig("Fence"); err != nil {
		return m, err
	}
	if err := w.StartNodefence(ctx); err != nil {
		return m, err
	}
	if err := w.Place(ctx, "app", w.Nodes[victim]); err != nil {
		return m, err
	}
	// The periodic check must have verified the ports, and the leader must have seen a heartbeat.
	for name := range nodes {
		for _, condition := range []string{"--for=create", "--for=jsonpath={.status.kubelet.address}"} {
			if _, _, err := w.Kubectl(ctx, "wait", "fencingmachine/"+name, condition, "--timeout=3m"); err != nil {
				return m, err
			}
		}
	}
	if err := wait(ctx, w.Timing.Lease/2+delay); err != nil {
		return m, err
	}
	if err := ip(ctx, "address", "delete", victim+"/32", "dev", "lo"); err != nil {
		return m, err
	}
	return hang(ctx, w, w.Nodes[victim], "app")
}

// serveKubeletPorts assigns the nodes' addresses in an empty network namespace, and accepts TLS connections on them.
func serveKubeletPorts(ctx context.Context, nodes map[string]story.Kind) (*httptest.Server, error) {
	if existing, err := net.InterfaceAddrs(); err != nil || len(existing) > 0 {
		return nil, errors.Join(err, errors.New(silentArgument+" must run in a new network namespace"))
	}
	err := errors.Join(ip(ctx, "link", "set", "lo", "up"), ip(ctx, "route", "add", "unreachable", "198.51.100.0/24"))
	for name := range nodes {
		err = errors.Join(err, ip(ctx, "address", "add", name+"/32", "dev", "lo"))
	}
	if err != nil {
		return nil, err
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp4", fmt.Sprint(":", kubeletPort))
	if err != nil {
		return nil, err
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.NotFoundHandler()}}
	server.StartTLS()
	return server, nil
}

func ip(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %v: %w: %s", args, err, out)
	}
	return nil
}
