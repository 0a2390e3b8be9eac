// Command mutations implements `make mutations`. It disables one safety check at a time in a copy of
// the source tree, and exits with an error if no test fails. Decide and Check implement the rules
// independently, so most mutations of a check that both contain edit both.
//
// It prints its results as a Markdown table. It reads results.md but never writes it: to update that
// file, copy the printed rows into it.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/nodefence/nodefence/test/controlplane"
)

func main() { os.Exit(status()) }

func status() int {
	only := flag.String("only", "", "run only the mutations whose rule and name match this regular expression")
	all := flag.Bool("all", false, "run every test suite on each mutation, instead of stopping at the first that fails")
	search := flag.Bool("search", false, "show which mutations the state search detects by itself")
	alone := flag.Bool("alone", false, "disable each rule in Decide only, and require Check to refuse the action")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	try := func(dir string, chosen *regexp.Regexp) error { return run(ctx, dir, chosen, *all) }
	if *search {
		try = func(dir string, chosen *regexp.Regexp) error { return searched(ctx, dir, chosen) }
	}
	if *alone {
		try = func(dir string, chosen *regexp.Regexp) error { return inDecideAlone(ctx, dir, chosen) }
	}
	if err := inCopy(*only, try); err != nil {
		fmt.Fprintln(os.Stderr, "mutations:", err)
		return 1
	}
	return 0
}

// inCopy calls do with a temporary copy of the source tree and the compiled -only pattern.
func inCopy(only string, do func(dir string, chosen *regexp.Regexp) error) error {
	chosen, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	root, err := controlplane.Root()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "nodefence-mutations-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := copyTree(dir, root); err != nil {
		return err
	}
	return do(dir, chosen)
}

func run(ctx context.Context, dir string, chosen *regexp.Regexp, all bool) error {
	if chosen.String() == "" {
		if err := checkBaseline(ctx, dir); err != nil {
			return err
		}
	}
	last, err := recordedTests(dir)
	if err != nil {
		return err
	}
	fmt.Println("| Rule | Disabled check | Detected by |\n|---|---|---|")
	var missed []string
	for _, m := range mutations {
		if !chosen.MatchString(m.rule + " " + m.what) {
			continue
		}
		by, err := m.try(ctx, dir, last[m.rule+" "+m.what], all)
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s, %s: %v\n", m.rule, m.what, err)
			by = []string{"not run"}
			missed = append(missed, m.rule+" "+m.what+" (not run)")
		}
		if len(by) == 0 {
			missed = append(missed, m.rule+" "+m.what)
			by = []string{"**nothing**"}
		}
		fmt.Printf("| %s | %s | %s |\n", m.rule, m.what, strings.Join(by, "; "))
	}
	if len(missed) > 0 {
		return fmt.Errorf("no test detected these mutations: %s", strings.Join(missed, "; "))
	}
	return nil
}

// suite is a group of tests that may detect a mutation. results.md refers to it by name.
type suite struct {
	name string
	args []string
}

// suites run separately, so that the table shows which kind of test detects each mutation.
var suites = []suite{
	{"scenario and table tests", []string{"./fencing", "-skip", "TestRandom|TestDrawn"}},
	{"property-based tests", []string{"./fencing", "-run", "TestRandom|TestDrawn"}},
	{"watchdog tests", []string{"./providers/watchdog/protocol", "./providers/watchdog/host", "./providers/watchdog/agent"}},
	{"driver tests", []string{"./providers/hosts", "./providers/internal/redfishdoc", "./providers/internal/throttle", "./providers/nutanix", "-short"}},
	{"lost host tests", []string{"./providers/proxmox", "./providers/libvirt", "./providers/kubevirt", "-run", "StatisticsExpire|RunningCopy|DeadHost|Harvester"}},
	{"Redfish cross-check tests", []string{"./providers/redfish", "-run", "CrossCheck"}},
	{"IPMI session tests", []string{"./providers/ipmi", "-run", "KeptSession|LostSession"}},
	{"notification tests", []string{"./fencing/message", "./controller/notify", "-short"}},
	{"controller tests", []string{"./controller", "./controller/memory", "./controller/internal/fresh", "./controller/internal/storage", "./test/simulation", "-short", "-skip", "TestSeeds"}},
	{"randomized simulation", []string{"./test/simulation", "-run", "TestSeeds", "-seeds", "40"}},
}

