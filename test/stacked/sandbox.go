package stacked

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
)

// Tools are the third-party programs that a trial needs. It also needs root.
var Tools = []string{"ip", "nft"}

// Options configure a trial.
type Options struct {
	// Trial is one or more of the words in trial.go, such as "leader+api".
	Trial    string
	Binaries controlplane.Binaries
	// Nodefence is the binary to test, and Logs the directory for timeline.log and the programs' logs. Both paths are absolute.
	Nodefence, Logs string
	// Delay postpones the fault, to vary the phase of the periodic timers.
	Delay time.Duration
}

// Result holds the times from the fault until node-1 was tainted, and until the pod ran elsewhere.
type Result struct{ Tainted, Running time.Duration }

const (
	optionsVariable = "NODEFENCE_STACKED_TRIAL"
	// workDir is on a file system that only the sandbox sees. Its path is short, because it contains Unix sockets.
	workDir = "/run/lab"
)

// Run runs a trial in a copy of this process, which must call Serve. It returns an error if the workload did not fail over safely, a
// surviving replica exited, or an alert was false.
func Run(ctx context.Context, o Options) (r Result, err error) {
	options, err := json.Marshal(o)
	if err != nil {
		return r, err
	}
	cmd := exec.CommandContext(ctx, "/proc/self/exe")
	cmd.Env = []string{optionsVariable + "=" + string(options), "PATH=" + os.Getenv("PATH") + ":/usr/sbin:/sbin", "HOME=" + workDir, "TMPDIR=" + workDir}
	isolate(cmd)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	runtime.LockOSThread() // Pdeathsig takes effect when the thread that started the child ends.
	defer runtime.UnlockOSThread()
	out, err := cmd.Output()
	if errors.Is(err, syscall.EPERM) {
		return r, fmt.Errorf("the stacked cluster needs root to create namespaces: %w", err)
	}
	if err != nil {
		return r, fmt.Errorf("trial %s: %w; the logs are in %s\n%s", o.Trial, err, o.Logs, &stderr)
	}
	err = json.Unmarshal(out, &r)
	return r, err
}

// Serve runs a trial and exits, if Run started this process. Otherwise it returns immediately.
func Serve() {
	options := os.Getenv(optionsVariable)
	if options == "" || os.Getpid() != 1 {
		return
	}
	var o Options
	must(json.Unmarshal([]byte(options), &o))
	mountPrivate()
	must(os.Mkdir(workDir, 0o755))
	must(os.Chdir(workDir))
	must(json.NewEncoder(os.Stdout).Encode(newCluster(o).runTrial(context.Background())))
	os.Exit(0)
}

// must ends the trial on an error. Nothing needs to be cleaned up, because the sandbox ends with this process.
func must(err error) {
	if err != nil {
		failf("%v", err)
	}
}

func failf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(1)
}

// await retries try until it succeeds. The limit exceeds the longest wait of any trial, which is for a power-off.
func await(ctx context.Context, what string, try func(context.Context) error) {
	for end := time.Now().Add(7 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		attempt, cancel := context.WithTimeout(ctx, 20*time.Second)
		err := try(attempt)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			failf("timed out waiting for %s: %v", what, err)
		}
	}
}

// run runs a command to its end, and returns its standard output.
func run(ctx context.Context, stdin string, argv ...string) string {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	var stderr strings.Builder
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		failf("%s: %v\n%s", cmd, err, &stderr)
	}
	return string(out)
}

// command returns a program's path followed by the space-separated arguments.
func command(path, format string, args ...any) []string {
	return append([]string{path}, strings.Fields(fmt.Sprintf(format, args...))...)
}

func writeFile(name, text string) { must(os.WriteFile(name, []byte(text), 0o600)) }
