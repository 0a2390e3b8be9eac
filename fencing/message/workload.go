package message

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nodefence/nodefence/fencing"
)

// The stages reported to a workload's owners, each once per outage. They are also Event reasons.
const (
	// WaitsForPerson means that the case is held, and the cluster's operators were notified.
	WaitsForPerson fencing.Reason = "WaitsForPerson"
	// Moves means that the pods are free to run elsewhere.
	Moves fencing.Reason = "Moves"
	// WaitsForPlace means that they are free to, but have not started.
	WaitsForPlace fencing.Reason = "WaitsForPlace"
	// RunsAgain ends the outage.
	RunsAgain fencing.Reason = "RunsAgain"
)

// placeWithin is how long a pod may take to start elsewhere before its owners are told what it is
// waiting for.
const placeWithin = time.Minute

// Loss is one node's part in a workload's outage, with that node's case.
type Loss struct {
	Case fencing.Case
	fencing.Outage
}

// step returns the stage that the loss has reached and since when, or "" if there is nothing to
// report yet.
func (l Loss) step(now time.Time) (step fencing.Reason, at time.Time) {
	taint := l.Case.Taint
	switch {
	case !l.RunsSince.IsZero():
		return RunsAgain, l.RunsSince
	case !l.ReleasedAt.IsZero() && l.WaitsFor != "" && now.Sub(l.ReleasedAt) >= placeWithin:
		return WaitsForPlace, l.ReleasedAt.Add(placeWithin)
	case !taint.AppliedAt.IsZero() && taint.Effect == fencing.NoExecute && !l.Stays:
		return Moves, taint.AppliedAt
	case !l.ReleasedAt.IsZero():
		return Moves, l.ReleasedAt
	case l.Case.Held() && !l.Case.Hold.AlertedAt.IsZero():
		return WaitsForPerson, l.Case.Hold.Since
	}
	return "", time.Time{}
}

// order lists the stages from the earliest to the last.
var order = []fencing.Reason{WaitsForPerson, Moves, WaitsForPlace, RunsAgain}

// Outages sorts the losses, and groups those of one workload that overlap in time. A group's first
// loss identifies it, so every leader derives the same key.
func Outages(losses []Loss) (all [][]Loss) {
	slices.SortFunc(losses, func(a, b Loss) int {
		return cmp.Or(strings.Compare(a.Key(), b.Key()), a.DownSince.Compare(b.DownSince), strings.Compare(a.Case.Name, b.Case.Name))
	})
	for _, l := range losses {
		last := len(all) - 1
		if last >= 0 && all[last][0].Same(l.Outage) && slices.ContainsFunc(all[last], func(o Loss) bool { return o.RunsSince.IsZero() || l.DownSince.Before(o.RunsSince) }) {
			all[last] = append(all[last], l)
			continue
		}
		all = append(all, []Loss{l})
	}
	return all
}

// OfWorkload returns the current notice for a workload's owners, if there is one. It never includes
// a machine's address, an account or a provider's response.
func OfWorkload(outage []Loss, now time.Time) (n Notice, ok bool) {
	at := time.Time{}
	step := len(order)
	var about Loss
	for _, l := range outage {
		its, since := l.step(now)
		i := slices.Index(order, its)
		if i >= 0 && (i < step || i == step && since.After(at)) {
			step, at, about = i, since, l
		}
	}
	if step == len(order) {
		return Notice{}, false
	}
	n = Notice{Kind: Workload, Node: about.Case.Node, Case: fencing.Case{Name: outage[0].Case.Name}, Namespace: about.Namespace, Workload: about.Kind + " " + about.Name}
	n.Entry = fencing.Entry{At: at, Severity: fencing.Warning, Reason: order[step]}
	n.Entry.Message = describeOutage(outage, about, order[step])
	if order[step] == RunsAgain {
		n.Entry.Severity = fencing.Info
		n.Over = true
	}
	return n, true
}

// OfLostSight returns the notice that ends the alert for a workload that is no longer tracked.
func OfLostSight(n Notice, now time.Time) Notice {
	n.Entry = fencing.Entry{At: now, Reason: RunsAgain}
	n.Over = true
	n.Quiet = true
	return n
}

func describeOutage(outage []Loss, about Loss, step fencing.Reason) string {
	pods := 0
	nodes := len(outage)
	for _, l := range outage {
		pods += l.Pods.Total
	}
	who := fmt.Sprintf("%d pods of %s", pods, about.Name)
	verb := "are"
	if pods == 1 {
		who = about.Pods.First[0]
		verb = "is"
	}
	where := about.Case.Node
	if nodes > 1 {
		where += " and " + count(nodes-1, "other node")
	}
	began := outage[0].DownSince
	silent := fmt.Sprintf("%s ran on %s, which %s been unresponsive since %s", who, where, has(nodes), clock(began))
	switch step {
	case WaitsForPerson:
		text, _ := about.Case.Hold.Reason.Text()
		return fmt.Sprintf("%s. Failover needs action from the cluster's operators, who were notified at %s: %s", silent, clock(about.Case.Hold.AlertedAt), text.Sentence)
	case Moves:
		return fmt.Sprintf("%s; the machine is off, and %s %s failing over", silent, who, verb)
	case WaitsForPlace:
		return fmt.Sprintf("%s; %s can start on another node, but %s waiting for: %s", silent, who, verb, about.WaitsFor)
	}
	disk := ""
	if about.Claims > 0 {
		disk = " with " + map[bool]string{true: "its volumes", false: "their volumes"}[pods == 1]
	}
	return fmt.Sprintf("%s %s running%s%s, %s after the failure of %s", who, verb, on(about.RunsOn), disk, about.RunsSince.Sub(began).Round(time.Second), where)
}

func has(nodes int) string {
	if nodes == 1 {
		return "has"
	}
	return "have"
}

func on(nodes fencing.Names) string {
	if nodes.Total != 1 {
		return " again"
	}
	return " on " + nodes.First[0]
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05 MST") }
