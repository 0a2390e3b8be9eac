package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// marker returns the line that precedes a part's table on a page.
func marker(name string) string { return "<!-- measured: " + name + " -->\n" }

// measurementsPage has the tables that the performance page omits. Its path is relative to that page.
const measurementsPage = "development/measurements.md"

// writePages updates the performance page, and the measurements page if there is one beside it.
func writePages(page string, results []result, machine string) error {
	if err := writePage(page, results, machine); err != nil {
		return err
	}
	details := filepath.Join(filepath.Dir(page), measurementsPage)
	if _, err := os.Stat(details); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return writePage(details, results, machine)
}

// writePage replaces the table of each part that has a marker on the page, and writes its plot.
func writePage(page string, results []result, machine string) error {
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	for _, r := range results {
		if r.printOnly || !strings.Contains(string(text), marker(r.part.name)) {
			continue
		}
		image := "images/performance-" + r.part.name + ".svg"
		err := writeTable(page, r.part.name, markdown(r, machine, image))
		if err == nil && len(r.bars) > 0 {
			err = os.WriteFile(filepath.Join(filepath.Dir(page), image), []byte(plot(r.part.title, r.bars)), 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writeTable replaces the text between a part's markers, and leaves the rest of the page unchanged.
func writeTable(path, name, text string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	begin := marker(name)
	end := "<!-- end of " + name + " -->"
	before, rest, ok := bytes.Cut(page, []byte(begin))
	_, after, also := bytes.Cut(rest, []byte(end))
	if !ok || !also {
		return fmt.Errorf("%s lacks the lines %q and %q", path, strings.TrimSpace(begin), end)
	}
	return os.WriteFile(path, []byte(string(before)+begin+text+end+string(after)), 0o644)
}

// markdown returns the table of a part. It omits the targets, which only guide development, and an empty Ratio column.
func markdown(r result, machine, image string) string {
	hasRatio := slices.ContainsFunc(r.rows, func(w row) bool { return w.ratio != "" })
	published := func(w row) []string {
		if hasRatio {
			return []string{w.what, w.value, w.ratio, w.details}
		}
		return []string{w.what, w.value, w.details}
	}
	titles := published(row{what: "Measurement", value: cmp.Or(r.heading, "Median"), ratio: "Ratio", details: "Details"})
	var b strings.Builder
	fmt.Fprintf(&b, "| %s |\n|%s\n", strings.Join(titles, " | "), strings.Repeat("---|", len(titles)))
	for _, w := range r.rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(published(w), " | "))
	}
	fmt.Fprintf(&b, "\nMeasured on %s.\n", machine)
	if len(r.bars) > 0 {
		fmt.Fprintf(&b, "\n![%s](%s)\n", r.part.title, image)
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
