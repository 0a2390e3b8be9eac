package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// groupKey is what the cases of a group have in common.
type groupKey struct {
	Urgency Urgency
	// Reason is why the cases need attention.
	Reason fencing.Reason
	// Stage is how far the failovers in progress are.
	Stage Stage
	// Observed is set if the cases are in progress, but Observe mode rules out a failover.
	Observed bool
	// Stranded is set if the cases need attention only because workloads have not restarted.
	Stranded bool
	// step is the next step of cases that need no attention.
	step string
}

// CaseGroup is a set of open cases with one cause, or with one next step.
type CaseGroup struct {
	groupKey
	// Cases lists the cases with affected workloads first, then the oldest first.
	Cases []GroupedCase
	// Workloads lists the affected workloads, worst first. In a Stranded group, it has only those that have not restarted.
	Workloads []Outage
	// Text describes Reason.
	Text fencing.Text
	// Remedy applies to all cases that need attention. A command for several nodes has a placeholder for their names.
	Remedy Remedy
	// Next is the next step, with the latest of its times. It is zero if Remedy says the same.
	Next NextStep
}

// GroupedCase is an open case in a CaseGroup.
type GroupedCase struct {
	Name, Node, State string
	// Since is when the failure began.
	Since time.Time
	// Ready is set if the node is Ready again, and Evacuated once its pods and volumes have left it.
	Ready, Evacuated bool
	// Power is what the machine reads, unless the group's reason says that.
	Power string
	// Facts is the message of the hold or the verdict, which may quote a provider's error.
	Facts string
	Next  NextStep
	// Down lists the case's affected workloads, worst first.
	Down []Outage
	// Unlisted is set if the case does not know its workloads yet.
	Unlisted bool

	key    groupKey
	stored *v1alpha1.FencingCase
}

// newGroupedCase classifies an open case, given its workloads that are down.
func newGroupedCase(fc *v1alpha1.FencingCase, down []Outage, now time.Time) GroupedCase {
	s, why, hold := &fc.Status, AttentionOf(fc), HoldOf(fc)
	c := GroupedCase{
		Name: fc.Name, Node: fc.Spec.NodeName, State: s.State, Since: timeOf(failedAt(s)), Ready: s.ReadySince != nil, Evacuated: evacuated(fc),
		Power: PowerOf(fc), Next: NextStepOf(fc), Down: mergeOutages(down), Unlisted: WorkloadsUnlisted(fc), stored: fc,
	}
	switch {
	case why == fencing.ReasonDetachAhead && s.Detach != nil:
		c.Facts = s.Detach.Message
	case hold != nil:
		c.Facts = hold.Message
	case s.Verdict != nil:
		c.Facts = s.Verdict.Message
	}
	awaited := slices.ContainsFunc(down, func(o Outage) bool { return !o.CannotStart() || o.NeedsOperator() }) // A spare replica can wait.
	// Whatever blocks a workload that may run twice may be all that protects its data.
	mayRunTwice := slices.ContainsFunc(s.ToOutages(), fencing.WorkloadOutage.MayRunTwice)
	resting := c.Next.By.IsZero() && (hold != nil || c.Evacuated && s.State == fencing.Tainted.String())
	switch {
	case why != "":
		c.key = groupKey{Urgency: NeedsAttention, Reason: why}
	case !mayRunTwice && slices.ContainsFunc(down, func(o Outage) bool { return o.Stranded(now) }):
		c.key = groupKey{Urgency: NeedsAttention, Stranded: true}
	case resting && !awaited:
		c.key = groupKey{Urgency: CanWait, step: c.Next.What}
	case hold == nil && ObservesOnly(fc):
		c.key = groupKey{Urgency: InProgress, Observed: true, step: c.Next.What}
	default:
		c.key = groupKey{Urgency: InProgress, Stage: stageOf(fc, awaited), step: c.Next.What}
	}
	return c
}

// complete derives the group's other fields from its cases.
func (g *CaseGroup) complete(now time.Time) {
	slices.SortStableFunc(g.Cases, func(a, b GroupedCase) int { return fencing.TrueFirst(len(a.Down) > 0, len(b.Down) > 0) })
	g.Next = g.Cases[0].Next
	for i := range g.Cases {
		c := &g.Cases[i]
		g.Workloads = append(g.Workloads, c.Down...)
		if c.Next.By.After(g.Next.By) {
			g.Next = c.Next
		}
	}
	if g.Stranded {
		g.Workloads = slices.DeleteFunc(g.Workloads, func(o Outage) bool { return !o.Stranded(now) })
	}
	g.Workloads = mergeOutages(g.Workloads)
	if g.Urgency != NeedsAttention {
		return
	}
	if g.Stranded {
		g.Remedy, g.Next = StrandedRemedy(g.Workloads), NextStep{}
		return
	}
	g.Text, _ = g.Reason.Text()
	g.Text.Sentence = cmp.Or(g.Text.Sentence, string(g.Reason))
	if len(g.Cases) == 1 {
		g.Remedy = RemedyFor(g.Cases[0].stored, now)
	} else {
		g.Remedy = g.commonRemedy(now)
	}
	if g.Next.By.IsZero() || strings.Contains(g.Remedy.Before, g.Next.What) {
		g.Next = NextStep{}
	}
	g.Next.What = strings.TrimPrefix(g.Next.What, strings.TrimSuffix(g.Reason.FirstStep(""), ".")+"; ")
}

