package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var (
	historySeed   = flag.Uint64("history-seed", 1, "seed of the first history; 0 for a fresh one")
	historyCount  = flag.Uint64("histories", 0, "number of histories, with consecutive seeds; 0 for a sample")
	historySteps  = flag.String("history-steps", "", "numbers of the steps to keep, separated by commas")
	historyRule   = flag.String("history-rule", "", "report only the findings whose rule contains this text")
	historyShrink = flag.Bool("history-shrink", true, "search for the shortest history that still fails")
)

// sampledHistories are the seeds that run by default. They contain a broken member beside a drain, a drained Talos node, a guest
// that keeps hanging, a member that boots beside a drain, and repeated failures that begin during a storm's cooldown.
var sampledHistories = []uint64{204, 113, 137, 4009, 4034}

// shortHistories are the steps of other histories that each need several faults to show one mistake.
var shortHistories = map[string]struct {
	seed  uint64
	steps string
}{
	"a replica that lists the Nodes late keeps the time of the failure": {1798587677279, "1,2"},
	"a proof that a new leader restarts pages nobody":                   {1798589109689, "1,2"},
	"a power-off that is seconds away pages nobody":                     {1798591814141, "7,8,9,10"},
	"the next leader resolves an alert that was never recorded":         {1798589109461, "1,2,3,4,5,6,7"},
	"a replica that is cut off just after its start pages nobody":       {1798597698226, "1,2,3,4"},
	"a Lease that is stale after an outage starts no storm":             {1798597698001, "1,2,3,4,5,6"},
	"Kubernetes gets its grace period after an outage":                  {1798597698223, "1,2,3"},
	"a replica whose network returns reports a lost quorum soon":        {1798601973081, "1,2,3,4,5,6,7"},
}

// TestHistories composes the rows of the fault matrix at random, and lets the judge check the result. A failure names its seed, and
// the shortest history that still fails.
func TestHistories(t *testing.T) {
	t.Parallel()
	seeds := sampledHistories[:sampleSize(1, 5, 5)]
	if *historyCount > 0 {
		first := cmp.Or(*historySeed, uint64(time.Now().Unix())*1000)
		seeds = nil
		for i := range *historyCount {
			seeds = append(seeds, first+i)
		}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			runHistory(t, seed, *historySteps)
		})
	}
}

func TestShortHistories(t *testing.T) {
	t.Parallel()
	for name, h := range shortHistories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runHistory(t, h.seed, h.steps)
		})
	}
}

// runHistory judges the listed steps of a history, or all of them if the list is empty.
func runHistory(t *testing.T, seed uint64, steps string) {
	h := drawHistory(seed)
	if steps != "" {
		h.steps = slices.DeleteFunc(h.steps, func(s historyStep) bool {
			return !slices.Contains(strings.Split(steps, ","), strconv.Itoa(s.number))
		})
	}
	result := h.judge(t, *historyRule, false)
	for _, f := range result.findings {
		t.Error(f)
	}
	if len(result.findings) == 0 {
		return
	}
	if *historyShrink && steps == "" {
		h, result = h.shrink(t, result)
	}
	t.Logf("%s\n%s\nTo repeat it: %s%s", result.findings[0], h.describe(result.began), h.command(), result.transcript)
}

// historyResult is the outcome of one run of a history.
type historyResult struct {
	began      time.Time
	findings   []finding
	transcript string
}

// judge runs the history, and returns the findings whose rule contains the given text. A loss of the quorum counts only if Confirm
// mode has the quorum at that time.
func (h history) judge(t *testing.T, rule string, stopAtFirst bool) (result historyResult) {
	withProduct(t, h.site, func(p *product) {
		result.began = time.Now()
		j := p.newJudge(func(f finding) {
			if strings.Contains(string(f.rule), rule) {
				result.findings = append(result.findings, f)
			}
		})
		ended := func() bool { return stopAtFirst && len(result.findings) > 0 }
		if h.play(p, ended); !ended() {
			p.repairAll()
			j.startMachinesLeftOff()
			j.awaitRecovery(flapWindow + 2*clearTime)
		}
		if len(result.findings) > 0 {
			result.transcript = p.transcript() + j.states.String()
		}
	})
	result.findings = slices.DeleteFunc(result.findings, func(f finding) bool {
		return f.rule == lostQuorum && !h.keepsQuorumInConfirmMode(t, f.at.Sub(result.began))
	})
	return result
}

// startMachinesLeftOff plays an operator who returns to a machine that nodefence has powered off after its repair.
func (j *judge) startMachinesLeftOff() {
	j.repeat(time.Minute, func() bool {
		for node, r := range j.records {
			if !r.on.within(2 * time.Minute) {
				j.repair(node)
			}
		}
		return true
	})
}

func (h history) keepsQuorumInConfirmMode(t *testing.T, after time.Duration) (kept bool) {
	h.onlyConfirm = true
	withProduct(t, h.site, func(p *product) {
		end := time.Now().Add(after + clockSlack)
		h.play(p, func() bool { return time.Now().After(end) })
		p.run(time.Until(end))
		kept = p.hasQuorum()
	})
	return kept
}

// play runs each step as an actor of its own, from its time until it has finished or the run has ended.
func (h history) play(p *product, ended func() bool) {
	var working []func() bool
	began, waiting := time.Now(), h.steps
	p.until(12*time.Hour, func() bool {
		for len(waiting) > 0 && time.Since(began) >= waiting[0].at-h.steps[0].at {
			resume, stop := p.spawn(waiting[0].node, waiting[0].seed, waiting[0].perform)
			p.stops = append(p.stops, stop)
			working, waiting = append(working, resume), waiting[1:]
		}
		working = slices.DeleteFunc(working, func(resume func() bool) bool { return !resume() })
		return ended() || len(waiting)+len(working) == 0
	})
}

// shrink removes steps for as long as the same rule is broken.
func (h history) shrink(t *testing.T, result historyResult) (history, historyResult) {
	first, start := result.findings[0], h.steps[0].at
	h.steps = slices.DeleteFunc(slices.Clone(h.steps), func(s historyStep) bool { return s.at-start > first.at.Sub(result.began) })
	failsWith := func(steps []historyStep) bool {
		shorter := h
		shorter.steps = steps
		got := shorter.judge(t, string(first.rule), true)
		if len(got.findings) > 0 {
			h, result = shorter, got
		}
		return len(got.findings) > 0
	}
	// The last steps are the likeliest cause, and a short history is cheap to run.
	for keep := 1; keep < len(h.steps); keep *= 2 {
		failsWith(h.steps[len(h.steps)-keep:])
	}
	for i := 0; i < len(h.steps) && len(h.steps) > 1; {
		if !failsWith(slices.Delete(slices.Clone(h.steps), i, i+1)) {
			i++
		}
	}
	return h, result
}

func (h history) describe(began time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %s, %d nodes, %s, pager=%t, Alertmanager on %q, slow server %q, %v", h.mode, h.platform, h.size, h.distribution, h.withPager, h.alertmanagerNode, h.slowServer, h.imperfections)
	for _, s := range h.steps {
		fmt.Fprintf(&b, "\n\tstep %d at %s: %s on %s for %s", s.number, began.Add(s.at-h.steps[0].at).Format(time.TimeOnly), s.row.name, s.node, s.lasts)
	}
	return b.String()
}

func (h history) command() string {
	var numbers []string
	for _, s := range h.steps {
		numbers = append(numbers, strconv.Itoa(s.number))
	}
	return fmt.Sprintf("go test ./test/simulation -run TestHistories -histories 1 -history-seed %d -history-steps %s", h.seed, strings.Join(numbers, ","))
}
