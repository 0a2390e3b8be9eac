package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// writePage replaces the tables of the measured parts, and writes their plots. It leaves the other
// text unchanged.
func writePage(path string, results []result, machine string) error {
	body, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for _, r := range results {
		if r.printOnly {
			continue
		}
		body, err = replace(body, r.part.name, markdown(r, machine))
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		if len(r.bars) == 0 {
			continue
		}
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), plotFile(r)), []byte(plot(r.part.title, r.bars)), 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(path, body, 0o644)
}

func plotFile(r result) string { return filepath.Join("images", "performance-"+r.part.name+".svg") }

// replace returns the page with text between a part's markers.
func replace(page []byte, name, text string) ([]byte, error) {
	begin := "<!-- measured: " + name + " -->\n"
	end := "<!-- end of " + name + " -->"
	before, rest, ok := bytes.Cut(page, []byte(begin))
	_, after, also := bytes.Cut(rest, []byte(end))
	if !ok || !also {
		return nil, fmt.Errorf("the marker lines %q and %q are missing", strings.TrimSpace(begin), end)
	}
	return []byte(string(before) + begin + text + end + string(after)), nil
}

// markdown returns the table of a part. It omits the targets, which only guide development, and an empty Ratio column.
func markdown(r result, machine string) string {
	hasRatio := slices.ContainsFunc(r.rows, func(w row) bool { return w.ratio != "" })
	published := func(w row) []string {
		if hasRatio {
			return []string{w.what, w.value, w.ratio, w.details}
		}
		return []string{w.what, w.value, w.details}
	}
	titles := published(row{what: "Measurement", value: "Median", ratio: "Ratio", details: "Details"})
	var b strings.Builder
	fmt.Fprintf(&b, "| %s |\n|%s\n", strings.Join(titles, " | "), strings.Repeat("---|", len(titles)))
	for _, w := range r.rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(published(w), " | "))
	}
	fmt.Fprintf(&b, "\nMeasured on %s.\n", machine)
	if len(r.bars) > 0 {
		fmt.Fprintf(&b, "\n![%s](%s)\n", r.part.title, filepath.ToSlash(plotFile(r)))
	}
	return b.String()
}

// machine describes the host and its load.
func machine() string {
	model := "an unknown CPU"
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(info)) {
			if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	load := "unknown"
	if avg, err := os.ReadFile("/proc/loadavg"); err == nil {
		load = strings.Join(strings.Fields(string(avg))[:3], ", ")
	}
	return fmt.Sprintf("%s, %d cores (%s), %s/%s, on %s; load averages at the end: %s",
		model, runtime.NumCPU(), runtime.Version(), runtime.GOOS, runtime.GOARCH, time.Now().Format("2 January 2006"), load)
}
