package inspect

import (
	"fmt"
	"strings"
	"time"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/internal/cmdline"
	"github.com/nodefence/nodefence/fencing"
	"github.com/nodefence/nodefence/fencing/message"
)

// PowerOf returns what the case knows about its machine's power, in a few words.
func PowerOf(fc *v1alpha1.FencingCase) string {
	var v fencing.Verdict
	if stored := fc.Status.Verdict; stored != nil && v.Kind.UnmarshalText([]byte(stored.Kind)) == nil {
		v.Reason = fencing.Reason(stored.Why())
	}
	return v.Power()
}

// summaryOf describes the outage of a case that needs an operator. It returns "" for any other case.
func summaryOf(fc *v1alpha1.FencingCase, now time.Time) string {
	s := &fc.Status
	var facts []string
	if s.Hold != nil {
		facts = append(facts, s.Hold.Message)
	}
	if s.Detach != nil && s.Detach.At != nil {
		facts = append(facts, s.Detach.Message)
	}
	if len(facts) == 0 || AttentionOf(fc) == "" {
		return ""
	}
	var names []string
	for _, o := range DownOf(fc, now) {
		names = append(names, o.Namespace+" "+o.Workload())
	}
	text := fmt.Sprintf("Machine: %s. Cause: %s", PowerOf(fc), cmdline.EndSentence(strings.Join(facts, "; ")))
	if len(names) > 0 {
		text = "Affected: " + firstNames(names) + ". " + text
	}
	return text
}

// addStuck adds the warning about workloads that have left the case's node, but do not start again.
func (o *OpenCase) addStuck(fc *v1alpha1.FencingCase, now time.Time) {
	kase, err := fc.ToCase()
	if err != nil {
		return
	}
	var losses []message.Loss
	for _, w := range fc.Status.ToOutages() {
		losses = append(losses, message.Loss{Outage: w})
	}
	n, stuck := message.OfStuck(kase, losses, now)
	if stuck == 0 {
		return
	}
	if !o.NeedsOperator {
		o.NeedsOperator, o.Next, o.NextAt = true, "Fix what blocks the node's pods, or repair the machine if a pod needs its local disk", time.Time{}
	}
	o.Summary = cmdline.JoinSentences(o.Summary, "Not recovered: "+cmdline.EndSentence(n.Entry.Message))
}

// firstNames lists a few names, and counts the rest.
func firstNames(names []string) string {
	const limit = 3
	if more := len(names) - limit; more > 0 {
		return fmt.Sprintf("%s, %d more", strings.Join(names[:limit], ", "), more)
	}
	return strings.Join(names, ", ")
}

// blocked returns the section that explains the cases that need an operator, if there are any.
func (s Status) blocked() Page {
	const maxCases = 10
	p := Part{Title: "Details"}
	for _, c := range s.OpenCases {
		if c.Summary != "" && len(p.Text) < maxCases {
			p.Text = append(p.Text, c.Node+": "+cmdline.JoinSentences(c.Summary, "More: nodefence explain "+c.Node))
		}
	}
	if len(p.Text) == 0 {
		return nil
	}
	return Page{p}
}
