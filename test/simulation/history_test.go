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

	"github.com/nodefence/nodefence/config/v1alpha1"
)

var (
	historySeed   = flag.Uint64("history-seed", 1, "seed of the first history; 0 for a fresh one")
	historyCount  = flag.Uint64("histories", 0, "number of histories, with consecutive seeds; 0 for a sample")
	historySteps  = flag.String("history-steps", "", "numbers of the steps to keep, separated by commas")
	historyRule   = flag.String("history-rule", "", "report only the findings whose rule contains this text")
	historyShrink = flag.Bool("history-shrink", true, "search for the shortest history that still fails")
)

// TestHistories composes the rows of the fault matrix at random, and lets the judge check the result. A failure names its seed, and
// the shortest history that still fails.
func TestHistories(t *testing.T) {
	t.Parallel()
	histories := sampledHistories[:sampleSize(1, 5, 5)]
	if *historyCount > 0 {
		first := cmp.Or(*historySeed, uint64(time.Now().Unix())*1000)
		histories = nil
		for i := range *historyCount {
			histories = append(histories, drawHistory(first+i).only(*historySteps))
		}
	}
	for _, h := range histories {
		t.Run(fmt.Sprint("seed=", h.seed), func(t *testing.T) {
			t.Parallel()
			h.check(t, *historyShrink && *historySteps == "")
		})
	}
}

func TestShortHistories(t *testing.T) {
	t.Parallel()
	for name, h := range shortHistories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h.check(t, false)
		})
	}
}

// only returns a drawn history with the listed steps, or with all of them if the list is empty.
func (h history) only(numbers string) history {
	h.steps = slices.DeleteFunc(h.steps, func(s historyStep) bool {
		return numbers != "" && !slices.Contains(strings.Split(numbers, ","), strconv.Itoa(s.number))
	})
	return h
}

// check fails the test for each of the judge's findings.
func (h history) check(t *testing.T, shrink bool) {
	result := h.judge(t, *historyRule, false)
	for _, f := range result.findings {
		t.Error(f)
	}
	if len(result.findings) == 0 {
		return
	}
	if shrink {
		h, result = h.shrink(t, result)
	}
	t.Logf("%s\nThis history began at %s:\n%s%s%s", result.findings[0], result.began.Format(time.TimeOnly), h.literal(), h.command(), result.transcript)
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
		p.restoreTrustWhenPaged()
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

// restoreTrustWhenPaged plays an operator who follows the advice of a Contradiction once the BMC works again.
func (p *product) restoreTrustWhenPaged() {
	p.repeat(time.Minute, func() bool {
		for _, node := range p.nodes {
			if p.pagedAbout(node, "Contradiction") && !p.hides(node) && p.apiState() == apiUp {
				p.createRequest(v1alpha1.FencingRequestSpec{Action: "Trust", NodeName: node})
			}
		}
		return true
	})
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

// command says how to repeat a drawn history. It returns "" for a stored one, whose steps have no numbers.
func (h history) command() string {
	if h.steps[0].number == 0 {
		return ""
	}
	var numbers []string
	for _, s := range h.steps {
		numbers = append(numbers, strconv.Itoa(s.number))
	}
	return fmt.Sprintf("To repeat it: go test ./test/simulation -run TestHistories -histories 1 -history-seed %d -history-steps %s", h.seed, strings.Join(numbers, ","))
}
