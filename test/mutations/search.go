package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// theSearch explores fewer states than the default, because it runs for each mutation.
var theSearch = suite{"state search", []string{"./test/search", "-states", "1000"}}

// searched runs the state search on each mutant that edits only the fencing package, and prints
// whether the search detects it.
func searched(ctx context.Context, mutants []mutant) error {
	fmt.Println("| Rule | Disabled check | Detected |\n|---|---|---|")
	for _, m := range mutants {
		core := !slices.ContainsFunc(m.edits, func(e edit) bool { return !strings.HasPrefix(e.file, "fencing/") })
		if !core {
			continue
		}
		failed, _, err := m.test(ctx, theSearch)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", m.rule, m.what, err)
		}
		found := "no"
		if failed != "" {
			found = "yes"
		}
		fmt.Printf("| %s | %s | %s |\n", m.rule, m.what, found)
	}
	return nil
}
