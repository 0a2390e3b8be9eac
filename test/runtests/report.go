package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"
)

// event is one line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// report counts tests and prints one line per package, and the full output of each failure.
type report struct {
	mu                      sync.Mutex
	out                     io.Writer
	passed, failed, skipped int
	skips                   []string
	outputs                 map[string]*strings.Builder
	// running has an entry for each running test binary.
	running []string
}

func newReport(out io.Writer) *report {
	return &report{out: out, outputs: map[string]*strings.Builder{}}
}

// showProgress prints the counts and the running packages at each interval, until stop is called.
func (r *report) showProgress(interval time.Duration) (stop func()) {
	begin := time.Now()
	done := make(chan struct{})
	var printing sync.WaitGroup
	printing.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(interval):
				r.printProgress(time.Since(begin))
			}
		}
	})
	return func() {
		close(done)
		printing.Wait()
	}
}

func (r *report) printProgress(elapsed time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	for _, pkg := range r.running {
		names = append(names, path.Base(pkg))
	}
	if len(names) == 0 {
		names = []string{"the linker"}
	}
	fmt.Fprintf(r.out, "  %s: %d tests passed and %d failed so far; running: %s\n", elapsed.Round(time.Second), r.passed, r.failed, strings.Join(names, " "))
}

// read processes the output of one run of go test and returns the number of failed tests. It is safe
// for concurrent use.
func (r *report) read(in io.Reader) (failed int) {
	s := bufio.NewScanner(in)
	s.Buffer(make([]byte, 0, 1<<16), 1<<24)
	for s.Scan() {
		var e event
		if json.Unmarshal(s.Bytes(), &e) != nil {
			fmt.Fprintln(r.out, s.Text())
			continue
		}
		r.add(e)
		if e.Action == "fail" && e.Test != "" {
			failed++
		}
	}
	return failed
}

func (r *report) add(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := e.Package + " " + e.Test
	switch e.Action {
	case "start":
		r.running = append(r.running, e.Package)
		return
	case "output":
		if r.outputs[key] == nil {
			r.outputs[key] = &strings.Builder{}
		}
		r.outputs[key].WriteString(e.Output)
		return
	case "build-output":
		fmt.Fprint(r.out, e.Output)
		return
	case "pass", "fail", "skip":
	default:
		return
	}
	text := ""
	if b := r.outputs[key]; b != nil {
		text = b.String()
		delete(r.outputs, key)
	}
	if e.Test == "" {
		if i := slices.Index(r.running, e.Package); i >= 0 {
			r.running = slices.Delete(r.running, i, i+1)
		}
		if e.Action == "fail" || e.Action == "pass" {
			fmt.Fprintf(r.out, "%-4s %s %.1fs\n", map[string]string{"pass": "ok", "fail": "FAIL"}[e.Action], e.Package, e.Elapsed)
		}
		if e.Action == "fail" {
			fmt.Fprint(r.out, text)
		}
		return
	}
	switch e.Action {
	case "pass":
		r.passed++
		if e.Elapsed > 5 {
			fmt.Fprintf(r.out, "     %s %.1fs\n", e.Test, e.Elapsed)
		}
	case "fail":
		r.failed++
		fmt.Fprintf(r.out, "FAIL %s %s\n%s", e.Package, e.Test, text)
	case "skip":
		r.skipped++
		r.skips = append(r.skips, e.Package+" "+e.Test+": "+strings.TrimSpace(lastLine(text)))
	}
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for _, l := range lines {
		if !strings.HasPrefix(strings.TrimSpace(l), "---") && !strings.HasPrefix(l, "===") {
			return l
		}
	}
	return ""
}

func (r *report) close(missing []string) {
	for _, s := range r.skips {
		fmt.Fprintln(r.out, "skipped:", s)
	}
	sort.Strings(missing)
	for _, m := range missing {
		fmt.Fprintln(r.out, "NOT RUN:", m)
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, r.failed, r.skipped)
}
