//go:build unix

package main

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/nodefence/nodefence/cmd/nodefence/internal/clitest"
)

// Ctrl-C also ends tee in "nodefence drill 2>&1 | tee log". The drill must still restore the cordon.
func TestDrillCleansUpWithoutItsOutput(t *testing.T) {
	if args := os.Getenv("NODEFENCE_TEST_DRILL_ARGS"); args != "" {
		os.Args = strings.Split(args, "\n")
		os.Exit(execute())
	}
	_, stop := signal.NotifyContext(t.Context(), syscall.SIGHUP) // Under nohup, the child would otherwise inherit an ignored SIGHUP.
	defer stop()
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGHUP} {
		signalDrillWithoutOutput(t, sig)
	}
}

func signalDrillWithoutOutput(t *testing.T, sig syscall.Signal) {
	t.Helper()
	const (
		leases = "/apis/coordination.k8s.io/v1/namespaces/nodefence/leases"
		sets   = "/apis/apps/v1/namespaces/nodefence/statefulsets"
		node   = `{"apiVersion":"v1","kind":"Node","metadata":{"name":"node-1"},"spec":{"taints":[{"key":"nodefence.io/drill","value":"cordoned","effect":"NoSchedule"}]}}`
	)
	var stored atomic.Pointer[[2]string]
	lease := clitest.Handler(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); len(body) > 0 {
			stored.Store(&[2]string{r.Header.Get("Content-Type"), string(body)})
		}
		l := stored.Load()
		if l == nil {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", l[0])
		_, _ = io.WriteString(w, l[1])
	})
	var first sync.Once
	running := make(chan struct{})
	api := clitest.NewAPIServer(t, clitest.Routes{
		leases + "/nodefence-drill": lease, "POST " + leases: lease, "PUT " + leases + "/*": lease,
		// The first list keeps the drill busy until it is stopped.
		sets: clitest.Handler(func(w http.ResponseWriter, r *http.Request) {
			first.Do(func() { close(running); <-r.Context().Done() })
			_, _ = io.WriteString(w, `{"apiVersion":"apps/v1","kind":"StatefulSetList","items":[{"metadata":{"name":"nodefence-drill-abcde"}}]}`)
		}),
		"/api/v1/namespaces/nodefence/*": clitest.Text(`{"items":[]}`),
		"/api/v1/nodes":                  clitest.Text(`{"items":[` + node + `]}`),
		"/api/v1/nodes/node-1":           clitest.Text(node),
		"PATCH /api/v1/nodes/node-1":     clitest.Text(node),
		"DELETE *":                       clitest.Text(`{"apiVersion":"v1","kind":"Status","status":"Success"}`),
	})
	args := []string{"nodefence", "drill", "node-1", "-n", "nodefence", "--config", configWith(t, "good"), "--kubeconfig", api.Kubeconfig}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "NODEFENCE_TEST_DRILL_ARGS="+strings.Join(args, "\n"))
	output, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	select {
	case <-running:
	case <-time.After(2 * time.Minute):
		t.Fatal("the drill did not start")
	}
	_ = output.Close()
	_ = cmd.Process.Signal(sig)
	defer time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	ended := cmd.Wait()
	if !slices.Contains(api.Requests(), "PATCH /api/v1/nodes/node-1") {
		t.Errorf("the drill ended with %q, and left its taint on the uncordoned node; want the cordon restored", ended)
	}
}
