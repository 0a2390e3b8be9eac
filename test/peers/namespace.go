package peers

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"github.com/nodefence/nodefence/test/internal/child"
)

const isolatedVariable = "NODEFENCE_TEST_ISOLATED"

// Isolated runs test in a network namespace that has only loopback, so that its servers can use fixed
// ports and reach nothing else. It runs the top-level test t again in a new process, so install
// programs before calling it.
func Isolated(t *testing.T, test func()) {
	t.Helper()
	ip := Require(t, "ip")
	if os.Getenv(isolatedVariable) == t.Name() {
		out, err := exec.CommandContext(t.Context(), ip, "link", "set", "lo", "up").CombinedOutput()
		if err != nil {
			t.Fatalf("enable loopback: %v: %s", err, out)
		}
		test()
		return
	}
	args := []string{"--net"}
	if os.Geteuid() != 0 {
		args = append(args, "--map-root-user")
	}
	unshare := Require(t, "unshare")
	err := exec.CommandContext(t.Context(), unshare, append(args, "true")...).Run()
	if err != nil {
		missing(t, "unshare with network namespaces", err)
	}
	cmd := exec.CommandContext(t.Context(), unshare, append(args, os.Args[0], "-test.v", "-test.timeout=30m", "-test.run=^"+t.Name()+"$")...)
	cmd.Env = append(os.Environ(), isolatedVariable+"="+t.Name())
	cmd.SysProcAttr = child.Attributes()
	out, err := cmd.CombinedOutput()
	t.Logf("in the network namespace:\n%s", out)
	if err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")) {
		t.Fatalf("the test did not pass in the network namespace (%v)", err)
	}
}

// Serve runs a server until stop is called or the test ends. It logs the output if the test has failed.
func Serve(t testing.TB, program string, args ...string) (stop func()) {
	t.Helper()
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdout = &out
	cmd.Stderr = &out
	cmd.SysProcAttr = child.Attributes()
	err := cmd.Start()
	if err != nil {
		t.Fatal(err)
	}
	stop = func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("%s:\n%s", cmd, &out)
		}
	})
	return stop
}
