package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// theSearch explores fewer states than the default, because it runs for each mutation.
var theSearch = suite{"state search", []string{"./test/search", "-states", "1000"}}

// took matches the duration of a package's tests.
var took = regexp.MustCompile(`(?m)^(?:FAIL|ok)\s+\S+\s+([0-9.]+s)$`)

// searched runs the state search on each chosen mutation that edits only the fencing package, and prints
// whether the search detects it.
func searched(ctx context.Context, dir string, chosen *regexp.Regexp) error {
	fmt.Println("| Rule | Disabled check | Detected after |\n|---|---|---|")
	for _, m := range mutations {
		core := !slices.ContainsFunc(m.edits, func(e edit) bool { return !strings.HasPrefix(e.file, "fencing/") })
		if !core || !chosen.MatchString(m.rule+" "+m.what) {
			continue
		}
		failed, out, err := m.search(ctx, dir)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", m.rule, m.what, err)
		}
		found := "no"
		if failed != "" {
			found = string(took.FindSubmatch(out)[1])
		}
		fmt.Printf("| %s | %s | %s |\n", m.rule, m.what, found)
	}
	return nil
}

func (m mutation) search(ctx context.Context, dir string) (failed string, out []byte, err error) {
	undo, err := plant(dir, m.edits)
	defer undo()
	if err != nil {
		return "", nil, err
	}
	return output(ctx, dir, theSearch)
}
