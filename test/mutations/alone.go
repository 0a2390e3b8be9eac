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
	{"scenarios", []string{"./fencing", "-test.run", "^(TestScenarios|TestObstacles)$", "-test.failfast=false"}},
	{"property-based tests", []string{"./fencing", "-test.run", "^TestRandomEventSequences$", "-rapid.shrinktime=0", "-rapid.nofailfile"}},
}

var (
	// refusal matches an action that Check refuses only because of the mutation, and the rule that it cites.
	refusal = regexp.MustCompile(`(?m)(?:^\s*\+.* refused|Check refuses) (\w+)[^:]*: \[?(S\d+)`)
	// harm matches a new violation of a safety rule.
	harm = regexp.MustCompile(`(?m)(?:^\s*\+.* WRONG|Decide and Check permit) +(.*)`)
	// aboutAlerts matches the violations that are a false or missing alert. Check guards only actions.
	aboutAlerts = regexp.MustCompile(`^S(11|14|16|18):`)
)

// alsoInCheck names the mutations that edit only Decide, although Check has the rule too.
var alsoInCheck = []string{
	"S1 every failure except a rate limit requires the long proof window",
	"S2 a lost request needs an answer within 10 s",
	"S2 a lost request needs a recent answer before it",
	"S2 a lost request is not excused if its retry gets an error response",
	"S5 the wait for a boot starts again after an outage",
	"S6 each failure domain has its own budget",
	"S6 Ready nodes that are still tainted count against maxUnhealthy",
	"S10 the taint stays until ceph-csi's cooldown ends",
	"S11 a blocklisted node stays tainted until it reboots",
	"S11 a live agent vetoes an Off",
	"S11 a live agent vetoes a confirmation",
	"S19 a storage fence must cover all workloads",
	"S19 the storage fence is lifted before the taint is removed",
	"S19 another machine's boot lifts no fence",
}

// decideHalves returns the mutations of rules that both Decide and Check implement, without their edits to Check.
func decideHalves(list []mutation) (halves []mutation) {
	for _, m := range list {
		edits := slices.DeleteFunc(slices.Clone(m.edits), func(e edit) bool { return strings.HasPrefix(e.file, "fencing/check") })
		if len(edits) > 0 && len(edits) < len(m.edits) || slices.Contains(alsoInCheck, m.name()) {
			halves = append(halves, mutation{m.rule, m.what, edits})
		}
	}
	return halves
}

// inDecideAlone returns an error unless, for each mutant, Check refuses an action, and no unsafe action gets through.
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
		for _, found := range harm.FindAllSubmatch(out, -1) {
			if !aboutAlerts.Match(found[1]) {
				return fmt.Sprintf("**%s**", found[1]), false, nil
			}
		}
		if found := refusal.FindSubmatch(out); found != nil {
			return fmt.Sprintf("Check refuses %s under %s", found[1], found[2]), true, nil
		}
	}
	return "**Check refuses nothing**", false, nil
}
