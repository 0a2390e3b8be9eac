package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// build compiles and runs the tests of a source tree, with some of its files replaced. It does not change the tree.
type build struct {
	tree string
	// dir holds the replacements and the test binaries.
	dir string
	// active is the value of switchVariable.
	active string
}

const overlayFile = "overlay.json"

func newBuild(tree string, replaced sources) (build, error) {
	dir, err := os.MkdirTemp(tree, "_build")
	if err != nil {
		return build{}, err
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for path, text := range replaced {
		replacement := filepath.Join(dir, strconv.Itoa(len(overlay.Replace)))
		overlay.Replace[path] = replacement
		if err := os.WriteFile(replacement, []byte(text), 0o644); err != nil {
			return build{}, err
		}
	}
	encoded, err := json.Marshal(overlay)
	return build{tree: tree, dir: dir}, errors.Join(err, os.WriteFile(filepath.Join(dir, overlayFile), encoded, 0o644))
}

// mutant is a mutation and the build in which it is active.
type mutant struct {
	mutation
	build
}

// prepare returns a build in which no mutation is active, and a mutant for each mutation. Most of them share that build's binaries.
func prepare(tree string, list []mutation) (build, []mutant, error) {
	switches, mutants := schema{}, make([]mutant, len(list))
	for i, m := range list {
		mutants[i].mutation = m
		files, err := edited(tree, m.edits)
		if err != nil {
			return build{}, nil, fmt.Errorf("%s: %w", m.name(), err)
		}
		shares, err := switches.add(i, files)
		if err == nil && !shares {
			mutants[i].build, err = newBuild(tree, files)
		}
		if err != nil {
			return build{}, nil, fmt.Errorf("%s: %w", m.name(), err)
		}
	}
	shared, err := newBuild(tree, switches.sources())
	for i := range mutants {
		if mutants[i].dir == "" {
			mutants[i].build = build{tree, shared.dir, strconv.Itoa(i)}
		}
	}
	return shared, mutants, err
}

// test runs a suite. It returns the name of a test that failed, or "" if all passed, and the output.
func (b build) test(ctx context.Context, s suite) (failed string, out []byte, err error) {
	flags := append([]string{"-test.failfast"}, slices.DeleteFunc(slices.Clone(s.args), isPackage)...)
	for _, pkg := range s.args {
		if !isPackage(pkg) {
			continue
		}
		binary := filepath.Join(b.dir, strings.ReplaceAll(filepath.Clean(pkg), "/", "-")+".test")
		if _, err := os.Stat(binary); err != nil {
			if out, err := b.execute(ctx, pkg, "go", "test", "-c", "-vet=off", "-overlay", filepath.Join(b.dir, overlayFile), "-o", binary); err != nil {
				return "", nil, fmt.Errorf("the mutated code does not build: %w\n%s", err, out)
			}
		}
		more, err := b.execute(ctx, pkg, binary, flags...)
		out = append(out, more...)
		if exit := new(exec.ExitError); errors.As(err, &exit) {
			return failedTest(more), out, nil
		} else if err != nil {
			return "", nil, err
		}
	}
	return "", out, nil
}

// execute runs a program in a package's directory.
func (b build) execute(ctx context.Context, pkg, program string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 90*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = filepath.Join(b.tree, pkg)
	cmd.Env = append(cmd.Environ(), switchVariable+"="+b.active)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return out, err
}

var failure = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)

// failedTest returns the longest name among the failed tests, so that it prefers a subtest.
func failedTest(out []byte) string {
	longest := "crashed"
	for i, f := range failure.FindAllSubmatch(out, -1) {
		if i == 0 || len(f[1]) > len(longest) {
			longest = string(f[1])
		}
	}
	return longest
}
