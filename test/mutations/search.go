package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// theSearch looks at fewer states than the tests do, because it is run twice for each rule.
var theSearch = suite{"the search", []string{"./test/search", "-states", "5000"}}

var (
	// took is how long the tests of a package took.
	took = regexp.MustCompile(`(?m)^(?:FAIL|ok)\s+\S+\s+([0-9.]+s)$`)
	// harm is what nodefence did, and not what it left undone.
	harm = regexp.MustCompile(`search_test\.go:\d+: (S\d+: .*)`)
)

// searched tries the rules of the core that are chosen: without the rule in Decide and Check the search has to
// find harm, and without it in Decide alone Check has to prevent it.
func searched(ctx context.Context, dir string, chosen *regexp.Regexp) error {
	fmt.Println("| Rule | Disabled part | Disabled in Decide and Check: detected after | Disabled in Decide only |\n|---|---|---|---|")
	for _, m := range mutations {
		core := !slices.ContainsFunc(m.edits, func(e edit) bool { return !strings.HasPrefix(e.file, "fencing/") })
		if !core || !chosen.MatchString(m.rule+" "+m.what) {
			continue
		}
		failed, out, err := m.search(ctx, dir, m.edits)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", m.rule, m.what, err)
		}
		found := "no"
		alone := "–"
		if failed != "" {
			found = string(took.FindSubmatch(out)[1])
		}
		ofDecide := slices.DeleteFunc(slices.Clone(m.edits), func(e edit) bool { return strings.HasPrefix(e.file, "fencing/check") })
		if failed != "" && len(ofDecide) > 0 && len(ofDecide) < len(m.edits) {
			_, out, err := m.search(ctx, dir, ofDecide)
			if err != nil {
				return fmt.Errorf("%s, %s, in Decide only: %w", m.rule, m.what, err)
			}
			alone = "Check refuses it"
			if harm.Match(out) {
				alone = "harm: " + string(harm.FindSubmatch(out)[1])
			}
		}
		fmt.Printf("| %s | %s | %s | %s |\n", m.rule, m.what, found, alone)
	}
	return nil
}

func (m mutation) search(ctx context.Context, dir string, edits []edit) (failed string, out []byte, err error) {
	undo, err := plant(dir, edits)
	defer undo()
	if err != nil {
		return "", nil, err
	}
	return output(ctx, dir, theSearch)
}
