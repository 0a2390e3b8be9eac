package ui

import (
	"strings"
	"time"

	"github.com/nodefence/nodefence/controller/view/inspect"
	"github.com/nodefence/nodefence/fencing/message"
)

// affected counts the workloads that have lost all or some of their pods.
type affected struct {
	Down, Degraded int
	// Since is when the first lost a pod.
	Since time.Time
}

// countAffected counts each workload once, although it may have lost pods on several nodes.
func countAffected(down []inspect.Outage) (a affected) {
	seen := map[string]bool{}
	for i := range down {
		o := &down[i]
		if a.Since.IsZero() || o.DownSince.Before(a.Since) {
			a.Since = o.DownSince
		}
		key := o.Namespace + " " + o.Workload()
		switch {
		case seen[key]:
		case o.Degraded:
			a.Degraded++
		default:
			a.Down++
		}
		seen[key] = true
	}
	return a
}

// Total counts the workloads.
func (a affected) Total() int { return a.Down + a.Degraded }

// Clause returns the counts with their verbs.
func (a affected) Clause() string {
	return a.describe(func(n int) string { return message.Plural(n, "workload") + " " + isOrAre(n) })
}

// title returns the counts without verbs.
func (a affected) title() string {
	if a.Total() == 0 {
		return "no workloads down"
	}
	return a.describe(func(n int) string { return message.Plural(n, "workload") })
}

func (a affected) describe(subject func(n int) string) string {
	var parts []string
	if a.Down > 0 {
		parts = append(parts, subject(a.Down)+" down")
	}
	if a.Degraded > 0 {
		parts = append(parts, subject(a.Degraded)+" degraded")
	}
	return strings.Join(parts, " and ")
}

func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}