// anyNode stands for the names that the operator must fill in.
const anyNode = "NODE"

// unreachableTogether replaces the advice for a single unreachable provider.
const unreachableTogether = "First look for a common cause, such as the network or a power feed. " +
	"To fail over now, check each machine's power state yourself. Name only the machines that are off:"

// commonRemedy returns the remedy for several cases. It names no node, because its safety conditions must be checked for each
// machine. If the cases have different remedies, it returns the reason's general one.
func (g *CaseGroup) commonRemedy(now time.Time) Remedy {
	general := RemedyOf(g.Reason, anyNode, "")
	r := g.Cases[0].anonymousRemedy(now)
	for i := range g.Cases[1:] {
		if other := g.Cases[i+1].anonymousRemedy(now); other.Before != r.Before || other.Command != r.Command {
			r = general
			r.After = strings.TrimSpace(r.After + " Each node's case has more specific advice.")
			break
		}
	}
	if g.Reason == fencing.ReasonUnreachable && r.Before == general.Before {
		r.Before = unreachableTogether
	}
	r.Command = strings.Replace(r.Command, "confirm-off "+anyNode+" --reason", "confirm-off "+anyNode+"... --reason", 1)
	return r
}

// anonymousRemedy returns the case's remedy without the node's name and the time of a planned power-off.
func (c *GroupedCase) anonymousRemedy(now time.Time) Remedy {
	untimed := *c.stored
	untimed.Status.Progress = nil
	r := RemedyFor(&untimed, now)
	for _, text := range []*string{&r.Before, &r.Command, &r.After} {
		words := strings.Split(*text, " ")
		for i, word := range words {
			name := strings.TrimRight(word[strings.LastIndex(word, "/")+1:], ".,;:")
			if at := strings.LastIndex(word, name); name == c.Node && name != "" {
				words[i] = word[:at] + anyNode + word[at+len(name):]
			}
		}
		*text = strings.Join(words, " ")
	}
	return r
}

// StrandedRemedy returns the advice for workloads that have not restarted, with a command to diagnose the first.
func StrandedRemedy(workloads []Outage) Remedy {
	const advice = "nodefence is no longer blocking these pods. Fix what they are waiting for, or repair the machine if a pod needs its local disk. " +
		"Do not break a storage lock unless you know that the old machine is off or has restarted."
	i := slices.IndexFunc(workloads, func(o Outage) bool { return o.Kind != "Pod" }) // An unmanaged pod no longer exists.
	if i < 0 {
		return Remedy{Before: advice}
	}
	return Remedy{Before: advice + " For details, run:", Command: "kubectl -n " + workloads[i].Namespace + " describe " + workloads[i].Workload()}
}

// Key identifies the group while its cases change.
func (g CaseGroup) Key() string {
	return fmt.Sprint(g.Urgency, " ", g.Reason, " ", g.Stage, " ", g.step)
}

// Critical reports whether the group's reason is critical.
func (g CaseGroup) Critical() bool {
	return g.Reason != "" && fencing.Hold{Reason: g.Reason}.Alert(time.Time{}).Severity == fencing.Critical
}

func (g CaseGroup) storm() bool { return g.Reason == fencing.ReasonStorm }

// Subject names the group's node, or counts its nodes.
func (g CaseGroup) Subject() string {
	if len(g.Cases) == 1 {
		return g.Cases[0].Node
	}
	return message.Plural(len(g.Cases), "node")
}

// Predicate completes Subject to a clause that says what has happened.
func (g CaseGroup) Predicate() string {
	n := len(g.Cases)
	ready := slices.ContainsFunc(g.Cases, func(c GroupedCase) bool { return c.Ready })
	switch {
	case g.Stranded:
		return "ran " + message.Plural(len(g.Workloads), "workload") + " that " + agree(len(g.Workloads), "has", "have") + " not restarted"
	case g.Stage != NoFailover:
		return agree(n, "is", "are") + " failing over"
	case !ready:
		return agree(n, "is", "are") + " down"
	case g.Urgency == NeedsAttention:
		return agree(n, "needs", "need") + " attention"
	}
	return agree(n, "is", "are") + " recovering"
}

// Cause returns the sentence that says why the cases need attention, or "" if Predicate says that.
func (g CaseGroup) Cause() string {
	if len(g.Cases) > 1 && g.Reason == fencing.ReasonUnreachable {
		return "Their BMCs or providers are unreachable."
	}
	if len(g.Cases) > 1 && !g.storm() && g.Text.Sentence != "" {
		return "For each: " + clause(string(g.Reason), g.Text.Sentence) + "."
	}
	return g.Text.Sentence
}
