package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/cli"
	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// interruption interrupts a command, as Ctrl-C does, when that reaches a certain point.
type interruption struct {
	t      *testing.T
	ctx    context.Context
	cancel context.CancelFunc
}

func newInterruption(t *testing.T) interruption {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	return interruption{t, ctx, cancel}
}

// atBMC returns the address of a BMC that interrupts its first client, and never responds.
func (i interruption) atBMC() string {
	bmc, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		i.t.Fatal(err)
	}
	i.t.Cleanup(func() { _ = bmc.Close() })
	go func() {
		if conn, err := bmc.Accept(); err == nil {
			i.cancel()
			<-i.t.Context().Done()
			_ = conn.Close()
		}
	}()
	return bmc.Addr().String()
}

// atRequest is atBMC for a route of the API server.
func (i interruption) atRequest() clitest.Response {
	return clitest.Handler(func(_ http.ResponseWriter, r *http.Request) {
		i.cancel()
		<-r.Context().Done()
	})
}

// Read is atBMC for standard input.
func (i interruption) Read([]byte) (int, error) {
	i.cancel()
	<-i.t.Context().Done()
	return 0, io.EOF
}

// run checks that the command says that it was interrupted, exits with status 1, and reports nothing else about what failed.
func (i interruption) run(args ...string) {
	i.t.Helper()
	var out, errs strings.Builder
	root := newRootCommand()
	root.SetIn(i)
	root.SetOut(&out)
	root.SetErr(&errs)
	root.SetArgs(args)
	status := runRoot(i.ctx, root)
	if i.ctx.Err() == nil {
		i.t.Fatalf("the command did not get far enough to be interrupted:\n%s%s", &errs, &out)
	}
	before, _, said := strings.Cut(errs.String(), "interrupted")
	blamed := regexp.MustCompile(`cancel|warning|Unreachable`).MatchString(before)
	if status != cli.ExitFailure || !said || blamed || out.Len() > 0 {
		i.t.Errorf("got the status %d, want %d, and no result but the interruption:\n%s%s", status, cli.ExitFailure, &errs, &out)
	}
}

// An interrupted command has learned nothing about the machine that it was waiting for, so it must not diagnose it.
func TestInterruptWhileWaitingForAMachine(t *testing.T) {
	for _, command := range []string{"check", "rehearse node-1", "pin", "init"} {
		t.Run(command, func(t *testing.T) {
			i, h := newInterruption(t), newRehearsalCluster(t, "Confirm")
			file := clitest.File(t, "nodefence.yaml", strings.Replace(textOfFile(t, h.config), h.bmc.Addr(), i.atBMC(), 1))
			i.run(append(strings.Fields(command), "--config", file, "--kubeconfig", h.kubeconfig)...)
		})
	}
	t.Run("pin ADDRESS", func(t *testing.T) {
		i := newInterruption(t)
		i.run("pin", i.atBMC())
	})
}

func TestInterruptWhileWaitingForTheCluster(t *testing.T) {
	for command, route := range map[string]string{
		"check":              fencingAPI + "fencingmachines",
		"check --cluster":    "/api/v1/nodes",
		"rehearse node-1":    "/apis/coordination.k8s.io/v1/namespaces/nodefence/leases/nodefence",
		"pin --from-cluster": fencingAPI + "fencingmachines",
		"init":               "/apis/metal3.io/v1alpha1/baremetalhosts",
	} {
		t.Run(command, func(t *testing.T) {
			i, h := newInterruption(t), newRehearsalCluster(t, "Confirm")
			h.api.Set("POST *", clitest.NotFound)
			h.api.Set(route, i.atRequest())
			i.run(append(strings.Fields(command), "--config", h.config, "--kubeconfig", h.kubeconfig)...)
		})
	}
}

func TestInterruptedInitWritesNoFile(t *testing.T) {
	i, r := newInterruption(t), newRoom(t)
	r.node("node-1")
	r.api.Set("/apis/metal3.io/v1alpha1/baremetalhosts", i.atRequest())
	file := filepath.Join(t.TempDir(), "nodefence.yaml")
	i.run("init", "--unverified", "--inventory", clitest.File(t, "racks.csv", "Hostname,BMC IP\nnode-1,127.0.0.1\n"), "--out", file, "--kubeconfig", r.kubeconfig)
	if _, err := os.Stat(file); err == nil {
		t.Errorf("got a configuration without the cluster's machines, want none:\n%s", textOfFile(t, file))
	}
}

func TestInterruptedPinChangesNoFile(t *testing.T) {
	i, r := newInterruption(t), newRoom(t)
	r.node("a")
	r.node("b")
	// The interruption comes when pin has the first certificate, and is still waiting for the second.
	first := httptest.NewUnstartedServer(http.NotFoundHandler())
	first.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			i.cancel()
		}
	}
	first.StartTLS()
	defer first.Close()
	second := httptest.NewUnstartedServer(nil)
	defer second.Close()
	accepted := clitest.File(t, "accepted.txt", fmt.Sprintf("%x", sha256.Sum256(first.Certificate().Raw)))
	text := strings.NewReplacer("a: 127.0.0.1", fmt.Sprintf("a: %q, b: %q", first.Listener.Addr(), second.Listener.Addr()), ", tls: {caFile: /etc/nodefence/absent.pem}", "").Replace(portableConfig)
	file := clitest.File(t, "nodefence.yaml", text)
	i.run("pin", "--config", file, "--write", "--accept", accepted, "--kubeconfig", r.kubeconfig)
	if got := textOfFile(t, file); got != text {
		t.Errorf("got a changed configuration, want none:\n%s", got)
	}
}

func TestInterruptWhileReadingAnInventory(t *testing.T) {
	newInterruption(t).run("init", "--inventory", "-", "--file-only")
}

func textOfFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
