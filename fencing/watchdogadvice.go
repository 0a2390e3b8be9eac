package fencing

import (
	"slices"
	"strings"
)

// WatchdogCost states what the watchdog that WatchdogAdvice recommends would cost.
const WatchdogCost = "Testing a watchdog resets its machine, and is needed again after every kernel update. " +
	"An armed watchdog also resets an isolated machine, in every mode."

// WatchdogAdvice recommends the watchdog driver for a group of three or more physical machines with BMCs that does not use it.
// It takes the group's size and the names of its drivers, and returns "" for any other group.
func WatchdogAdvice(machines int, drivers []string) string {
	hasBMC := false
	for _, driver := range drivers {
		switch driver {
		case "redfish", "ipmi", "bmc", "metal3", "tinkerbell":
			hasBMC = true
		case "fenceagent", "webhook": // These can lead to any device.
		default:
			return ""
		}
	}
	if !hasBMC || machines < 3 {
		return ""
	}
	return "A failover with a dead BMC, as after a pulled plug, needs an operator unless you add a watchdog (docs/providers/watchdog.md)."
}

// watchdogAdvice is WatchdogAdvice for the case's node. An observation counts only the cluster's nodes, and not the group's.
func (d *decider) watchdogAdvice() string {
	if slices.ContainsFunc(d.o.Sources, func(s Source) bool { return s.Watchdog }) {
		return ""
	}
	var drivers []string
	for _, s := range d.o.Sources {
		driver, _, _ := strings.Cut(s.Path, " ")
		drivers = append(drivers, driver)
	}
	return WatchdogAdvice(d.o.Cluster.Nodes, drivers)
}
