package main

import (
	"os"
	"regexp"
	"testing"
)

// TestNoMutationWaitsForTheNight: each rule of safety that is switched off is noticed by a test that `make test` runs.
func TestNoMutationWaitsForTheNight(t *testing.T) {
	page, err := os.ReadFile("../mutations/results.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(`(?m)^\| (S\d+ \| .+?) \| .+? \((Test\w+).*\) \|$`).FindAllStringSubmatch(string(page), -1)
	if len(rows) < 100 {
		t.Fatalf("results.md names only %d tests", len(rows))
	}
	nightly := regexp.MustCompile("^(" + longSimulations + ")$|" + measurements)
	for _, row := range rows {
		if nightly.MatchString(row[2]) {
			t.Errorf("%s: %s notices that, and runs only at night", row[1], row[2])
		}
	}
}
