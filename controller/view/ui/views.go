package ui

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/nodefence/nodefence/config/v1alpha1"
	"github.com/nodefence/nodefence/controller/internal/coverage"
	"github.com/nodefence/nodefence/controller/view/impact"
	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/message"
)

// fleetPage is the data of fleet.html.
type fleetPage struct {
	triage
	At time.Time
	// Nodes is the total. Healthy lists the healthy nodes without a case.
	Nodes   int
	Healthy []nodeView
	Domains []domainView
	// Silent counts the unresponsive nodes without a case. Overdue is set if one of them is NotReady, and so should have a case.
	Silent  int
	Overdue bool
	// Broken counts the nodes without a case whose kubelets report NotReady.
	Broken    int
	Watchdogs coverage.Count
	// Ungrouped lists the nodes that no group selects. The first UngroupedDown of them are NotReady.
	Ungrouped     []nodeView
	UngroupedDown int
	// Storm is set while a storm holds any case.
	Storm bool
	// Problems lists what the leader reports about itself.
	Problems []message.View
	// Outages lists the failing notification channels.
	Outages []message.ChannelOutage
	// Fragile lists the workloads that would not survive the loss of one node.
	Fragile impact.Fragile
	// MoreNeeds and MoreOpen list the cases not read in full that do and do not need an operator.
	MoreNeeds, MoreOpen links
	// Weak lists the nodes that are not fenceable, and Warned those that still are, but have a problem.
	Weak, Warned []unfenceableGroup
	// Advice lists the groups that could use a watchdog.
	Advice []groupAdvice
	// Past lists the latest closed cases.
	Past []inspect.ClosedCase
	// Cases counts the retained cases.
	Cases int
}

// links lists cases by name only.
type links struct {
	Names []string
	// Unnamed counts the cases beyond maxLinks.
	Unnamed int
}

const maxLinks = 100

func (l *links) add(name string) {
	if len(l.Names) == maxLinks {
		l.Unnamed++
		return
	}
	l.Names = append(l.Names, name)
}

func (l *links) count() int { return len(l.Names) + l.Unnamed }

// headline returns the most urgent fact.
func (f *fleetPage) headline() string {
	needed := f.MoreNeeds.count()
	for _, n := range f.Needs {
		needed += len(n.Nodes)
	}
	switch {
	case f.Storm:
		return "Storm: many nodes are unresponsive"
	case needed == 1:
		return "1 node needs attention"
	case needed > 0:
		return message.Plural(needed, "node") + " need attention"
	case len(f.Stranded) == 1:
		return "1 workload has not restarted"
	case len(f.Stranded) > 0:
		return message.Plural(len(f.Stranded)+f.MoreStranded, "workload") + " have not restarted"
	case f.Silent > 0:
		return message.Plural(f.Silent, "node") + " unresponsive with no open case"
	case len(f.Problems) > 0:
		return "nodefence needs attention"
	case len(f.Outages) > 0:
		return "Notifications are failing"
	case len(f.Weak) > 0:
		return message.Plural(countNodes(f.Weak), "node") + " cannot be fenced"
	case len(f.Warned) > 0:
		return message.Plural(countNodes(f.Warned), "machine") + " with a warning"
	case len(f.Works)+f.MoreOpen.count() > 0:
		return "nodefence is handling " + message.Plural(len(f.Works)+f.MoreOpen.count(), "node")
	case f.Broken > 0:
		return message.Plural(f.Broken, "node") + " " + isOrAre(f.Broken) + " NotReady"
	case f.UngroupedDown > 0:
		return message.Plural(f.UngroupedDown, "node") + " in no group " + isOrAre(f.UngroupedDown) + " NotReady"
	}
	return "No action needed now"
}

func countNodes(groups []unfenceableGroup) (n int) {
	for _, g := range groups {
		n += len(g.Nodes) + g.More
	}
	return n
}

func (f *fleetPage) addUngrouped(n nodeView) {
	if n.Down() {
		f.Ungrouped = slices.Insert(f.Ungrouped, f.UngroupedDown, n)
		f.UngroupedDown++
		return
	}
	f.Ungrouped = append(f.Ungrouped, n)
	f.Healthy = append(f.Healthy, n)
}

// FirstUngrouped returns the nodes of Ungrouped that the overview names.
func (f *fleetPage) FirstUngrouped() []nodeView { return f.Ungrouped[:min(len(f.Ungrouped), maxNamed)] }

// BrokenAdvice explains why the nodes in Broken have no case.
func (*fleetPage) BrokenAdvice() string { return inspect.BrokenAdvice }

// Well summarises the healthy nodes.
func (f *fleetPage) Well() string {
	parts := countConditions(f.Healthy)
	if len(f.Healthy) == f.Nodes && len(parts) == 1 && parts[0].Condition == fenceable {
		return fmt.Sprintf("All nodes (%d) are healthy and could be fenced if they failed.", f.Nodes)
	}
	words := make([]string, 0, len(parts))
	for _, p := range parts {
		words = append(words, fmt.Sprintf("%d %s", p.Count, p.Condition.label()))
	}
	return strings.TrimSuffix(fmt.Sprintf("%d of %s healthy: %s", len(f.Healthy), message.Plural(f.Nodes, "node"), strings.Join(words, ", ")), ": ") + "."
}

// past summarises the closed cases that were read in full.
func past(snap *snapshot) []inspect.ClosedCase {
	var c inspect.Cluster
	for _, fc := range snap.full {
		c.Cases = append(c.Cases, fc)
	}
	return c.History(inspect.Filter{})
}

// nodesPage is the data of nodes.html.
type nodesPage struct {
	Text       string
	Condition  nodeCondition
	Conditions []nodeCondition
	Nodes      []nodeView
	Total      int
	// More counts the matches that are not listed.
	More int
}

// countedInTemplate is message.Plural for a template, whose numbers have several integer types.
func countedInTemplate(n any, noun string) string {
	return message.Plural(int(reflect.ValueOf(n).Int()), noun)
}

// unnamed returns how many names n omits.
func unnamed(n *v1alpha1.Names) int { return max(0, int(n.Total)-len(n.Names)) }

// moment converts any of the API's time types, and returns zero for nil.
func moment(t any) time.Time {
	switch t := t.(type) {
	case time.Time:
		return t
	case metav1.MicroTime:
		return t.Time
	case *metav1.MicroTime:
		if t != nil {
			return t.Time
		}
	}
	return time.Time{}
}
