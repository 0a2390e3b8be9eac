package inspect

import (
	"strings"

	"github.com/nodefence/nodefence/controller/internal/coverage"
	"github.com/nodefence/nodefence/fencing"
)

// watchdogAdvice returns the advice for each group whose machines could use a watchdog, by the group's name.
func (c Cluster) watchdogAdvice() map[string]string {
	sizes := map[string]int{}
	drivers := map[string][]string{}
	for _, m := range c.Machines {
		group := m.Status.Group
		sizes[group]++
		if m.Status.Watchdog != "" {
			drivers[group] = append(drivers[group], "watchdog")
		}
		for _, p := range m.Status.Providers {
			driver, _, _ := strings.Cut(p.Path, " ")
			drivers[group] = append(drivers[group], driver)
		}
	}
	advice := map[string]string{}
	for group, size := range sizes {
		if group != "" {
			advice[group] = fencing.WatchdogAdvice(size, drivers[group])
		}
	}
	return advice
}

// watchdog returns the section on the watchdog's coverage, if any machine has that provider.
func (s Status) watchdog() Document {
	var count coverage.Count
	for _, g := range s.Groups {
		count.Covered += g.Covered
		count.Total += g.Watchdogs
	}
	if count.Total == 0 {
		return nil
	}
	return Document{{Title: "Watchdog", Text: []string{count.Summary()}}}
}

// advice returns the section with the groups' advice, if any.
func (s Status) advice() Document {
	section := Section{Title: "Advice"}
	for _, g := range s.Groups {
		if g.Advice != "" {
			section.Text = append(section.Text, "Group "+g.Name+": "+g.Advice)
		}
	}
	if section.Text == nil {
		return nil
	}
	return Document{section}
}
