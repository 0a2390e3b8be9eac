package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// event is one line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// report counts tests and prints one line per package and per failed test. It keeps the skips and the failures' output for the end.
type report struct {
	out                     io.Writer
	passed, failed, skipped int
	skips, failures         strings.Builder
	// running holds the output of each unfinished test and package.
	running map[string][]byte
}

func newReport(out io.Writer) *report { return &report{out: out, running: map[string][]byte{}} }

// read processes the output of one run of go test.
func (r *report) read(in io.Reader) error {
	s := bufio.NewScanner(in)
	s.Buffer(nil, 1<<24)
	for s.Scan() {
		var e event
		if json.Unmarshal(s.Bytes(), &e) != nil {
			fmt.Fprintln(r.out, s.Text())
			continue
		}
		r.add(e)
	}
	return s.Err()
}

func (r *report) add(e event) {
	name := e.Package + " " + e.Test
	switch e.Action {
	case "build-output":
		r.failures.WriteString(e.Output)
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			r.running[name] = append(r.running[name], e.Output...)
		}
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(e)
		} else {
			r.endTest(name, e.Action)
		}
	}
}

func (r *report) endTest(name, result string) {
	output := string(r.running[name])
	delete(r.running, name)
	switch result {
	case "pass":
		r.passed++
	case "fail":
		r.failed++
		fmt.Fprintf(r.out, "FAIL %s\n", name) // Its package may run for another hour.
		fmt.Fprintf(&r.failures, "\nFAIL %s\n%s", name, output)
	case "skip":
		r.skipped++
		log, _, _ := strings.Cut(output, "--- SKIP")
		log = strings.TrimSpace(log)
		fmt.Fprintf(&r.skips, "skipped: %s: %s\n", name, strings.TrimSpace(log[strings.LastIndex(log, "\n")+1:]))
	}
}

func (r *report) endPackage(e event) {
	prefix := e.Package + " "
	output := r.running[prefix]
	delete(r.running, prefix)
	switch e.Action {
	case "pass":
		fmt.Fprintf(r.out, "ok   %s %.1fs\n", e.Package, e.Elapsed)
	case "fail":
		fmt.Fprintf(r.out, "FAIL %s %.1fs\n", e.Package, e.Elapsed)
		// After a crash or a timeout, the stack trace is in the output of a test that has no result.
		for _, name := range slices.Sorted(maps.Keys(r.running)) {
			if strings.HasPrefix(name, prefix) {
				r.endTest(name, "fail")
			}
		}
		// A package can also fail outside its tests, for example in a check for leaks.
		if !strings.Contains(r.failures.String(), "\nFAIL "+prefix) {
			r.failed++
		}
		r.failures.Write(output)
	}
}

// close prints the summary. It returns an error if a test failed, or if none ran.
func (r *report) close() error {
	fmt.Fprintf(r.out, "%s%s%d passed, %d failed, %d skipped\n", &r.skips, &r.failures, r.passed, r.failed, r.skipped)
	switch {
	case r.failed > 0:
		return fmt.Errorf("%d tests failed", r.failed)
	case r.passed == 0:
		return errors.New("no tests ran")
	}
	return nil
}
