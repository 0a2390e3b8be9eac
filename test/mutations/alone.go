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
	{"scenarios", []string{"./fencing", "-run", "^TestScenarios$", "-failfast=false"}},
	{"property-based tests", []string{"./fencing", "-run", "^TestRandomEventSequences$", "-rapid.shrinktime=0", "-rapid.nofailfile"}},
}

var (
	// refusal matches an action that Check refuses only because of the mutation, and the rule that it cites.
	refusal = regexp.MustCompile(`(?m)(?:^\s*\+.* refused|Check refuses) (\w+)[^:]*: \[?(S\d+)`)
	// harm matches a new violation of a safety rule in a scenario's transcript.
	harm = regexp.MustCompile(`(?m)^\s*\+.* WRONG +(.*)`)
)

// inDecideAlone disables each rule that both Decide and Check implement in Decide only. It returns an error unless Check
// then refuses an action, and no scenario breaks a safety rule.
func inDecideAlone(ctx context.Context, dir string, chosen *regexp.Regexp) error {
	fmt.Println("| Rule | Disabled in Decide | Result |\n|---|---|---|")
	var failed []string
	for _, m := range mutations {
		edits := slices.DeleteFunc(slices.Clone(m.edits), func(e edit) bool { return strings.HasPrefix(e.file, "fencing/check") })
		if len(edits) == 0 || len(edits) == len(m.edits) || !chosen.MatchString(m.rule+" "+m.what) {
			continue
		}
		result, stopped, err := tryAlone(ctx, dir, edits)
		if err != nil {
			result = err.Error()
		}
		if !stopped {
			failed = append(failed, m.rule+" "+m.what)
		}
		fmt.Printf("| %s | %s | %s |\n", m.rule, m.what, result)
	}
	if len(failed) > 0 {
		return fmt.Errorf("nothing shows that Check stops these mutations: %s", strings.Join(failed, "; "))
	}
	return nil
}

func tryAlone(ctx context.Context, dir string, edits []edit) (result string, stopped bool, err error) {
	undo, err := plant(dir, edits)
	defer undo()
	if err != nil {
		return "", false, err
	}
	for _, s := range aloneSuites {
		_, out, err := output(ctx, dir, s)
		if err != nil {
			return "", false, err
		}
		if m := harm.FindSubmatch(out); m != nil {
			return fmt.Sprintf("**violation of %s**", m[1]), false, nil
		}
		if m := refusal.FindSubmatch(out); m != nil {
			return fmt.Sprintf("Check refuses %s under %s", m[1], m[2]), true, nil
		}
	}
	return "**Check refuses nothing**", false, nil
}
