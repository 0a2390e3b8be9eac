package inspect

import (
	"strings"

	"github.com/nodefence/nodefence/controller/internal/coverage"
	"github.com/nodefence/nodefence/controller/view/document"
	"github.com/nodefence/nodefence/fencing"
)

// WatchdogAdvice returns the advice for each group whose machines could use a watchdog, by the group's name. drivers returns the
// names of a group's drivers.
func WatchdogAdvice(nodes []NodeState, drivers func(group string) []string) map[string]string {
	sizes := map[string]int{}
	for i := range nodes {
		sizes[nodes[i].Group]++
	}
	advice := map[string]string{}
	for group, size := range sizes {
		if text := fencing.WatchdogAdvice(size, drivers(group)); group != "" && text != "" {
			advice[group] = text
		}
	}
	return advice
}

// drivers returns the drivers that the periodic check has used in a group.
func (c Cluster) drivers(group string) (names []string) {
	for _, m := range c.Machines {
		if m.Status.Group != group {
			continue
		}
		if m.Status.Watchdog != "" {
			names = append(names, "watchdog")
		}
		for _, p := range m.Status.Providers {
			driver, _, _ := strings.Cut(p.Path, " ")
			names = append(names, driver)
		}
	}
	return names
}

// watchdog returns the section on the watchdog's coverage, if any machine has that provider.
func (s Status) watchdog() document.Document {
	var count coverage.Count
	for _, g := range s.Groups {
		count.Covered += g.Covered
		count.Total += g.Watchdogs
	}
	if count.Total == 0 {
		return nil
	}
	return document.Document{{Title: "Watchdog", Text: []string{count.Summary()}}}
}

// advice returns the section with the groups' advice, if any.
func (s Status) advice() document.Document {
	section := document.Section{Title: "Advice"}
	for _, g := range s.Groups {
		if g.Advice != "" {
			section.Text = append(section.Text, "Group "+g.Name+": "+g.Advice)
		}
	}
	if section.Text == nil {
		return nil
	}
	return document.Document{section}
}
