package main

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// aloneSuites pass each of Decide's actions to Check. The scenarios also know the machine's true state.
var aloneSuites = []suite{
	{"scenarios", []string{"./fencing", "-test.run", "^TestScenarios$", "-test.failfast=false"}},
	{"property-based tests", []string{"./fencing", "-test.run", "^TestRandomEventSequences$", "-rapid.shrinktime=0", "-rapid.nofailfile"}},
}

var (
	// refusal matches an action that Check refuses only because of the mutation, and the rule that it cites.
	refusal = regexp.MustCompile(`(?m)(?:^\s*\+.* refused|Check refuses) (\w+)[^:]*: \[?(S\d+)`)
	// harm matches a new violation of a safety rule in a scenario's transcript.
	harm = regexp.MustCompile(`(?m)^\s*\+.* WRONG +(.*)`)
)

// decideHalves returns the mutations that edit both Decide and Check, without their edits to Check.
func decideHalves(list []mutation) (halves []mutation) {
	for _, m := range list {
		edits := slices.DeleteFunc(slices.Clone(m.edits), func(e edit) bool { return strings.HasPrefix(e.file, "fencing/check") })
		if len(edits) > 0 && len(edits) < len(m.edits) {
			halves = append(halves, mutation{m.rule, m.what, edits})
		}
	}
	return halves
}

// inDecideAlone returns an error unless, for each mutant, Check refuses an action, and no scenario breaks a safety rule.
func inDecideAlone(ctx context.Context, unmutated build, halves []mutant) error {
	if len(halves) == 0 {
		return nil
	}
	if err := checkBaseline(ctx, unmutated, aloneSuites); err != nil {
		return err
	}
	fmt.Println("\n| Rule | Disabled in Decide | Result |\n|---|---|---|")
	var failed []string
	for _, m := range halves {
		result, stopped, err := m.tryAlone(ctx)
		if err != nil {
			return fmt.Errorf("%s: %w", m.name(), err)
		}
		if !stopped {
			failed = append(failed, m.name())
		}
		fmt.Printf("| %s | %s | %s |\n", m.rule, m.what, result)
	}
	if len(failed) > 0 {
		return fmt.Errorf("nothing shows that Check stops these mutations: %s", strings.Join(failed, "; "))
	}
	return nil
}

func (m mutant) tryAlone(ctx context.Context) (result string, stopped bool, _ error) {
	for _, s := range aloneSuites {
		_, out, err := m.test(ctx, s)
		if err != nil {
			return "", false, err
		}
		if found := harm.FindSubmatch(out); found != nil {
			return fmt.Sprintf("**violation of %s**", found[1]), false, nil
		}
		if found := refusal.FindSubmatch(out); found != nil {
			return fmt.Sprintf("Check refuses %s under %s", found[1], found[2]), true, nil
		}
	}
	return "**Check refuses nothing**", false, nil
}