// checkBaseline returns an error unless every suite passes without a mutation. A suite that already
// fails would appear to detect every mutation.
func checkBaseline(ctx context.Context, dir string) error {
	for _, s := range suites {
		failed, err := test(ctx, dir, s)
		if err != nil {
			return err
		}
		if failed != "" {
			return fmt.Errorf("suite %q fails without any mutation: %s", s.name, failed)
		}
	}
	return nil
}

// plant applies the edits and returns a function that reverts them.
func plant(dir string, edits []edit) (undo func(), err error) {
	before := map[string][]byte{}
	undo = func() {
		for name, body := range before {
			_ = os.WriteFile(name, body, 0o644) // best effort: the copy is temporary
		}
	}
	for _, e := range edits {
		name := filepath.Join(dir, e.file)
		body, err := os.ReadFile(name)
		if err != nil {
			return undo, err
		}
		if _, seen := before[name]; !seen {
			before[name] = body
		}
		if n := bytes.Count(body, []byte(e.old)); n != 1 {
			return undo, fmt.Errorf("%s has %d matches for %q: update the mutation table to match the code", e.file, n, e.old)
		}
		if err := os.WriteFile(name, bytes.Replace(body, []byte(e.old), []byte(e.new), 1), 0o644); err != nil {
			return undo, err
		}
	}
	return undo, nil
}

// try applies the mutation, runs the tests and reverts it. It returns the suites and tests that
// failed. Unless all is set, it starts with the test in last and stops at the first failure.
func (m mutation) try(ctx context.Context, dir string, last suite, all bool) ([]string, error) {
	undo, err := plant(dir, m.edits)
	defer undo()
	if err != nil {
		return nil, err
	}
	var by []string
	if last.name != "" && !all {
		failed, err := test(ctx, dir, last)
		if err != nil || failed != "" {
			return []string{last.name + " (" + failed + ")"}, err
		}
	}
	for _, s := range suites {
		if len(by) > 0 && !all {
			break
		}
		failed, err := test(ctx, dir, s)
		if err != nil {
			return nil, err
		}
		if failed != "" {
			by = append(by, s.name+" ("+failed+")")
		}
	}
	return by, nil
}

var failure = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)

// test runs a suite and returns the name of a test that failed, or "" if all passed.
func test(ctx context.Context, dir string, s suite) (string, error) {
	failed, _, err := output(ctx, dir, s)
	return failed, err
}

// output is like test, but also returns the output of go test.
func output(ctx context.Context, dir string, s suite) (failed string, out []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "go", append([]string{"test", "-failfast", "-vet=off"}, s.args...)...)
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = 10 * time.Second
	out, err = cmd.CombinedOutput()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return "", out, nil
	case ctx.Err() != nil:
		return "", out, context.Cause(ctx)
	case !errors.As(err, &exit):
		return "", out, err
	case bytes.Contains(out, []byte("[build failed]")), bytes.Contains(out, []byte("[setup failed]")):
		return "", out, fmt.Errorf("the mutated code does not build:\n%s", out)
	}
	deepest := ""
	for _, f := range failure.FindAllSubmatch(out, -1) {
		if len(f[1]) > len(deepest) {
			deepest = string(f[1])
		}
	}
	if deepest == "" {
		return "crashed", out, nil
	}
	return deepest, out, nil
}

// copyTree copies the files that the suites need.
func copyTree(to, from string) error {
	for _, part := range []string{"go.mod", "go.sum", "README.md", "fencing", "providers", "config", "controller", "docs", "test/golden", "test/internal", "test/lab", "test/mutations", "test/peers", "test/search", "test/simulation"} {
		err := filepath.WalkDir(filepath.Join(from, part), func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			rel, err := filepath.Rel(from, path)
			if err != nil {
				return err
			}
			if d.IsDir() {
				return os.MkdirAll(filepath.Join(to, rel), 0o755)
			}
			if !d.Type().IsRegular() {
				return nil // a symbolic link, whose target is copied separately
			}
			body, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(to, rel), body, 0o644)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
