package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// result holds the measurements of one part.
type result struct {
	part part
	rows []row
	// heading says what the values are, unless they are medians.
	heading string
	// bars is empty if the part has no plot.
	bars []bar
	// printOnly is set if the result is incomplete, and must not replace the table on the page.
	printOnly bool
}

type row struct {
	what, value string
	// ratio compares with the first row of the same kind in this run.
	ratio string
	// details is the Details column.
	details string
	// target is empty if there is none.
	target string
	met    bool
}

func (r *result) add(w row) { r.rows = append(r.rows, w) }

var head = []string{"Measurement", "Value", "Ratio", "Details", "Target", "Result"}

func (w row) cells() []string {
	verdict := ""
	if w.target != "" {
		verdict = map[bool]string{true: "met", false: "MISSED"}[w.met]
	}
	return []string{w.what, w.value, w.ratio, w.details, w.target, verdict}
}

func printTable(out io.Writer, results []result) {
	results = slices.DeleteFunc(slices.Clone(results), func(r result) bool { return len(r.rows) == 0 })
	if len(results) == 0 {
		return
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, strings.ToUpper(strings.Join(head, "\t")))
	for _, r := range results {
		fmt.Fprintf(t, "%s\t\t\t\t\t\n", strings.ToUpper(r.part.title))
		for _, w := range r.rows {
			fmt.Fprintln(t, strings.Join(w.cells(), "\t"))
		}
	}
	_ = t.Flush() // there is nowhere to report the error
}

// at returns the given quantile of a sorted list.
func at(sorted []time.Duration, part float64) time.Duration {
	return sorted[max(0, int(math.Ceil(part*float64(len(sorted))))-1)]
}

func median(d []time.Duration) time.Duration {
	slices.Sort(d)
	return at(d, .5)
}

// formatDuration formats a duration with about three digits.
func formatDuration(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d >= time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d >= 10*time.Millisecond:
		return fmt.Sprintf("%.0f ms", d.Seconds()*1e3)
	case d >= time.Millisecond:
		return fmt.Sprintf("%.1f ms", d.Seconds()*1e3)
	}
	return fmt.Sprintf("%.1f µs", d.Seconds()*1e6)
}

func megabytes(n int64) string { return fmt.Sprintf("%.0f MB", float64(n)/1e6) }
